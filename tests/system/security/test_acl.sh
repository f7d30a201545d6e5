#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# deploy/users.acl: each user reaches only Stint's keys, and one that only looks
# changes nothing; a user that may not load the library is told who has to; passwords
# are replaced without a gap.
. "$(dirname "$0")/../lib.sh"
deploy=$here/../../deploy

# ---- The file and the rules --------------------------------------------------

equal "it names no function" 0 "$(grep -c stint_ "$deploy/users.acl")"

# ---- A Redis with these users ------------------------------------------------

socket=$tmp/s
as() { # USER COMMAND...
    local user=$1
    shift
    redis-cli -s "$socket" --user "$user" --pass "$(password_of "$user")" \
        --no-auth-warning "$@" 2>&1
}
password_of() {
    awk -v u="$1" '$1 == u { p = $2 } END { print p }' "$tmp/users/passwords"
}
url_of() {
    echo "unix://$1:$(password_of "$1")@$socket"
}
roles="stint-deploy stint-client stint-durable stint-worker stint-broker
    stint-monitor stint-check stint-archiver stint-admin"

start_redis "$socket" --aclfile "$deploy/users.acl"
contains "without passwords nobody gets in" WRONGPASS \
    "$(redis-cli -s "$socket" --user stint-admin --pass '' PING 2>&1)"
kill_hard "$redis"
rm -f "$socket"
exits "deploy/users" 0 "$deploy/users" "$tmp/users"
equal "its files are for the owner only" "600 600 700" "$(cd "$tmp" &&
    echo "$(stat -c %a users/users.acl users/passwords users | paste -sd' ')")"
cp "$tmp/users/users.acl" "$tmp/first.acl"
"$deploy/users" "$tmp/users" || fail "deploy/users again"
exits "again: the same passwords" 0 cmp "$tmp/first.acl" "$tmp/users/users.acl"
start_redis "$socket" --aclfile "$tmp/users/users.acl"
contains "the default user is off" NOAUTH \
    "$(redis-cli -s "$socket" PING 2>&1)"

# ---- The library -------------------------------------------------------------

exits "no library: the client says so" 3 "$STINT" stats \
    --url "$(url_of stint-client)"
contains "and what to run" "run \`stint library load\`" "$errout"
contains "and as whom" "(stint-deploy)" "$errout"
exits "a client may not look" 3 "$STINT" library status \
    --url "$(url_of stint-client)"
contains "who may" "needs a user who may (stint-deploy)" "$errout"
exits "nor load" 3 "$STINT" library load --url "$(url_of stint-client)"
exits "no library" 1 "$STINT" library status --url "$(url_of stint-deploy)"
contains "it says" "no library" "$out"

cat >"$tmp/worker.json" <<END
{"concurrency": 2, "tasks": {"sleep_ms": {"module": "$NOOP_MODULE"}}}
END
worker early --url "$(url_of stint-worker)"
early=$worker_pid
tells_worker() {
    grep -q "stint library load" "$tmp/early.log"
}
until_true 5 "a worker waits, and says for what" tells_worker
sleep 2
equal "once, without making connections all the time" 1 \
    "$(grep -c "stint library load" "$tmp/early.log")"
exits "loading" 0 "$STINT" library load --url "$(url_of stint-deploy)"
contains "it says so" "just loaded" "$out"
exits "status" 0 "$STINT" library status --json --url "$(url_of stint-deploy)"
contains "it is ours" '"state":"same"' "$out"
STINT_URL=$(url_of stint-client)
export STINT_URL
exits "a client sets a limit" 0 "$STINT" limit api --running 1 --rate 5/1
exits "and lists it" 0 "$STINT" limits
exits "a client queues" 0 "$STINT" queue-task sleep_ms --args '[1]' --id one \
    --limit api/acme --unique
exits "the worker goes on by itself" 0 "$STINT" wait one --timeout 120

# library TEXT: as of another version
library() {
    as operator FUNCTION LIST LIBRARYNAME stint WITHCODE >"$tmp/listed"
    sed -n '/^#!lua/,$p' "$tmp/listed" |
        sed "s/^local LIBRARY = '[^']*'/local LIBRARY = '$1'/" >"$tmp/library"
    as operator -x FUNCTION LOAD REPLACE <"$tmp/library" >/dev/null ||
        fail "loading version $1"
}
library "0 $(printf '%040d' 7)"
exits "an older library" 3 "$STINT" stats
contains "which one" "has version 0" "$errout"
exits "status says it" 1 "$STINT" library status --url "$(url_of stint-deploy)"
contains "in words" "older than this program's" "$out"
library "8 $(printf '%040d' 7)"
exits "another build of the same version will do" 0 "$STINT" stats
library "99 $(printf '%040d' 7)"
exits "and so will a newer one" 0 "$STINT" stats
exits "which is left alone" 0 "$STINT" library load \
    --url "$(url_of stint-deploy)"
contains "it says" "newer than this program's" "$out"
as operator FUNCTION DELETE stint >/dev/null
exits "loaded again" 0 "$STINT" library load --url "$(url_of stint-deploy)"

# ---- Who may say which command -----------------------------------------------

# Each command of the server that has a key, and whether it writes.
as operator COMMAND LIST | sed 's/^/COMMAND INFO /' | as operator --json |
    python3 -c 'import json, sys
for line in sys.stdin:
    name, arity, flags, first_key, *_ = json.loads(line)[0]
    if first_key == 1:
        print(name, abs(arity) - 2, "write" in flags)' >"$tmp/commands"
[ "$(grep -c True "$tmp/commands")" -gt 80 ] || fail "not all commands"

# allowed USER KEY [True]: the commands, or only those that write, that it may send
allowed() {
    grep "${3:-.}" "$tmp/commands" >"$tmp/asked"
    awk -v user="$1" -v key="$2" '{
        printf "ACL DRYRUN %s %s %s", user, $1, key
        for (i = 0; i < $2; i++) printf " %s", key
        print ""
    }' "$tmp/asked" | as operator | grep . | paste -d' ' "$tmp/asked" - |
        awk '$4 == "OK" { print $1 }' | xargs
}
contains "a client may write Stint's keys" hset "$(allowed stint-client '{stint:main}:task')"
for role in $roles; do
    for key in other '{stint2:main}:task' 'x{stint:main}:task'; do
        equal "$role may do nothing with $key" "" "$(allowed "$role" "$key")"
    done
    contains "nor call a function on it" NOPERM "$(as "$role" FCALL stint_fleet_list 1 other 1 0 0)"
done
for role in stint-monitor stint-check stint-deploy; do
    for key in '{stint:main}'{,:task,:state,:settings,:limits,:queued,:wake} \
        '{stint}'{,:workers,:groups,:command}; do
        equal "$role may not write $key" "" "$(allowed "$role" "$key" True)"
    done
done
for key in task run run:one step:one journal:one events; do
    equal "a monitor reads no value of :$key" "" "$(allowed stint-monitor "{stint:main}:$key" |
        grep -owE 'get|h(m?get|getall|scan|vals)|l(range|index)|x(rev)?range|dump')"
done

# A monitor may call any function, but no function may write for it.
kill -STOP "$early"
exits "a task that waits" 0 "$STINT" queue-task none --group idle --id waits
changes() {
    as operator INFO persistence | grep rdb_changes
}
before=$(changes)
while read -r key call; do
    # shellcheck disable=SC2086 # words
    answer=$(as stint-monitor FCALL "stint_${call%% *}" 1 "$key" ${call#* } </dev/null)
    [[ $answer =~ NOPERM|"can't run this command"|"can't access" ]] ||
        fail "a monitor may call $call: $answer"
done <<'END'
{stint:idle} add {"function":"f"}
{stint:idle} act {"action":"stop","id":"waits"}
{stint:idle} show waits
{stint:idle} pause_group 1 0
{stint:idle} heartbeat 1 0 w.0123abcd 950 1
{stint} fleet_command 1 0 disable w.0123abcd
END
equal "a monitor has changed nothing" "$before" "$(changes)"
kill -CONT "$early"
for command in stats "stats --kept" backlog workers; do
    # shellcheck disable=SC2086 # words
    exits "a monitor runs $command" 0 "$STINT" $command --url "$(url_of stint-monitor)"
done

# The worst commands, without DRYRUN.
set -f
while read -r command; do
    for role in $roles; do
        case "$role $command" in # fsck walks and sets aside, doctor looks
        "stint-admin SCAN "* | "stint-admin ACL LIST" | \
            "stint-admin RENAME "*) continue ;;
        esac
        # shellcheck disable=SC2086
        answer=$(as "$role" $command </dev/null)
        case $answer in
        *NOPERM*) ;;
        *) fail "$role may say $command: $answer" ;;
        esac
    done
done <<'END'
EVAL return 0
EVALSHA x 0
SCRIPT LOAD x
SCRIPT FLUSH
FUNCTION FLUSH
FUNCTION DELETE stint
CONFIG SET appendonly no
CONFIG REWRITE
KEYS *
SCAN 0
FLUSHALL
FLUSHDB
SHUTDOWN NOSAVE
MONITOR
ACL LIST
CLIENT LIST
CLIENT KILL ID 1
REPLICAOF NO ONE
MIGRATE h 1 k 0 1
RESTORE k 0 x
DUMP {stint:main}:task
SELECT 1
MULTI
GET other
SET other x
RENAME {stint:main}:task {stint:main}:x
EXPIRE {stint:main}:task 1
SORT {stint:main}:queued
PUBLISH c m
END
set +f
ok "the worst are refused on real connections"
for role in $roles; do
    case $role in
    stint-durable | stint-admin) continue ;;
    esac
    contains "$role may not see Redis's settings" NOPERM \
        "$(as "$role" CONFIG GET requirepass)"
done
as stint-client FCALL stint_set_limit 1 '{stint:late}' 1 0 door running 1 >/dev/null
for id in a b; do
    exits "a task with a limit" 0 "$STINT" queue-task f --group late --id "$id" --limit door/key
done
contains "a monitor sees the backlog" door/key "$(as stint-monitor FCALL stint_backlog 1 '{stint:late}' 1 0)"
contains "a monitor does not see tasks" NOPERM \
    "$(as stint-monitor HMGET '{stint:main}:task' one)"
contains "nor scans them" NOPERM \
    "$(as stint-monitor HSCAN '{stint:main}:task' 0)"

# ---- What few users may --------------------------------------------------------

exits "a client is not told Redis's settings" 2 "$STINT" queue-task sleep_ms \
    --durability 2
contains "and says so" "does not let us see its setting" "$errout"
exits "stint-durable is" 2 "$STINT" queue-task sleep_ms --durability 2 \
    --url "$(url_of stint-durable)"
contains "which are not good enough here" "no append-only file" "$errout"
exits "a task in the group of benches" 0 "$STINT" queue-task sleep_ms --id left \
    --group-name bench
exits "stopped" 0 "$STINT" stop-task left
exits "an admin removes it" 0 "$STINT" bench clean --url "$(url_of stint-admin)"
contains "with its task" "removed 1 task" "$out"
seq 600 | sed 's/.*/{"function":"none","id":"kid-&","depends_on":["parent"]}/' |
    { echo '{"function":"none","id":"parent"}' && cat; } |
    "$STINT" queue-task --file - >/dev/null || fail "queueing a family"
exits "its parent is stopped" 0 "$STINT" stop-task parent
exits "and brought back, for which its children move" 0 "$STINT" requeue-task \
    parent
exits "an admin checks" 0 "$STINT" fsck --url "$(url_of stint-admin)"
exits "and pauses workers" 0 "$STINT" disable --all --url "$(url_of stint-admin)"
exits "or lets them go on" 0 "$STINT" resume --all --url "$(url_of stint-admin)"
exits "which a monitor cannot" 3 "$STINT" disable --all --url "$(url_of stint-monitor)"

# ---- New passwords -----------------------------------------------------------

old=$(url_of stint-client)
"$deploy/users" --rotate stint-client "$tmp/users" || fail "--rotate"
equal "ACL LOAD" OK "$(as operator ACL LOAD)"
new=$(url_of stint-client)
[ "$old" != "$new" ] || fail "no new password"
exits "the new password" 0 "$STINT" stats --url "$new"
exits "and the old one" 0 "$STINT" stats --url "$old"
"$deploy/users" --rotate stint-worker "$tmp/users" || fail "--rotate"
"$deploy/users" --retire stint-client "$tmp/users" || fail "--retire"
equal "ACL LOAD again" OK "$(as operator ACL LOAD)"
exits "now only the new one" 0 "$STINT" stats --url "$new"
exits "not the old one" 3 "$STINT" stats --url "$old"
export STINT_URL=$new
exits "the worker of before works on" 0 "$STINT" queue-task sleep_ms \
    --args '[1]' --id two
exits "with its old password" 0 "$STINT" wait two --timeout 120
kill -TERM "$early"
ended "$early" 20
equal "it leaves" 0 "$ended_status"

# ---- Another namespace -------------------------------------------------------

exits "users of another namespace" 0 "$deploy/users" --namespace other \
    --select "$tmp/users"
equal "loaded" OK "$(as operator ACL LOAD)"
exits "it works there" 0 "$STINT" stats --namespace other \
    --url "$(url_of stint-client)?db=1"
exits "and nowhere else" 3 "$STINT" stats --url "$(url_of stint-client)"
contains "who says why" "may not call Stint's functions" "$errout"
passed
