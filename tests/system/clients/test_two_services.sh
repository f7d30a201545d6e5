#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Three services of one group each have a function `delete`. A task from delay() runs
# on its own module while that has namesakes, and otherwise the name decides.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
doc_start guides
doc_clients
cat >shop.py <<'END'
from stint import current_run, task

@task
def delete(n):
    return __name__

@task(name=__name__ + ".flow")
def flow():
    return current_run().map("all", delete, range(6))
END
cp shop.py billing.py
cp shop.py gone.py
cat >mail.cjs <<'END'
const {task} = require('stint');
exports.remove = task('delete', () => 'mail');
exports.flow = task('mail.flow', (run) => run.map('all', exports.remove, [1, 2, 3, 4, 5, 6]));
END
cat >call.py <<'END'
import asyncio, importlib, sys
service = importlib.import_module(sys.argv[1])
delete = service.delete
results = [delete.delay(n).get(60) for n in range(6)]
jobs = [call.delay(n) for n in range(10) for call in (delete, delete.options(limits=["one"]))]
jobs.append(asyncio.run(delete.adelay(0)))
print(*set(results + [job.get(60) for job in jobs] + service.flow.delay().get(60)))
END
cat >call.cjs <<'END'
const {flow, remove} = require('./mail.cjs');
Promise.all([flow, ...Array(20).fill(remove)].map(async (one) => (await one.delay()).result()))
    .then((results) => console.log(...new Set(results.flat())));
END

serve() {
    stint worker "$@" --concurrency 2 --processes 1 --heartbeat "$heartbeat" \
        >>workers.log 2>&1 </dev/null &
    pids+=($!)
}

n_offering_is() {
    [ "$(test_redis HLEN '{stint:main}:modules')" = "$1" ]
}

exits "a limit" 0 stint limit one --running 1
serve --python shop
serve --python billing
serve --node ./mail.cjs
until_true 20 "all three serve" n_offering_is 3
for service in shop billing; do
    exits "$service queues" 0 python3 call.py "$service"
    equal "and only its own function runs" "$service" "$out"
done
exits "a service in Node.js queues" 0 node call.cjs
equal "and only its own function runs" mail "$out"

exits "a module without a worker queues" 0 python3 -c \
    'import gone; gone.delete.options(id="stray", start_time="+1h").delay(1)'
stint broker --listen 127.0.0.1:0 --no-login >broker.url 2>broker.log </dev/null &
pids+=($!)
until_true 10 "a broker listens" test -s broker.url
for changes in '{"args": [2]}' '{"start_time": "+0s"}'; do
    exits "an edit keeps the module" 0 curl -fsS --noproxy '*' -X PATCH -d "$changes" \
        -H 'Content-Type: application/json' "$(<broker.url)/api/v1/tasks/stray"
done
names_module() {
    [[ $(stint why stray) == *"function delete "*"module gone"* ]]
}
until_true 10 "the task waits, and why names its module" names_module
fsck_clean
kill "${pids[@]:1:2}"
exits "when one module is left, the name decides" 0 stint wait stray --timeout 60
equal "so that one has run it" shop "$(field result stray --output)"
doc_stop
equal "no key of theirs stays" 0 \
    "$(test_redis EXISTS '{stint:main}:'{modules,lineups,namesakes})"
fsck_clean
passed
