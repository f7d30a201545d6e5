#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Only a worker, a broker and `stint embedded start` create the embedded Redis. A
# client without a URL uses one that exists, and otherwise fails.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
doc_start install.md
doc_clients
cat >tasks.py <<'END'
import os, redis
from stint import task

@task
def add(a, b):
    return a + b

@task
def ping():
    return redis.from_url(os.environ["STINT_URL"]).ping()
END
cat >app.cjs <<'END'
require('stint').task('add', () => 0).delay(1, 2).then((job) => job.result()).then(console.log);
END
declare -A clients=([cli]='stint queue-task add --args [1,2] --wait'
    [python]='python3 app.py' [node]='node app.cjs')
echo 'from tasks import add; print(add.delay(1, 2).get())' >app.py

# All clients run at once, because each of them waits.
declare -A client_pids
clients_start() {
    for name in "${!clients[@]}"; do
        ${clients[$name]} >"$name.log" 2>&1 </dev/null &
        client_pids[$name]=$!
    done
}

# clients_end WHAT HAS_FAILED OUTPUT
clients_end() {
    for name in "${!clients[@]}"; do
        ended "${client_pids[$name]}" 30
        equal "$name $1" "$2" $((ended_status != 0))
        contains "and says so" "$3" "$(<"$name.log")"
    done
}

no_embedded
clients_start
clients_end "fails without a Redis" 1 STINT_URL
equal "no client has created anything" "" "$(ls -A "$STINT_HOME")"

clients_start
stint worker --python tasks --concurrency 1 >worker.log 2>&1 </dev/null &
pids+=($!)
clients_end "waits for a worker that starts after it" 0 3
exits "other clients of Redis can use the URL of a run" 0 stint queue-task ping --wait
STINT_EMBEDDED=no clients_start
clients_end "keeps away with STINT_EMBEDDED=no" 1 STINT_URL
doc_stop

no_embedded
stint broker --listen 127.0.0.1:0 >broker.url 2>broker.log </dev/null &
pids+=($!)
until_true 10 "a broker creates it" test -s broker.url
exits "and a client uses it" 0 stint queue-task add --id kept
doc_stop
exits "it stops" 0 stint embedded stop
clients_start
clients_end "does not start it again" 1 STINT_URL
exits "so it stays stopped" 1 stint embedded status
exits "until a user starts it" 0 stint embedded start
equal "and it has its data" QUEUED "$(field status kept)"
passed
