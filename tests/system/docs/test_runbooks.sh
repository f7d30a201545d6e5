#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Follows docs/operations.md on a host that the page has set up, as its users of
# Redis. Each row of its table needs a function here, which has to use all that
# the row has in backquotes.
# shellcheck disable=SC2016
. "$(dirname "$0")/../lib.sh"
. "$here/docs/host.sh"
. "$here/broker.sh"
manual=$root/docs/operations.md
socket=$sys/run/redis/redis.sock
unit=stint-worker@main
trap '' XFSZ # a limit on the size of files stands for a full disk

# test_idle_calls.sh follows "Fewer calls to Redis", test_cluster.sh "Clusters",
# and test_operations_doc.sh "Backing up".
equal "each section has a test" \
    "Deploying,Upgrading,Sizing,Fewer calls to Redis,Clusters,Backing up,Logs" \
    "$(sed -n 's/^## //p' "$manual" | paste -sd,)"
page operations.md Upgrading

url_of() { echo "unix://stint-$1:$(password "stint-$1")@$socket"; }
as() { STINT_URL=$(url_of "$1") "${@:2}"; }
operator() {
    REDISCLI_AUTH=$(password operator) redis-cli -s "$socket" --user operator "$@"
}
prints() { [[ $("${@:2}" 2>&1) == *$1* ]]; } # PATTERN COMMAND...
get() {
    curl -s -m 120 -H "Authorization: Bearer $(<"$sys/var/lib/stint/broker-token")" "$broker_url$1"
}
queue() { id=$(as client stint queue-task "$@") || fail "queue-task $*"; }
becomes() { until_true 30 "$id is $1" has_status "$1" "$id"; }
STINT_URL=$(url_of admin)
export STINT_URL

# quoted START: sets $quote to what the passage has in backquotes and begins so
quoted() {
    quote=$(grep -o '`[^`]*`' <<<"$passage" | tr -d '`' | grep -m 1 -e "^$1") ||
        fail "the page has no \`$1\` there"
    passage=${passage/"\`$quote\`"/}
}
# follow START STATUS [WORDS]: runs that command
follow() {
    quoted "$1"
    quote=${quote/ ID/ $id} quote=${quote/ G / main } quote=${quote/NAME/other}
    quote=${quote/--function other/--function mended}
    exits "$quote" "$2" sh -c "$quote ${3:-}"
}

# A task `gate` runs until it is let through.
cat >"$tmp/gates.json" <<END
{"concurrency": 4, "tasks": {"echo": {"exec": ["echo", "{args}"]},
 "mended": {"exec": ["cat", "$tmp/cure"]},
 "gate": {"exec": ["sh", "-c",
   "cd $tmp; : >in.\$STINT_TASK_ID; until [ -e go.\$STINT_TASK_ID ]; do sleep 0.1; done"]}}}
END
gate() {
    queue gate
    until_true 30 "a task runs" test -e "in.$id"
}
let_through() {
    touch "go.$id"
    becomes COMPLETED
    equal "without a failure" 0 "$(field times_failed "$id")"
}
gate_at_other() {
    stint disable host.main >/dev/null || fail "disable"
    until_true 20 "the service rests" prints 'host.main*DISABLED' stint workers
    as worker worker other
    gate
    stint resume host.main >/dev/null || fail "resume"
    until_true 20 "the service works" eval 'stint workers | grep "host.main.*ACTIVE"'
}
cp gates.json worker.json

# ---- Upgrading ----------------------------------------------------------------

passage=$(cat "$manual")
quoted 'systemctl reload'
cat gates.json >"$sys/etc/stint/main.json"
run "$quote" ''
gate
let_through
echo '{"tasks": ' >"$sys/etc/stint/main.json"
run "$quote" ''
until_true 20 "a wrong file is logged" logs $unit 'old configuration goes on'
gate
cat gates.json >"$sys/etc/stint/main.json"

# The older release lacks rights and the functions.
sed -i 's/ +fcall_ro//; /^user default/s/+@all/-@all/' "$sys/etc/redis/users.acl"
equal "older users" OK "$(operator ACL LOAD)"
contains "doctor warns of them" "a restart may lose tasks" "$(stint doctor)"
equal "no functions" OK "$(operator FUNCTION FLUSH)"
(until_true 60 "the worker stops" logs $unit TERMINAT && touch "go.$id") &
pids+=($!)
doc=$tmp/upgrading.md
sed -n '/^## Upgrading/,/^## /p' "$manual" | to_sys >"$doc"
doc_run
let_through
equal "the new right" OK "$(operator ACL DRYRUN stint-client FCALL_RO stint_counts 1 '{stint:main}')"
contains "the default user stays off" NOAUTH "$(redis-cli -s "$socket" DBSIZE)"

# ---- Sizing, logs, hidden fields ----------------------------------------------

quoted --result-ttl
queue echo "$quote" 1
short_lived=$id
quoted --discard-results
queue echo --args '["dropped"]' "$quote"
until_true 30 "it ends" eval '! prints "$id" stint list --status QUEUED,ASSIGNED,RUNNING'
equal "its output is not kept" 0 \
    "$(stint task-status "$id" --output --json 2>&1 | grep -c '"output":"dropped')"

quoted '--log json'
hide=$(grep -o -m 1 -e '--hide NAME,[^`]*' "$root/docs/http.md" |
    sed 's/NAME/password/; s/NAME/api_key/')
# shellcheck disable=SC2086
as broker broker hiding $quote $hide
queue echo --args '["secret1"]' --vars '{"user":"shown","password":"secret1","api_key":"secret2"}'
becomes COMPLETED
curl -s "$url/api/v1/tasks/$id" "$url/api/v1/tasks" >answers
contains "other fields are shown" shown "$(cat answers)"
equal "$hide" "" "$(grep -l 'secret[12]' answers hiding.log $unit.log)"

quoted deploy/logrotate
sed "/^ *su /d; s|/var/log/stint/\*|$tmp/hiding|" "$quote" >rotation
chmod 0644 rotation
exits "logrotate" 0 env PATH="$PATH:/usr/sbin" logrotate -f -s rotation.state rotation
kill "$broker_pid"
ended "$broker_pid" 20
contains "the old log" '"event":"listen"' "$(cat hiding.log.1)"
equal "the new one begins with a line of JSON" '{' "$(head -c 1 hiding.log)"

# ---- The table of symptoms in docs/guides/on-call.md ----------------------------

row_a_task_does_not_run() {
    queue echo --group-name unserved
    follow 'stint why' 0
    contains "the reason" "No live worker serves" "$out"
}
row_the_backlog_grows() {
    queue echo --group-name backlog
    follow 'stint top' 0 '--once --interval 0.1'
    contains "the group" backlog "$out"
    follow 'stint stats' 0
    until_true 20 "the function" prints gate sh -c "$quote"
    quoted stint_
    until_true 20 "the metric" prints "$quote{group=\"backlog\"} 1" get /metrics
    quoted /api
    contains "more workers" '"workers":0,"recommended":1' \
        "$(get "$quote?group_name=backlog&min=0")"
}
row_many_tasks_fail() {
    queue mended
    becomes FAILED
    contains "Errors" '"function":"mended"' "$(get /api/v1/errors)"
    touch cure
    follow 'stint requeue-task' 0 --yes
    becomes COMPLETED
}
row_a_task_kills_its_workers() {
    echo '{"tasks": {"poison": {"exec": ["sh", "-c", "kill -9 $PPID"]}}}' >worker.json
    queue poison --max-crashes 1 --group-name poison
    as worker worker poisoned --supervise --group poison
    becomes FAILED
    follow 'stint list' 0
    contains "the task" "$id" "$out"
    follow 'stint task-status' 0
    contains "the signal" KILL "$out"
    kill "$worker_pid"
    ended "$worker_pid" 20
    cp gates.json worker.json
}
row_a_worker_is_DEAD() {
    heartbeat=2 gate_at_other
    kill_hard "$worker_pid"
    until_true 20 "it is DEAD" eval 'stint workers | grep "other.*DEAD"'
    let_through
}
row_a_worker_has_a_problem() {
    mkdir no_zones
    TZDIR=$PWD/no_zones as worker worker zoneless --group zoned
    queue echo --group-name zoned --cronline '0 3 * * *' --timezone Europe/Rome
    exits "it is due" 0 stint run-now "$id"
    until_true 20 "the worker has met it" prints Europe/Rome stint workers
    follow 'stint workers' 0
    contains "the cause" Europe/Rome "$out"
    follow 'stint doctor' 0
    contains "the cause" Europe/Rome "$out"
    exits "the task goes" 0 stint delete-task "$id"
    kill "$worker_pid"
    ended "$worker_pid" 20
}
row_Redis_is_away() {
    gate
    systemctl stop redis-server
    touch "go.$id"
    quoted /readyz
    until_true 20 "not ready" prints unready get "$quote"
    follow 'stint doctor' 3
    quoted --spool
    as client exits "queueing" 0 stint queue-task echo --id spooled "$quote" spool
    systemctl start redis-server
    becomes COMPLETED
    queue echo "$quote" spool
    id=spooled becomes COMPLETED
    until_true 20 "ready" prints '"ready"' get /readyz
}
row_Redis_s_memory_is_full() {
    gate
    operator CONFIG SET maxmemory 1
    follow 'stint doctor' 1
    contains "the cause" "above maxmemory" "$out"
    follow 'stint memory' 0
    prints OOM as client stint queue-task echo || fail "queueing is not refused"
    let_through
    exits "deleting" 0 stint delete-task "$id"
    operator CONFIG SET maxmemory 1gb
    queue echo
}
row_Redis_s_disk_is_full() {
    gate
    "${as_redis[@]}" prlimit --pid "$redis" --fsize=1:
    until_true 20 "refused" prints MISCONF as client stint queue-task echo
    follow 'stint doctor' 1
    contains "the cure" "free its disk" "$out"
    "${as_redis[@]}" prlimit --pid "$redis" --fsize=unlimited:
    let_through
}
row_Redis_did_not_stop_cleanly() {
    kill_hard "$redis"
    redis=
    truncate -s -7 "$sys"/var/lib/redis/appendonlydir/*.incr.aof
    systemctl start redis-server
    until_true 20 "loaded" prints PONG operator PING
    follow 'stint fsck' 0
    quoted operator
    quoted BG
    contains "doctor asks for it" "$quote" "$(stint doctor)"
    operator "$quote"
    until_true 20 "and then no more" eval '! prints "$quote" stint doctor'
}
row_counts_disagree() {
    queue echo --group-name damaged
    operator DEL '{stint:damaged}:queued'
    operator SET '{stint:damaged}:finished' 'no sorted set'
    follow 'stint fsck' 1
    quoted --repair
    stint fsck "$quote"
    fsck_clean
    quoted --quarantine
    contains "set aside" finished "$(stint fsck "$quote")"
}
row_a_release_was_bad() {
    follow 'stint group' 0
    queue echo
    contains "it waits" paused "$(stint why "$id")"
    quoted --resume
    exits "resume" 0 stint group main "$quote"
    becomes COMPLETED
}
row_a_worker_must_leave() {
    gate_at_other
    follow 'stint terminate' 0
    let_through
    contains "it finished the task" other "$(field worker "$id" --runs)"
    ended "$worker_pid" 20
    gate_at_other
    follow 'stint kill' 0
    ended "$worker_pid" 20
    let_through
}
row_too_much_was_queued() {
    exits "a pause" 0 stint group main --pause
    queue echo --start-time +1h
    local later=$id
    queue echo
    follow 'stint backlog' 0
    follow 'stint group' 0
    equal "a dry run keeps it" QUEUED "$(field status "$id")"
    passage=${passage/ F / echo }
    follow 'stint group' 0 --yes
    exits "it is gone" 1 stint task-status "$id"
    equal "a later one stays" later "$(field kind "$later")"
    exits "the pause ends" 0 stint group main --resume
}

mapfile -t rows < <(sed '1,/^| you see |/d; /^$/,$d' "$root/docs/guides/on-call.md" |
    grep '^| ')
equal "a function for each row" "${#rows[@]}" "$(declare -F | grep -c ' row_')"
for passage in "${rows[@]}"; do
    symptom=${passage#| } symptom=${symptom%% |*}
    "row_${symptom//[^A-Za-z]/_}" || fail "$symptom: not followed"
    [[ $passage != *\`* ]] || fail "not all was followed: $passage"
    ok "$symptom"
done
until_true 60 "a short-lived result is gone" \
    eval '! prints "$short_lived" stint list --status COMPLETED --limit 0'
passed
