# SPDX-License-Identifier: MIT
"""Tells whether two versions have the same test: the same file, and the same
helpers, vectors and pages. A test uses each file that it or one of its helpers
names outside a comment. A name too many only makes an old test run."""

from __future__ import annotations

import io
import re
import tarfile
from pathlib import Path, PurePosixPath

Files = dict[str, bytes]  # by their paths in the checkout

# For each kind of suite: its folder, the end of its file's name, and the
# folders whose code it may run.
KINDS = {
    "python": ("client/python/tests", ".py", ()),
    "node": ("client/node/test", ".test.mjs", ()),
    "system": ("tests/system", ".sh", ("client/python/tests",)),
}
DATA = ("docs/", "tests/vectors/")
# A test that names one of these folders uses all files in it.
WHOLE_FOLDERS = ("django_project", "examples", "vectors")
COMMENT = re.compile(r"(?m)^\s*(#|//).*")


def archived(archive: bytes) -> Files:
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        return {
            member.name: file.read()
            for member in tar
            if member.isfile() and (file := tar.extractfile(member))
        }


def names_of(path: str) -> set[str]:
    """Returns the words by which a test can name the file."""
    file = PurePosixPath(path)
    if folders := set(file.parts) & set(WHOLE_FOLDERS):
        return folders
    return {file.name, file.stem} if file.suffix == ".py" else {file.name}


def inputs(suite: str, files: Files) -> Files:
    """Returns the file of a suite, and the files that it uses."""
    kind, _, rest = suite.partition("/")
    name, *arguments = rest.split()
    folder, suffix, others = KINDS[kind]
    code = (folder, *others)
    unused = {
        path: names_of(path)
        for path in files
        if path.startswith((*code, *DATA)) or path.endswith("README.md")
    }
    words = {page.removesuffix(".md") + ".md" for page in arguments}
    used: Files = {}
    found = [f"{folder}/{name}{suffix}"]
    while found:
        for path in found:
            del unused[path]
            used[path] = files[path]
            if path.startswith(code):
                text = COMMENT.sub("", files[path].decode(errors="replace"))
                words.update(re.findall(r"\w+", text))
                words.update(re.findall(r"[\w-]+(?:\.\w+)+", text))
        found = [path for path, names in unused.items() if names & words]
    return used


def is_in_checkout(files: Files, root: Path) -> bool:
    return all(
        (root / path).is_file() and (root / path).read_bytes() == content
        for path, content in files.items()
    )
