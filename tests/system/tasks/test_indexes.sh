#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Searches and actions find the same tasks with the indexes as without them, but
# read few others. An index that may lack tasks is not used.
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || fail "no directory"
cat >worker.json <<'END'
{"tasks": {"bad": {"exec": ["sh", "-c", "seq 3000; exit 1"]}}}
END
socket=$("$STINT" embedded start) || fail "no Redis"
cli() { redis-cli -s "${socket#unix://}" "$@"; }

# Every 500th task has the tag rare, and every other one the tag many. For one
# task, the index cannot tell the tags from the arguments.
python3 - >tasks.jsonl <<'END'
import json
for i in range(3000):
    print(json.dumps({"id": "t%04d" % i, "function": "bad" if i % 250 == 0 else "f",
                      "tags": ["rare"] * (i % 500 == 0) + ["many"] * (i % 2),
                      "args": ["tags"] * 5 * (i == 1000),
                      "limits": ["api/c%d" % (i % 100)] * (i % 10 == 1)}))
END
exits "a paused limit" 0 "$STINT" limit api --pause
exits "many tasks" 0 "$STINT" queue-task --file tasks.jsonl
exits "a task of another group" 0 "$STINT" queue-task bad --id other --group side --tag rare
worker w --group main --group side
have_failed() { [[ $(cli ZCARD '{stint:main}:failed') == 12 ]] && has_status FAILED side/other &&
    [[ $(cli HGET '{stint:main}:ended' keyed) =~ ^v[0-9]+$ ]]; }
until_true 60 "some fail, and the reaper has made its walks" have_failed
kill "$worker_pid"
wait "$worker_pid"
forget "$worker_pid"

ids() { "$STINT" list --json "$@" | python3 -c 'import json, sys
print(*sorted(json.loads(line)["id"] for line in sys.stdin))'; }
# Prints how many calls of scripts Redis has had since the last time.
calls() {
    cli INFO commandstats | awk -F '[=,]' '/^cmdstat_fcall/ { n += $2 } END { print n + 0 }'
    cli CONFIG RESETSTAT >/dev/null
}
filters=("--tag rare" "--tag many" "--tag rare --status FAILED" "--tag nobody"
    "--status FAILED" "--status TIMEOUT" "--limit-key api" "--limit-key api/c11 --tag many"
    "--limit-key api/c11 --status QUEUED" "--limit-key api/c11 --waits-for limit" "--limit-key api/c11")
for filter in "${filters[@]}"; do
    # shellcheck disable=SC2086
    ids $filter >>indexed
done
equal "a rare tag" "other t0000 t0500 t1000 t1500 t2000 t2500" "$(head -1 indexed)"
equal "a customer" 30 "$(tail -1 indexed | wc -w)"
in_order() { "$STINT" list --json "$@" | python3 -c 'import json, sys
print(*(json.loads(line)["id"] for line in sys.stdin))'; }
rare() { in_order "$@" | tr ' ' '\n' | grep -xE 'other|t.[05]00' | xargs; }
equal "a rare tag keeps the order of all ended tasks" "$(rare)" "$(in_order --tag rare)"
equal "and that of the failed ones" "$(rare --status FAILED)" "$(in_order --tag rare --status FAILED)"
equal "also in one group" "$(rare --group main)" "$(in_order --tag rare --group main)"
# Prints the ids of a list that is read in pages of N tasks.
paged() {
    python3 - "$STINT" "$@" <<'END'
import json, subprocess, sys
ids, more = [], []
while more is not None:
    out = subprocess.check_output([sys.argv[1], "list", "--json", "--page", "--limit", *sys.argv[2:], *more])
    *tasks, last = map(json.loads, out.splitlines())
    ids += [task["id"] for task in tasks]
    more = last["cursor"] and ["--cursor", last["cursor"]]
print(*ids)
END
}
equal "pages have that order" "$(rare)" "$(paged 2 --tag rare)"
exits "a frequent tag's tasks end" 0 "$STINT" stop-task t0003 t2999
equal "pages of a frequent tag give each task once" "$(sed -n 2p indexed)" \
    "$(paged 400 --tag many | tr ' ' '\n' | sort | xargs)"
calls >/dev/null
ids --tag rare --group main >/dev/null
(($(calls) < 8)) || fail "the search for a rare tag has read the whole group"
calls >/dev/null
exits "stopping a customer's tasks" 0 "$STINT" stop-task --matching --limit-key api/c21 --group main --yes
equal "all of them are stopped" "$(seq -f 't%04g' 21 100 2999 | xargs)" "$(ids --limit-key api/c21 --status STOPPED)"
ids --limit-key api/c11 --group main >/dev/null
n=$(calls)
((n < 20)) || fail "an action or a search for a customer has read the whole group, in $n calls"
exits "errors" 0 "$STINT" errors --group main
sent=$(cli INFO stats | sed -n 's/^total_net_output_bytes:\([0-9]*\).*/\1/p')
((sent < 100000)) || fail "Redis has sent $sent bytes, so errors has read the outputs"

cli --eval "${STINT%/*}/lua/queue_task.lua" '{stint:main}' , 1 0 0 late f +0 '' limit=api/c31 '{}' >/dev/null
calls >/dev/null
contains "a search finds the task of a script for EVALSHA" late "$(ids --limit-key api/c31 --group main)"
(($(calls) < 8)) || fail "that script has made the index of keys incomplete"
exits "it is deleted" 0 "$STINT" delete-task late

cli FUNCTION FLUSH >/dev/null
exits "the library is loaded again, as after a restart" 0 "$STINT" stats
calls >/dev/null
ids --tag rare --group main >/dev/null
(($(calls) < 8)) || fail "a new library distrusts the indexes"

# A task is not in the indexes, and they have another version.
cli HSET '{stint:main}:task' old 'f {"tags":["late"]}' >/dev/null
cli ZADD '{stint:main}:queued' 5 old >/dev/null
cli HSET '{stint:main}:ended' walk 1700000000000 >/dev/null
equal "a search finds what the index lacks" old "$(ids --tag late)"
for filter in "${filters[@]}"; do
    # shellcheck disable=SC2086
    ids $filter >>scanned
done
equal "the indexes have changed no answer" "$(cat scanned)" "$(cat indexed)"

is_walked() { [[ $(cli HGET '{stint:main}:ended' walk) =~ ^v[0-9]+$ && $(cli HGET '{stint:main}:tagged' old) ]]; }
worker v
until_true 60 "the reaper indexes it" is_walked
exits "deleting by tag" 0 "$STINT" delete-task --matching --tag many --yes
equal "takes all such tasks" 1501 "$(cli HLEN '{stint:main}:task')"
exits "deleting the failed tasks" 0 "$STINT" delete-task --matching --status FAILED --group main --yes
equal "takes them all" 1489 "$(cli HLEN '{stint:main}:task')"
fsck_clean
passed
