#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Ended tasks give way to living ones: in a Redis that is full already and has no CONFIG,
# under a budget, beside other data, and in one shard of a cluster. A group's retention
# and a purge leave what is needed, too.
. "$(dirname "$0")/../lib.sh"
. "$here/nodes.sh"
cd "$tmp" || exit 1

cat >worker.json <<END
{"concurrency": 4, "tasks": {"sleep_ms": {"module": "$NOOP_MODULE"}}}
END
padding=$(head -c 20000 /dev/zero | tr '\0' x)
# queue N PREFIX GROUP [MEMBERS]: tasks of 20 KB
queue() {
    seq "$1" | sed "s/.*/{\"function\":\"sleep_ms\",\"args\":[0,\"$padding\"],\"id\":\"$2&\",\"group_name\":\"$3\"${4:-}}/" |
        "$STINT" queue-task --file - >/dev/null 2>>queue.log || fail "queueing"
}
drain() { # GROUP
    exits "$1 is drained" 0 "$STINT" worker --config worker.json --group "$1" --drain --heartbeat 20
}
kept() { "$STINT" stats --group "$1" --json | json_field retained; }
keeps() { [ "$(kept "$1")" = "$2" ]; }
is_there() { "$STINT" task-status "$@" >/dev/null 2>&1; }
says() { "$STINT" memory | grep -q "$1"; }
used() { "$@" INFO memory | sed -n 's/^used_memory:\([0-9]*\).*/\1/p'; }
is_below() { [ "$(used "${@:2}")" -lt "$1" ]; } # BYTES COMMAND...
mib=1048576

# ---- One Redis
start_redis "$tmp/redis/socket" --rename-command CONFIG HIDDEN
export STINT_URL=unix://$tmp/redis/socket
exits "a share of 100" 2 "$STINT" memory --share 100
exits "a budget without a number" 2 "$STINT" memory --budget G
exits "a budget whose unit was forgotten" 2 "$STINT" memory --budget 512
exits "a budget in an unknown unit" 2 "$STINT" memory --budget 2gx
for size in 2g 2GB 2GiB 2048mb; do
    equal "a budget of $size" $((2048 * mib)) "$("$STINT" memory --budget $size --json | json_field budget_bytes)"
done
exits "the budget is lifted" 0 "$STINT" memory --budget 0
exits "a retention with a unit" 0 "$STINT" group main --retention 7d
contains "is stored in seconds" "retention: at most 604800 s" "$out"
for wrong in 7x 500ms -1d ''; do
    exits "a retention of '$wrong'" 2 "$STINT" group main --retention "$wrong"
done
exits "the retention is lifted" 0 "$STINT" group main --retention 0
exits "the rule is switched off" 0 "$STINT" memory --share off --json
equal "and shown" '{"share":0,"budget_bytes":0,"short":[]}' "${out// /}"

exits "a parent" 0 "$STINT" queue-task sleep_ms --args '[0]' --id parent
exits "a task to stop" 0 "$STINT" queue-task sleep_ms --id stopped --start-time +1h
exits "its child, in another group" 0 "$STINT" queue-task sleep_ms --args '[0]' --id child \
    --group far --depends-on main/parent
queue 100 bad main ',"depends_on":["stopped"]'
exits "tasks fail" 0 "$STINT" stop-task stopped
queue 300 old quiet
drain quiet
sleep 2
queue 500 new main
drain main
test_redis HIDDEN SET maxmemory 18mb >/dev/null
exits "a full Redis refuses tasks" 3 "$STINT" queue-task sleep_ms
start_reaper
sleep 2
equal "nothing goes while the rule is off" "300 602" "$(kept quiet) $(kept main)"

exits "the rule is switched on" 0 "$STINT" memory --share 80
until_true 20 "Redis has room again" is_below $((18 * mib * 8 / 10)) test_redis
exits "it takes tasks" 0 "$STINT" queue-task sleep_ms --group far
equal "the oldest have gone, whatever their group" 0 "$(kept quiet)"
equal "failed tasks stay" 100 "$(count_status FAILED)"
is_there new500 || fail "a new task has gone"
is_there parent || fail "a needed task has gone"
exits "an id stays taken" 2 "$STINT" queue-task sleep_ms --id old1 --group quiet
until_true 20 "the fleet knows" says 'keeps finished tasks for about [0-9]* s$'
until_true 20 "and the log" grep -q 'event=memory.* kept_s=[0-9]' reaper.log
test_redis HIDDEN SET maxmemory 0 >/dev/null
until_true 20 "with room, the shortage is over" eval '! says uses'

# Other data fill the budget. Failed tasks stay, and so do a few others.
test_redis SETRANGE other $((20 * mib)) x >/dev/null
exits "a budget" 0 "$STINT" memory --budget 20M
until_true 30 "deleting gains nothing" says 'does not help'
advice=$("$STINT" doctor | grep -A 1 retention_shortened)
contains "doctor says so" "deleting more finished tasks does not help" "$advice"
contains "and leads to the living tasks" "stint list --kind later" "$advice"
contains "and to the failed ones" "stint errors" "$advice"
left="$(count_status COMPLETED) $(count_status FAILED)"
[[ $left =~ ^[23][0-9]\ 100$ ]] || fail "3 % and all failed tasks should stay: $left"
sleep 2
equal "and so nothing more goes" "$left" "$(count_status COMPLETED) $(count_status FAILED)"
exits "no budget" 0 "$STINT" memory --budget 0

exits "a purge" 0 "$STINT" group main --purge --status COMPLETED --yes
contains "says what it has left" "1 is still needed" "$out"
exits "a retention" 0 "$STINT" group main --retention 1
contains "is shown" "retention: at most 1 s" "$out"
until_true 20 "and applies to tasks that have ended" keeps main 1
exits "it is lifted" 0 "$STINT" group main --retention 0
kill_hard "$reaper_pid"
exits "the child ends" 0 "$STINT" stop-task child --group far
exits "another purge" 0 "$STINT" group main --purge --status COMPLETED --yes
equal "asks the other group, and deletes the parent" "1 task deleted" "$out"

# The packages do the same. Each prints the counts of a dry run, and of the deletion.
delete_in_python() {
    PYTHONPATH=$here/../../client/python python3 -B -c 'import stint
for is_dry in True, False:
    n = stint.Client().act("delete", group="main", status="STOPPED", dry_run=is_dry)
    print(n["matched"], n["done"], n.get("needed", 0))' | xargs
}
delete_in_node() {
    NODE_PATH=$NODE_MODULES timeout 120 node --input-type=module -e "
import {Client} from '$here/../../client/node/index.js';
const client = new Client();
for (const dry_run of [true, false]) {
    const n = await client.act('delete', {group: 'main', status: 'STOPPED'}, {dry_run});
    console.log([n.matched, n.done, n.needed ?? 0].join(' '));
}
await client.close();" | xargs
}
for language in python node; do
    for id in free near far; do
        "$STINT" queue-task sleep_ms --id "$language-$id" &&
            "$STINT" stop-task "$language-$id"
    done >/dev/null 2>&1
    for group in main far; do
        "$STINT" queue-task sleep_ms --id "$language-child" --group "$group" \
            --on-dependency run --depends-on "main/$language-${group/main/near}"
    done >/dev/null 2>&1
    equal "$language leaves needed tasks" "1 0 2 1 1 2" "$("delete_in_$language")"
    for group in main far; do
        "$STINT" delete-task "$language-child" --group "$group" >/dev/null
    done
    equal "and deletes them later" "2 0 0 2 2 0" "$("delete_in_$language")"
done
fsck_clean

# ---- Failed tasks
start_redis "$tmp/failed/socket"
export STINT_URL=unix://$tmp/failed/socket
cat >worker.json <<END
{"concurrency": 4, "tasks": {"sleep_ms": {"module": "$NOOP_MODULE"},
 "loud": {"exec": ["/bin/sh", "-c", "head -c 60000 /dev/zero | tr '\\\\0' x; exit 3"]}}}
END
seq 100 | sed 's/.*/{"function":"loud","id":"loud&","retry_failed":2,"retry_delay":0}/' |
    "$STINT" queue-task --file - >/dev/null 2>>queue.log || fail "queueing"
drain main
is_below $((11 * mib)) test_redis || fail "each retry has kept its output"
is_below $((7 * mib)) test_redis && fail "the last runs have lost their output"
test_redis CONFIG SET maxmemory 7mb >/dev/null
start_reaper
until_true 20 "their output gives way" is_below $((7 * mib * 8 / 10)) test_redis
equal "but they stay" 100 "$(count_status FAILED)"
contains "with their errors" 100 "$("$STINT" errors)"

test_redis CONFIG SET maxmemory 0 >/dev/null
exits "a task to stop" 0 "$STINT" queue-task sleep_ms --id stopped --start-time +1h
queue 400 bad main ',"depends_on":["stopped"]'
exits "more tasks fail" 0 "$STINT" stop-task stopped
until_true 20 "all of them" eval '[ "$(count_status FAILED)" = 500 ]'
exits "they nearly fill a budget" 0 "$STINT" memory --budget 12M
until_true 30 "doctor says so" eval '[[ $("$STINT" doctor) == *"failed tasks fill Redis"* ]]'
until_true 20 "and the log" grep -q 'event=memory.*failed tasks fill Redis' reaper.log
equal "none has gone" 500 "$(count_status FAILED)"
kill_hard "$reaper_pid"
fsck_clean

# ---- Beside a cache, for which Redis makes room itself
start_redis "$tmp/cache/socket" --maxmemory 20mb --maxmemory-policy volatile-lru
export STINT_URL=unix://$tmp/cache/socket
queue 300 c main
drain main
seq -f "SET cache%g ${padding:10000} EX 3600" 3000 | test_redis >/dev/null
start_reaper
has_looked() { # Each look at the memory is an INFO.
    (($(test_redis INFO commandstats | grep -oP 'cmdstat_info:calls=\K[0-9]+') > 300))
}
until_true 20 "the reaper looks at the memory" has_looked
equal "no result goes" 300 "$(kept main)"
says uses && fail "a shortage is reported"
[[ $("$STINT" doctor) == *memory_full* ]] && fail "doctor says that Redis refuses tasks"
seq -f "PERSIST cache%g" 3000 | test_redis >/dev/null
until_true 20 "they go when Redis can evict nothing" is_below $((16 * mib)) test_redis
kill_hard "$reaper_pid"

# The keys of kept ids expire, too, but they are no cache.
test_redis FLUSHALL >/dev/null
test_redis CONFIG SET maxmemory 0 >/dev/null
queue 900 d main
drain main
test_redis CONFIG SET maxmemory 22mb >/dev/null
start_reaper
until_true 20 "results go before Redis is full" is_below $((22 * mib * 8 / 10)) test_redis
test_redis CONFIG SET maxmemory 20mb >/dev/null
until_true 20 "also beside kept ids" is_below $((16 * mib)) test_redis
kill_hard "$reaper_pid"

# ---- A full Redis without this release's functions
if [[ $(test_redis FUNCTION LIST 2>&1) != *ERR* ]]; then
    test_redis FUNCTION FLUSH >/dev/null
    test_redis CONFIG SET maxmemory 500kb >/dev/null
    remedy="Redis is full, so it cannot load.*raise maxmemory"
    for command in doctor "library load"; do
        # shellcheck disable=SC2086
        "$STINT" $command >said 2>&1 && fail "$command succeeds"
        grep -q "$remedy" said || fail "$command says: $(<said)"
    done
    "$STINT" worker --config worker.json --group late 2>late.log </dev/null &
    late=$!
    pids+=("$late")
    until_true 20 "a new worker names the cause and the remedy" grep -q "$remedy" late.log
    equal "and does not call itself active" 0 "$(grep -c ACTIVE late.log)"
    test_redis CONFIG SET maxmemory 0 >/dev/null
    until_true 30 "with more memory it begins" grep -q status=ACTIVE late.log
    kill_hard "$late"
fi

# ---- A cluster, in which one shard is full
cluster_start --appendonly
export STINT_URL
full=$(group_at 0) roomy=$(group_at 1)
queue 100 a "$roomy"
drain "$roomy"
queue 500 b "$full"
drain "$full"
node 0 CONFIG SET maxmemory 10mb >/dev/null
node 1 CONFIG SET maxmemory 100mb >/dev/null
STINT_HEARTBEAT=0.5 "$STINT" broker --listen 127.0.0.1:0 >/dev/null 2>>reaper.log </dev/null &
pids+=($!)
until_true 30 "the full shard has room again" is_below $((8 * mib)) node 0
until_true 20 "it is named" says ":$(port_of 0) uses"
equal "the other shard keeps its older tasks" 100 "$(kept "$roomy")"
passed
