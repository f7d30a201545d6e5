#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# "!clear!" drops earlier output only if the task has sync_output: in the processes
# of a worker, and in testing().
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
doc_start guides
PYTHONPATH=$("$here/../fetch" python-testing) || exit
NODE_PATH=$("$here/../fetch" node-testing)/node_modules:$NODE_MODULES || exit
doc_clients
cat >tasks.py <<'END'
from stint import current_run, task

@task
def plain():
    current_run().log("old!clear!new")

@task
async def shared():
    current_run().log("old!clear!new")
END
cat >check.py <<'END'
from tasks import plain, shared

def check(run=lambda: None):
    for function in plain, shared:
        for sync, wanted in (1, "new\n"), (None, "old!clear!new\n"):
            job = function.options(sync_output=sync).delay()
            run()
            job.get()
            got = job.status()["output"]
            assert got == wanted, (function, sync, got)
END
stint worker --python tasks --concurrency 2 --processes 1 >worker.log 2>&1 </dev/null &
pids+=($!)
until_true 10 "the worker is live" has_live_worker
exits "in a worker" 0 python3 -c 'import check; check.check()'
exits "in a test in Python" 0 python3 -c 'import check, stint
with stint.testing() as t:
    check.check(t.run)'
cat >check.cjs <<'END'
const stint = require("stint");
const say = stint.task("say", (run) => run.log("old!clear!new\n"));
stint.testing().then(async (t) => {
    for (const options of [{syncOutput: 1}, {}]) {
        const job = await say.options(options).delay();
        await t.run();
        process.stdout.write((await job.status({output: true})).output);
    }
});
END
exits "in a test in Node.js" 0 node check.cjs
equal "only the first is cleared" $'new\nold!clear!new' "$out"
passed
