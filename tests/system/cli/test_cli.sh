#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The command line: exit statuses, errors all at once, files of tasks.
. "$(dirname "$0")/../lib.sh"

exits "no command" 2 "$STINT"
exits "--help" 0 "$STINT" --help
contains "help lists the commands" queue-task "$out"
exits "--version" 0 "$STINT" --version
contains "the version" 0.6.0 "$out"
exits "queue-task --help" 0 "$STINT" queue-task --help
contains "help of a command" --start-time "$out"
for command in why graph requeue-task enable-task disable-task delete-task \
    disable resume terminate kill; do
    exits "$command --help" 0 "$STINT" "$command" --help
    contains "its usage" "usage: stint $command " "$out"
done
exits "unknown command" 2 "$STINT" frobnicate
contains "it is named" frobnicate "$errout"
equal "nothing on stdout" "" "$out"
exits "a word near one" 2 "$STINT" qeue-task
contains "what is meant" "did you mean queue-task?" "$errout"
exits "a command of Celery" 2 "$STINT" revoke 1
contains "gets ours" "did you mean stop-task?" "$errout"
exits "an option of Celery" 2 "$STINT" queue-task f --max-retries 3
contains "gets ours" "the nearest is --retry-failed" "$errout"
exits "a letter of Celery" 2 "$STINT" worker -A proj
contains "gets ours" "unknown option -A; the nearest is --celery" "$errout"
exits "a stop time that is meant as a distance" 2 "$STINT" queue-task f --stop-time 86400000
contains "is refused" "is before 1990" "$errout"
exits "such a time as a date" 0 "$STINT" queue-task f --stop-time 1980-01-01T00:00:00Z --id past
exits "a month in milliseconds" 0 "$STINT" queue-task f --start-time 25920000000 --id far
contains "brings a warning" "more than ten years before or after now" "$errout"
exits "away with both" 0 "$STINT" delete-task past far
exits "an id" 0 "$STINT" queue-task f --id user-anna --group-name ids
exits "its beginning" 0 "$STINT" delete-task --matching --id user-ann --group-name ids --yes
contains "is not that id" "0 tasks deleted" "$out"
exits "but a prefix" 0 "$STINT" delete-task --matching --id-prefix user-ann --yes
exits "an option of BullMQ" 2 "$STINT" limit api --concurrency 3
contains "gets ours" "the nearest is --running" "$errout"
exits "unknown option" 2 "$STINT" queue-task hello --colour red
contains "it is named" colour "$errout"
exits "unknown option of list" 2 "$STINT" list --frobnicate
exits "option without its value" 2 "$STINT" queue-task hello --args
exits "no function" 2 "$STINT" queue-task

# An option has the names that it has in the packages and over HTTP.
exits "the usual names" 0 "$STINT" queue-task --dry-run f --tag a,b --tag c \
    --limit api/x --retry-failed 2 --task-name n --group-name g
usual=$out
exits "the other names" 0 "$STINT" queue-task --dry_run --function f --tags a,b \
    --tag c --limits=api/x --retryFailed 2 --task_name n --groupName g
equal "make the same task" "$usual" "$out"
exits "two functions" 2 "$STINT" queue-task f --function g
exits "--since is --from" 0 "$STINT" cron next @daily --since 2030-05-06T07:00:00Z
contains "from then on" 2030-05-07 "$out"
exits "--limits is no count" 2 "$STINT" list --limits 5
exits "--tags is no filter" 2 "$STINT" list --tags a,b
exits "capitals" 2 "$STINT" list --JSON

# Queueing and looking.
exits "queue a task" 0 "$STINT" queue-task hello --args '["a b", 1]' \
    --vars '{"k": null}'
id=$out
[ -n "$id" ] || fail "no id printed"
equal "one line is printed" 1 "$(grep -c . "$tmp/out")"
exits "queue with --json" 0 "$STINT" queue-task hello --id mine --json
equal "the answer" '{"id":"mine","errors":{}}' "$(tr -d ' \n' <"$tmp/out")"
exits "the id again" 2 "$STINT" queue-task hello --id mine --json
contains "error on id" '"id":null,"errors":{"id":' "$(tr -d ' \n' <"$tmp/out")"
equal "status" QUEUED "$(field status "$id")"
exits "status as JSON" 0 "$STINT" task-status "$id" --json
contains "args as they were" '"args":["ab",1]' "$(tr -d ' \n' <"$tmp/out")"
contains "vars as they were" '"vars":{"k":null}' "$(tr -d ' \n' <"$tmp/out")"
for key in id function task_name group_name status args vars start_time \
    stop_time next_run_time last_run_time times_run times_failed worker reason \
    queued_time
do
    contains "task-status has $key" "\"$key\":" "$out"
done
exits "status for people" 0 "$STINT" task-status "$id"
contains "names the function" hello "$out"

# Words that people try, and options before the command.
for words in version -v -V; do
    exits "$words" 0 "$STINT" "$words"
    contains "the version" 0.6.0 "$out"
done
exits "queue" 0 "$STINT" queue hello --id tried
url=$("$STINT" embedded url)
exits "options before the command" 0 "$STINT" --url "$url" --json \
    --namespace=stint status tried
contains "its status" '"status":"QUEUED"' "$(tr -d ' \n' <"$tmp/out")"
exits "a status of Celery" 2 "$STINT" list --status PENDING
contains "gets ours" "must be of QUEUED " "$errout"
exits "a URL without a command" 2 "$STINT" --url "$url"
for words in stop retry cancel delete; do
    exits "$words" 0 "$STINT" "$words" tried
done
exits "status of what is deleted" 1 "$STINT" status tried
exits "workers disable" 1 "$STINT" workers disable nobody
equal "the same as disable" "$errout" "$("$STINT" disable nobody 2>&1)"

# All errors at once; nothing is written.
exits "many errors" 2 "$STINT" queue-task hello --id 'no good' --period -1 \
    --timeout 0 --repeats -2 --args '{' --priority 1000 --json
for key in id period timeout repeats args priority; do
    contains "error on $key" "\"$key\":" "$out"
done
contains "no id" '"id":null' "$(tr -d ' \n' <"$tmp/out")"
exits "and of the later options" 2 "$STINT" queue-task hello --json \
    --cronline 'every day' --max-crashes -2 --sync-output -1 \
    --depends-on 'a b' --on-dependency sleep --timezone Nowhere/Atall
for key in cronline max_crashes sync_output depends_on on_dependency; do
    contains "error on $key" "\"$key\":" "$out"
done
exits "numbers that would be in 1970" 2 "$STINT" queue-task hello --json \
    --start-time 20261225 --stop-time 20261226 --on-failure next
for said in '"start_time":"20261225 is no time: write 2026-12-25T00:00:00Z"' \
    '"stop_time":"20261226 is no time' '"on_failure":"next has no meaning'; do
    contains "says $said" "$said" "$out"
done
exits "also as a filter" 2 "$STINT" list --from 20261225
contains "how to write it" "write 2026-12-25T00:00:00Z" "$errout"
printf '%s\n' '{"function":"hello","start_time":20261225}' \
    '{"function":"hello","stop_time":"20261226"}' >"$tmp/typed.jsonl"
exits "and in files" 2 "$STINT" queue-task --file "$tmp/typed.jsonl"
contains "a number" "typed.jsonl:1: start_time: 20261225 is no time" "$errout"
contains "a text" "typed.jsonl:2: stop_time: 20261226 is no time" "$errout"
exits "a broadcast" 0 "$STINT" queue-task hello \
    --broadcast --disabled --id cast --max-crashes -1 --sync-output 0.5
exits "a task with a cronline" 0 "$STINT" queue-task hello --id nightly \
    --cronline '15 3 * * *' --timezone UTC
contains "is due then" "T03:15:00.000Z" "$(field next_run_time nightly)"
exits "away with them" 0 "$STINT" delete-task cast nightly
exits "and without --json" 2 "$STINT" queue-task hello --period -1 --timeout 0
contains "period on stderr" period "$errout"
contains "timeout on stderr" timeout "$errout"
equal "nothing on stdout" "" "$out"
equal "nothing was written" 2 "$(count_status QUEUED)"

# Files of tasks.
printf '%s\n' '{"function":"hello","id":"a1"}' \
    '{"function":"hello","id":"a2","args":["\u00e9"]}' >"$tmp/good"
exits "--file" 0 "$STINT" queue-task --file "$tmp/good"
equal "ids in order" "a1 a2" "$(tr '\n' ' ' <"$tmp/out" | sed 's/ $//')"
printf '{"function":"hello","id":"a3"}\n' >"$tmp/in"
"$STINT" queue-task --file - <"$tmp/in" >"$tmp/out" 2>"$tmp/errout"
status=$?
equal "--file -" "a3 0" "$(cat "$tmp/out") $status"
printf '%s\n' '{"function":"hello","id":"b1"}' '{"function":"hello",' \
    '{"function":"hello","id":"b3"}' >"$tmp/bad"
exits "a bad line" 2 "$STINT" queue-task --file "$tmp/bad"
contains "its number is named" 2 "$errout"
printf '%s\n' '{"function":"hello","colour":"red"}' >"$tmp/unknown"
exits "an unknown key" 2 "$STINT" queue-task --file "$tmp/unknown"
contains "it is named" colour "$errout"
exits "a file that is not there" 2 "$STINT" queue-task --file "$tmp/none"

# What is beyond a limit is told the limit: docs/reference/maximums.md.
letters=$(printf 'x%.0s' $(seq 300))
nested=$(printf '[%.0s' $(seq 65))$(printf ']%.0s' $(seq 65))
while IFS='|' read -r limit words; do
    # shellcheck disable=SC2086 # they are several words
    exits "too much: ${words:0:40}" 2 "$STINT" $words
    contains "the limit is named" "$limit" "$errout"
done <<END
period: must be at most 10000000000|queue-task hello --period 1e12
result_ttl: must be at most 10000000000|queue-task hello --result-ttl 1e12
timeout: must be at most 315576000|queue-task hello --timeout 1e12
repeats: must be at most 1000000000000000|queue-task hello --repeats 1e16
years 1970 to 9999|queue-task hello --start-time 12026-01-01T00:00:00Z
nested deeper than 64|queue-task hello --args $nested
longer than 500 bytes|queue-task hello --cronline $letters$letters
up to 200 bytes|list --text $letters
from 0 to 1000|worker --prefetch 1001
from 0 to 1000|worker --prefetch 99999999999
from 1 to 1000|worker --concurrency 99999999999
END
printf '{"function":"hello","args":["%01048500d"]}\n' 0 >"$tmp/large"
exits "too much: arguments" 2 "$STINT" queue-task --file "$tmp/large"
contains "the limit is named" "more than 1048432 bytes" "$errout"
exits "sync_output below its minimum" 0 "$STINT" queue-task hello \
    --sync-output 0.05 --id often
exits "away with it" 0 "$STINT" delete-task often

# What is not there.
exits "unknown id" 1 "$STINT" task-status nobody
contains "it is named" nobody "$errout"
exits "wait for an unknown id" 1 "$STINT" wait nobody --timeout 120
exits "stop an unknown id" 1 "$STINT" stop-task nobody
exits "wait that times out" 1 "$STINT" wait a1 --timeout 0.2
exits "list" 0 "$STINT" list --function hello --limit 2
equal "the limit holds" 2 "$(grep -c hello "$tmp/out")"
exits "--group-name is as good as --group" 0 "$STINT" list --group-name main
exits "and the other way round" 0 "$STINT" task-status a1 --group main
exits "list an unknown status" 2 "$STINT" list --status SLEEPING

# Stopping.
exits "stop a queued task" 0 "$STINT" stop-task a1
equal "it is STOPPED" STOPPED "$(field status a1)"
exits "it will not run again" 0 "$STINT" task-status a1
equal "no next run is promised" "" "$(grep next_run_time <<<"$out")"
exits "wait for a stopped task" 1 "$STINT" wait a1 --timeout 120
exits "stop it again" 1 "$STINT" stop-task a1

# Waiting.
exits "nothing to wait for" 1 "$STINT" wait -
contains "is said" "stdin has no ids" "$errout"
printf 'a1\n%0200d\n' 0 >"$tmp/in"
"$STINT" wait - <"$tmp/in" 2>"$tmp/errout"
equal "a line that is no id" "2 stint: stdin: line 2 is no id: longer than 128 \
bytes" "$? $(cat "$tmp/errout")"
exits "one that is there no more" 0 "$STINT" queue-task hello --id soon-gone
"$STINT" wait soon-gone a1 --json >"$tmp/waited" 2>"$tmp/errout" &
pid=$!
is_watched() { [[ $(redis-cli -s "${url#unix://}" HGET '{stint:main}:state' soon-gone) == *watch=* ]]; }
until_true 10 "it is waited for" is_watched
exits "it is deleted" 0 "$STINT" delete-task soon-gone
wait "$pid"
equal "that is no success" 1 $?
contains "how many" '{"completed":0,"other":2,"others":[' "$(cat "$tmp/waited")"
contains "which is gone" '{"id":"soon-gone","status":"GONE"}' \
    "$(cat "$tmp/waited")"
contains "also for people" "soon-gone GONE, a1 STOPPED" "$(cat "$tmp/errout")"

# The worker's configuration.
printf '{"tasks": {"x": {"exec": ["true"]}}, "colour": 1}' >"$tmp/c.json"
exits "unknown key of the configuration" 2 "$STINT" worker \
    --config "$tmp/c.json" --drain
contains "it is named" colour "$errout"
exits "no such number of runs" 2 "$STINT" worker --max-empty-runs -1
printf '{"tasks": {"x": {"exec": ["true"]}}}' >"$tmp/c.json"
exits "--max-empty-runs ends an idle worker" 0 "$STINT" worker \
    --config "$tmp/c.json" --heartbeat 0.1 --max-empty-runs 2
exits "no such configuration" 2 "$STINT" worker --config "$tmp/none" --drain

# Redis.
exits "stats" 0 "$STINT" stats --json
exits "workers" 0 "$STINT" workers
exits "no Redis there" 3 "$STINT" list --url "unix://$tmp/no.sock"
exits "nor there" 3 "$STINT" queue-task hello --url redis://127.0.0.1:1
exits "no such scheme" 2 "$STINT" list --url http://127.0.0.1
exits "embedded status" 0 "$STINT" embedded status
exits "embedded stop" 0 "$STINT" embedded stop
exits "stop it again" 0 "$STINT" embedded stop
exits "embedded start" 0 "$STINT" embedded start
equal "the tasks are there after a stop" STOPPED "$(field status a1)"
fsck_clean
STINT_URL=memory: exits "a task in memory would be lost" 2 \
    "$STINT" queue-task f
contains "and that is said" "one program" "$errout"
passed
