# SPDX-License-Identifier: MIT
"""Reads what Compose and kustomize make of the files of `stint init`.

    init_check.py schemas FILE...     checks them against Kubernetes' schemas
    init_check.py command FILE NAME   prints a container's command for a shell
    init_check.py probe FILE NAME     prints its probe in the same way

A command runs in the application's folder, with `stint` from PATH. The paths
of its mounts lead to deploy-stint/, and its Redis is at 127.0.0.1:$port.
"""
from __future__ import annotations

import os
import re
import shlex
import sys
from pathlib import Path
from typing import Any

import yaml

# Its variables, its command and its probe.
Container = tuple[dict[str, str], list[str], list[str]]


def documents(file: str) -> list[Any]:
    return list(yaml.load_all(Path(file).read_text(), yaml.CSafeLoader))


def schemas_check(files: list[str]) -> None:
    import kubernetes_validate

    distinct = {repr(d): d for file in files for d in documents(file)}
    for d in distinct.values():
        if not re.match(r"keda\.sh|monitoring\.coreos\.com", d["apiVersion"]):
            kubernetes_validate.validate(d, "1.33", strict=True)
    print(len(distinct))


def of_compose(project: Any, name: str) -> Container:
    service = project["services"][name]
    return (service["environment"], ["stint", *service["command"]],
            service.get("healthcheck", {}).get("test", [])[1:])


def of_kubernetes(objects: list[Any], name: str) -> Container:
    named = {(d["kind"], d["metadata"]["name"]): d for d in objects}
    owner = named["Job" if name == "library" else "Deployment", "stint-" + name]
    pod = owner["spec"]["template"]["spec"]
    [c] = pod["containers"]
    assert c["image"] == "REGISTRY/my-shop-stint:1", c["image"]
    assert ({m["name"] for m in c["volumeMounts"]}
            == {v["name"] for v in pod["volumes"]})
    for volume in pod["volumes"]:
        if "configMap" in volume:
            assert ("ConfigMap", volume["configMap"]["name"]) in named
    env = {}
    if c.get("envFrom") == [{"secretRef": {"name": "stint-celery"}}]:
        line = Path("deploy-stint/secrets/celery.env").read_text().strip()
        env.update([line.split("=", 1)])
    for e in c["env"]:
        key = e.get("valueFrom", {}).get("configMapKeyRef")
        env[e["name"]] = (named["ConfigMap", key["name"]]["data"][key["key"]]
                          if key else e.get("value", "pod"))
    args = [a.replace("$(POD_NAME)", "pod") for a in c["args"]]
    return (env, ["stint", *args],
            c.get("readinessProbe", {}).get("exec", {}).get("command", []))


def on_this_host(word: str) -> str:
    word = re.sub(r"/run/[\w/-]*/", os.getcwd() + "/deploy-stint/secrets/",
                  word)
    word = re.sub(r"@redis(:6379)?", "@127.0.0.1:" + os.environ["port"], word)
    word = re.sub(r"^/archive", "archive", word)
    word = word.replace("0.0.0.0:7420", "127.0.0.1:0")
    return word.replace("/etc/stint/", "deploy-stint/")


def main(verb: str, *args: str) -> None:
    if verb == "schemas":
        return schemas_check(list(args))
    found = documents(args[0])
    env, command, probe = (
        of_compose(found[0], args[1]) if "services" in found[0]
        else of_kubernetes(found, args[1]))
    words = {"command": command, "probe": probe}[verb]
    assert words, "%s has no %s" % (args[1], verb)
    words = ["env", *map("=".join, env.items()), *words]
    print(shlex.join(map(on_this_host, words)))


main(*sys.argv[1:])
