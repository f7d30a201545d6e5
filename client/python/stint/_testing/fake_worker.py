# SPDX-License-Identifier: MIT
"""A run in the hands of testing(). It gets the frame that a worker would send,
and its frames become commands of testing/lua/worker.lua."""
from __future__ import annotations

import json
import logging
import math
from functools import partial
from typing import Any

from .._base import json as _json
from .._base.generated import (CAUSE_BYTES_MAX, JSON_DEPTH_MAX,
                               OUTPUT_BYTES_MAX, TEN_YEARS_S)
from .._base.ids import id_time, limit_stored
from .._base.time import time_write
from .._control.status import State, _object
from .._functions.registry import handlers
from .._queueing.encryption import keys_load
from .._runs.outcome import answered, clean
from .._runs.run import Run
from .._workflows.journal.journal import CANCEL, is_large
from .._workflows.methods import steps_of
from .._workflows.warn import warn
from .fake_pieces import Pieces, reference
from .fake_redis import ResponseError, Server

_STATUSES = {"done": "COMPLETED", "failed": "FAILED", "again": "CONTINUED",
             "timeout": "TIMEOUT", "stopped": "STOPPED"}
_TIMEOUT_ADVICE = ": to allow more, give the function or the task a timeout"
REPLAYED_STEPS_MAX = 100  # Each replay reads all steps before it.


def _step_read(head: str, text: str, children: str) -> dict[str, Any]:
    index, kind, status, attempts, start, stop, until, name = head.split(" ", 7)
    value = _object(text)
    if "signal" in value:
        value["result"] = value.pop("signal")
    return {**value, "name": name, "index": int(index), "kind": kind,
            "status": status, "attempts": int(attempts), "start": int(start),
            "stop": int(stop), "until": int(until),
            "children": children.split()}


class Held:
    def __init__(self, server: Server, taken: list[str], steps: bool,
                 replays: bool) -> None:
        self._server, self._replays = server, replays
        self._has_retry = False  # A step waits for one.
        self._name, group, id, record, function, text, state, signal = taken
        self._output = ""
        self._pieces = Pieces(server, self._name, id)
        self._is_over = False
        self.has_left = False  # It has ended only to be replayed.
        self.far_ms = 0  # the latest time that its sleeps and waits have named
        st = State(record)
        attempt = st.rule("failed") - st.rule("past") + 1
        own = {**handlers[function].settings, **_object(text, function)}
        self._has_default_timeout = "timeout" not in own
        task = {
            "args": [], "vars": {}, "task_name": function,
            "timeout": own.get("timeout", 60),
            **_object(text, function), "function": function, "id": id,
            "group_name": group, "fence": int(st.fence),
            "attempt": attempt,
            "is_last_attempt": 0 <= st.rule("retry") < attempt,
            "run_id": "%s@%s" % (id, st.fence), "times_run": st.rule("run"),
            "times_failed": st.rule("failed"),
            "start_time": time_write(st.rule("begin") or st.next_ms)}
        if "retry" in st.rules:
            task["retry_failed"] = st.rule("retry")
        if priority := int(float(st.rules.get("level", 0)) // 1):
            task["priority"] = priority
        if st.rule("planned") or st.rule("cron") or "repeats" in st.rules:
            task["scheduled_time"] = time_write(st.rule("planned")
                                                or st.next_ms)
        if id_time(id) is None:
            task["queued_time"] = time_write(
                st.rule("queued") or st.rule("begin") or st.next_ms)
        if st.rule("gen") or st.rule("steps") or st.rule("unsched"):
            task["workflow"] = {"generation": st.rule("gen"),
                                "steps": st.rule("steps")}
        if st.rule("unsched"):
            task["workflow"]["unscheduled"] = True
        if "ending" in st.rules:
            task["workflow"]["undoing"] = True
        if "depends_on" in task:
            task["parents"] = self._parents(task["depends_on"])
        if state or signal:
            task["step"] = {**_object(state), **_object(signal)}
        self._timeout_s: float = task["timeout"]  # of what is due last
        self._may_clear = bool(task.get("sync_output"))
        self._payload = _object(text, function)
        if text.startswith('{"sealed":'):
            task["encrypted"] = True
        self._deadline_ms: float = st.start_ms + task["timeout"] * 1000
        self.run = Run({"run": task["run_id"], "task": task, "steps": steps,
                        **({"workflows": True, "step_clock": True,
                            "emits": True, "sessions": True} if steps else {}),
                        "timeout": task["timeout"],
                        "deadline": self._deadline_ms}, self._hear,
                       partial(steps_of, self))
        self.run._is_strict = replays
        self.run.time_left = self._time_left  # type: ignore[method-assign]
        vars(self.run)["_restart_clock"] = lambda *_: None  # _tick does that

    def _parents(self, names: list[str]) -> dict[str, Any] | str:
        parents = {}
        for name in names:
            status, payload = self._server.call("PARENT", self._name, name)
            if payload is None:
                return "there is no result of %s: it is %s" % (name, status)
            outcome = _object(payload)
            parents[name] = {"status": status, "result": self._pieces.get(
                "", "", name) if "large_result" in outcome
                else outcome.get("result")}
        return parents

    def _time_left(self) -> float:
        now_ms: int = self._server.call("CLOCK")
        return max(0, self._deadline_ms - now_ms) / 1000

    def _encode(self, **members: Any) -> str:
        text = json.dumps(members, ensure_ascii=False, separators=(",", ":"))
        keys = keys_load()
        return text if keys is None else (
            '{"sealed":"%s"}' % keys.seal("", self.run.id, text))

    def _encode_large(self, place: str, /, result: Any, **rest: Any) -> str:
        large = self._pieces.put(place, _json.dumps(result, JSON_DEPTH_MAX + 2))
        return reference(large, self._encode(**rest, large_result=large))

    def _log(self, text: str) -> None:
        text = self._output + text
        if self._may_clear:
            text = text.rpartition("!clear!")[2]
        self._output = clean(text, OUTPUT_BYTES_MAX, end=True)

    def _hear(self, run: Run, frame: dict[str, Any]) -> None:
        if self._is_over:
            return
        if frame["type"] == "output":
            self._log(frame["text"])
        elif frame["type"] == "progress":
            self._server.call("PROGRESS", self._name, self._encode(progress={
                "percent": frame.get("percent"),
                "text": frame.get("text", "")}))
        elif frame["type"] == "spend":
            if self._server.call("SPEND", self._name,
                                 limit_stored(frame["limit"]), frame["cost"]):
                warn(run, "spend names %s, which is no limit of the run, and "
                     "so counts nothing." % frame["limit"])
        elif frame["type"] == "emit":
            self._server.call("EMIT", self._name,
                              self._encode(value=frame["value"]),
                              frame.get("step", ""), int("new" in frame))
        elif frame["type"] == "save":
            saver = {"saver": frame["step"]} if "step" in frame else {}
            self._server.call("SAVE", self._name,
                              self._encode(state=frame["state"], **saver))
            run._saved.put(True)
        elif frame["type"] == "store":
            self._server.call("STORE", self._name, frame["name"], "" if frame[
                "value"] is None else self._encode(result=frame["value"]))
        elif frame["type"] == "step" and run._sessions:
            self._tick(frame)
            run._sessions.hear({"n": frame["n"], **self._load(frame["name"])})
        else:
            self.end(answered(frame["value"], run, handlers[run.function]))

    def _load(self, session: str) -> dict[str, Any]:
        try:
            return _object(self._server.call("SESSION", self._name, session))
        except ResponseError as why:
            code, _, text = str(why).partition(" ")
            return {"code": code, "error": text}

    def tell_step(self, run: Run, text: str, loop: object) -> bool:
        self.ask_step(run, text, 0)
        return False

    def ask_step(self, run: Run, text: str, n: int, *_: object) -> None:
        if self._is_over or run._flow is None:
            return
        asked = json.loads(text)
        self._tick(asked)
        if asked["op"] in ("take", "give"):
            run._flow.journal.hear({"n": n, **self._slots(asked)})
        elif n:
            answer = self._step(asked)
            if self._replays and "step" in answer:
                self._leave_after(answer["step"], asked["detail"])
            run._flow.journal.hear({"n": n, **answer})
        if self._time_left() == 0:  # only late steps are left
            self.check()

    def _slots(self, asked: dict[str, Any]) -> dict[str, Any]:
        """Does what worker/run/step_rules.c does, and returns the answer."""
        rules = ["limit=" + limit_stored(one)
                 for one in asked.get("limits", ())]
        rules += ["%s=%s:%d" % (kind.removesuffix("s"), limit_stored(limit), n)
                  for kind in ("costs", "spent", "hold")
                  for limit, n in asked.get(kind, {}).items()]
        try:
            return {"verdict": self._server.call(
                "SLOTS", self._name, asked["op"], asked["name"],
                " ".join(rules))}
        except ResponseError as why:
            code, _, text = str(why).partition(" ")
            return {"code": code, "error": text}

    def _leave_after(self, step: dict[str, Any], detail: str) -> None:
        """Acts as a shutdown does, if the function is about to get the outcome
        of a new step."""
        self._has_retry |= step["status"] == "RETRYING"
        self.run._must_leave |= (
            step["status"] in ("COMPLETED", "FAILED")
            and step["index"] < REPLAYED_STEPS_MAX and step["kind"] != "part"
            and not step["name"].startswith(CANCEL + "#")
            and not detail.startswith("unread"))

    def _is_due_for_replay(self, frame: dict[str, Any]) -> bool:
        """Tells whether the run would end the workflow or its round, although
        no replay has followed its last step."""
        return self.run._must_leave and not self._has_retry and (
            frame["type"] != "again" or "start_over" in frame)

    def _tick(self, asked: dict[str, Any]) -> None:
        """Moves the timeout of the run."""
        if asked["op"] == "complete" and (
                int(asked["detail"].partition(" ")[0] or 0)
                > self._timeout_s * 1000):
            warn(self.run, "step %s has taken longer than its timeout, but "
                 "real time does not count in a test. To test a timeout, let "
                 "the step call t.skip()." % asked["name"])
        self._deadline_ms, ms = self._server.call(
            "TICK", self._name, asked["op"], asked.get("name", ""),
            asked.get("detail", ""),
            asked.get("timeout_ms", math.ceil(self.run.task["timeout"] * 1000)))
        self._timeout_s, self.run.deadline = ms / 1000, self._deadline_ms / 1000

    def _payload_with(self, given: dict[str, Any]) -> str:
        """Returns the JSON of the task with other arguments."""
        rest = {key: value for key, value in self._payload.items()
                if key not in ("args", "vars", "context", "sealed")}
        own = {key: value for key, value in
               {**given, "context": self.run.context}.items() if value}
        keys = keys_load()
        if keys is not None:
            own = {"sealed": keys.seal(self.run.function, self.run.id,
                                       _json.dumps(own))}
        return _json.dumps({**own, **rest})

    def _step(self, asked: dict[str, Any]) -> dict[str, Any]:
        """Returns the members of the frame "stepped"."""
        end = asked["detail"].partition(" ")[0]
        if asked["op"] in ("sleep", "signal") and end.isdigit():
            self.far_ms = max(self.far_ms, int(end))
            if int(end) > self._server.call("CLOCK") + TEN_YEARS_S * 1000:
                logging.getLogger("stint").warning(
                    "step %s waits for a time that is more than ten years after"
                    " the test's clock. If the workflow reads the real clock, "
                    "use testing(now=datetime.now(timezone.utc))",
                    asked["name"])
        try:
            if asked["op"] == "value":
                return {"result": self._pieces.get(asked["name"],
                                                   asked["detail"])}
            value = (self._encode_large(asked["name"], **asked["value"])
                     if "large" in asked else self._encode(**asked["value"])
                     if "value" in asked else "")
            reply = self._server.call(
                "STEP", self._name, asked["op"], asked.get("name", ""),
                asked["detail"], value, *asked.get("children", ()))
        except ResponseError as why:
            code, _, text = str(why).partition(" ")
            return {"code": code, "error": text}
        if "large" in asked:
            reply[3] = reply[3] or value
        if asked["op"] != "load":
            self.run._must_leave |= "LEAVE" in reply[6:]
            return {"step": _step_read(*reply[2:5]), "caller": reply[5]}
        return {"steps": [_step_read(*reply[i:i + 3])
                          for i in range(3, len(reply), 3)],
                **({"next": reply[2]} if reply[2] else {})}

    def check(self) -> None:
        """Cancels the run if its time is up, or somebody has stopped it."""
        if self._is_over or self.run.is_cancelled():
            return
        if self._server.call("STOPPING", self._name):
            self.run.cancel_reason = "stopped"
            if self.run._flow is not None:
                self.run._flow.journal.is_stop_early = True
        elif self._time_left() == 0:
            self.run.cancel_reason = "timeout"

    def end(self, frame: dict[str, Any]) -> None:
        """Reports the last frame of the run, once."""
        if self._is_over:
            return
        if self.run._sessions is not None:
            frame = self.run._sessions.end(frame)
        self._is_over = self.run._is_over = True
        self.run._hang_up()
        self._log(frame.get("traceback", ""))
        if self._is_due_for_replay(frame):
            frame = {"type": "again", "left": True}
        self.has_left = self.run._must_leave and "left" in frame
        reason = self.run.cancel_reason
        if frame.get("gives_up"):
            frame = dict(frame, retry="final")
        state = self._encode(state=frame["state"]) if "state" in frame else ""
        if reason is not None:
            frame = {"type": reason, "error": reason if reason == "stopped"
                     else "timeout after %.12g s" % self._timeout_s}
            state = self._encode(error=frame["error"], timeout=True)
            if reason == "timeout" and self._has_default_timeout and \
                    self.run._flow is None:
                frame["error"] += _TIMEOUT_ADVICE
        elif frame.get("timeout"):
            frame = dict(type="timeout", error=frame["error"],
                         retry=frame.get("retry", "never"))
        elif "start_over" in frame:
            state = self._payload_with(frame["start_over"])
        payload = ""
        if frame["type"] == "done" and is_large(getattr(frame, "text", "")):
            try:
                payload = self._encode_large("", frame["result"],
                                             output=self._output or None)
                frame = {"type": "done", "after": "large"}
            except ResponseError as why:
                frame = {"type": "failed", "retry": "never",
                         "error": str(why).partition(" ")[2]}
        evidence = {key: frame[key] for key in frame.keys() & {"error_class"}}
        has_cause = 0 < len(frame.get("cause", "")) <= CAUSE_BYTES_MAX
        cause = {"cause": frame["cause"]} if has_cause else {}
        self._server.call(
            "END", self._name, _STATUSES[frame["type"]],
            payload or self._encode(
                result=frame.get("result"), **cause, error=frame.get("error"),
                output=self._output or None, **evidence),
            frame.get("error", ""),
            frame.get("patch", frame.get("retry", frame.get("after", ""))),
            "over" if "start_over" in frame else "patch" if "patch" in frame
            else "next" if frame.get("left")
            else "flow" if frame.get("workflow")
            else "signal" if frame.get("signal") else "", state,
            limit_stored(frame["limit"]) if "limit" in frame else "")
