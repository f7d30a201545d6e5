#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Limits by customer in a group with parts, in every interface: where a task lives,
# what is refused, how settings reach the parts, and that people see one group.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
. "$here/doc_lib.sh"
doc_start guides/outgrowing.md
doc_clients
cp "$here"/limits/parted_tasks.* .

# copies NAME: the different settings that the parts have for a limit
copies() {
    local part
    for part in "" "~"{1..4}; do
        test_redis HGET "{stint:main$part}:limits" "$1"
    done | sort -u
}
are_copied() { # NAME SETTINGS
    [ "$(copies "$1")" = "$2" ]
}
refused() { # WHAT TEXT OPTION...
    exits "$1" 2 stint queue-task note "${@:3}"
    contains "$1" "$2" "$errout"
}

# ---- Settings --------------------------------------------------------------------

exits "a limit" 0 stint limit api --running 1
exits "with settings for a key" 0 stint limit api/acme --running 2
exits "these keep the parts as they are" 1 stint group main --parts 5
contains "with advice" "delete the settings of the keys" "$errout"
exits "without them" 0 stint limit api/acme --delete
exits "the group gets parts" 0 stint group main --parts 5
equal "all have the limit" "running=1" "$(copies api)"
exits "a change" 0 stint limit api --rate 100/1 --hold 3600
equal "reaches all" "running=1 rate=100 per=1000" "$(copies api)"
equal "and so does the hold" 1 "$(test_redis ZCARD '{stint:main~3}:holds')"
exits "a key" 0 stint limit api/acme --running 2
equal "is set in one part" "running=2" "$(copies api/acme | xargs)"
exits "then the parts stay" 1 stint group main --parts 6
equal "and are open" 5 "$(test_redis GET '{stint:main}:parts')"
STINT_URL=$(stint embedded url)
export STINT_URL

# ---- Queueing --------------------------------------------------------------------

refused "a limit without a key" "write api/KEY, or queue the task in a group of one part" \
    --limit api
refused "two customers" "of one customer" --limit api/a --limit db/b
refused "an own id" "which gives order-1-2ru3" --limit api/acme --id order-1
refused "a unique key of nobody" "write acme@ before it" --limit api/acme --unique k
exits "the id that it names" 0 stint queue-task note --limit api/acme --limit api/acme@2 \
    --id order-1-2ru3 --args '["acme 0"]'
exits "a schedule with another id" 2 stint queue-task note --limit api/acme --id order-1 \
    --replace --cronline '0 0 1 1 *'
contains "is refused in the same way" "order-1-2ru3" "$errout"
daily=(queue-task note --limit api/acme --cronline '0 0 1 1 *' --replace --id)
id=$(stint "${daily[@]}" daily 2>&1 | grep -o 'daily-[0-9p-w]*$')
exits "a schedule in its part" 0 stint "${daily[@]}" "$id"

broker b
later=(queue-task note --limit api/acme --start-time +1d --unique --args)
id=$(stint "${later[@]}" '[1]')
for n in {2..6}; do
    exits "an edit of a unique task" 0 curl -fsS -X PATCH "$url/api/v1/tasks/$id" \
        -H 'Content-Type: application/json' -d "{\"args\": [$n]}"
    equal "moves its key" "$id" "$(stint "${later[@]}" "[$n]" 2>/dev/null)"
done

for customer in {1..10}; do
    stint queue-task note --limit "api/$customer" --args "[\"$customer 1\"]" >>ids ||
        fail "the command line"
    curl -fsS -H 'Content-Type: application/json' "$url/api/v1/tasks" -d \
        "{\"function\": \"note\", \"limits\": [\"api/$customer\"], \"args\": [\"$customer 2\"]}" |
        json_field id >>ids || fail "HTTP"
done

# ---- One group -------------------------------------------------------------------

waiting() {
    [ "$(stint limit api --json | json_field tasks_waiting)" = "$1" ]
}
until_true 30 "the limit counts the tasks of all parts" waiting 23
equal "it is listed once" 1 "$(stint limits --json | grep -c '"limit": *"api"')"
equal "also for the dashboard" "api api/acme" "$(curl -fsS "$url/api/v1/groups/main/limits" |
    grep -oP '"limit": *"\K[^"]*' | sort | xargs)"
exits "a limit that nobody has set" 0 stint queue-task note --limit typo/3
contains "is named by doctor" typo "$(stint doctor)"
case "$(stint why "$out") $(stint backlog) $(stint limits) $(stint doctor)" in
*main~*) fail "people see the name of a part" ;;
esac

test_redis HSET '{stint:main~2}:limits' api running=9 >/dev/null
test_redis HSET '{stint:main~2}:settings' version 1 >/dev/null
until_true 60 "the reaper repairs a copy that a failover has set back" \
    are_copied api "running=1 rate=100 per=1000"

cat >worker.json <<END
{"concurrency": 4, "tasks": {"note": {"exec": ["sh", "-c", "echo \$0 >>notes", "{args.0}"]}}}
END
worker notes --python parted_tasks
exits "the end of the hold" 0 stint limit api --hold 0
timeout 100 stint wait - <ids || fail "the tasks do not run"
equal "each customer's tasks ran in order" "$(grep -v acme notes | sort -n -k 1,1 -k 2,2)" \
    "$(grep -v acme notes | sort -s -n -k 1,1)"

# ---- Python and Node.js ----------------------------------------------------------

declares() { # FUNCTION
    local part
    for part in "" "~"{1..4}; do
        [ "$(test_redis HEXISTS "{stint:main$part}:functions" "$1")" = 1 ] || return
    done
}
until_true 60 "the worker declares its functions" declares ask
equal "and its limits, which no task has claimed yet" "running=1 away=1" "$(copies tenant)"
exits "a schedule that inherits a limit" 2 stint queue-task ask --id nightly --replace \
    --cronline '0 0 1 1 *'
contains "is refused at once" "which gives nightly-" "$errout"
exits "a made id follows an inherited limit" 0 stint queue-task ask --args '[1]'
exits "and its task runs" 0 stint wait "$out"
# add JSON: calls stint_add, and follows the error KEY
add() {
    local reply
    reply=$(test_redis FCALL stint_add 1 '{stint:main~1}' "$1")
    [[ $reply != KEY* ]] || reply=$(test_redis FCALL stint_add 1 "$(cut -d ' ' -f 2 <<<"$reply")" "$1")
    echo "$reply"
}
for options in '"function": "ask"' '"function": "echo", "limits": ["tenant/Müller"]' \
    '"function": "echo", "limits": ["tenant/acme"], "unique": true'; do
    exits "stint_add with $options" 0 stint wait "$(add "{$options, \"args\": [1]}")"
done
contains "stint_add refuses an own id" "INVALID id: must lie in the part of its limits" \
    "$(add '{"function": "echo", "limits": ["tenant/acme"], "id": "order-2"}')"
exits "Python" 0 python3 parted_tasks.py
equal "has the same ids" order-1-2ru3 "$out"
equal "and pauses all parts" paused=1 "$(copies py)"
if have node; then
    stint worker --node parted_tasks.mjs >node.log 2>&1 &
    pids+=("$!")
    until_true 60 "the worker declares its functions" declares jsAsk
    exits "Node.js" 0 node parted_tasks.mjs client
    equal "has the same ids" order-1-2ru3 "$out"
    equal "and pauses all parts" paused=1 "$(copies js)"
fi

exits "a group of two parts" 0 stint group two --parts 2
long=$(printf 'x%.0s' {1..120})
for n in {1..50}; do
    stint limit "$long$n" --group two --running 1000000 --rate 1000000000/2678400 \
        --burst 1000000000 --waiting 1000000000 --weight 1000 --hold 60 >/dev/null || fail "limit $n"
done
exits "takes 50 names of any size, and no more" 1 stint limit more --group two --running 1
contains "and says so" "at most 50 names" "$errout"
equal "its second part has them all" 50 "$(test_redis HLEN '{stint:two~1}:limits')"
fsck_clean
passed
