#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Limits by key, with workers: never more at once than a limit says, also when a
# worker is killed; strictly in order with --running 1.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../calls.sh"

cat >"$tmp/worker.json" <<END
{"concurrency": 8, "limits": {"declared": {"running": 2}},
 "tasks": {"work": {"exec": ["sh", "-c",
    "echo + >>$tmp/log; sleep 0.05; echo - >>$tmp/log"]},
           "nap": {"exec": ["sleep", "{args.0}"]},
           "note": {"exec": ["sh", "-c", "echo \$0 >>$tmp/order", "{args.0}"]}}}
END
# The most that ran at once.
most() {
    awk '{n += $1 == "+" ? 1 : -1} n > most {most = n} END {print most}' "$tmp/log"
}
"$STINT" limit api --running 3 >"$tmp/out" || fail "stint limit"
contains "what is set" "api" "$(cat "$tmp/out")"
"$STINT" limit api --running -1 2>"$tmp/out" && fail "-1 was accepted"
contains "-1 is refused" "must be 0 or more, or none" "$(cat "$tmp/out")"
contains "an empty unique key" "the value is empty" \
    "$("$STINT" queue-task other --group other --unique= 2>&1)"
"$STINT" limit one --running 1 >/dev/null || fail "stint limit one"
seq 40 | sed 's/.*/{"function":"work","id":"w&","limits":["api"]}/' >"$tmp/tasks"
seq 20 | sed 's/.*/{"function":"note","id":"n&","args":[&],"limits":["one\/k"]}/' \
    >>"$tmp/tasks"
"$STINT" queue-task --file "$tmp/tasks" >"$tmp/ids" || fail "queueing"
worker w1
w1=$worker_pid
worker w2
w2=$worker_pid
mapfile -t ids <"$tmp/ids"
exits "all run" 0 "$STINT" wait "${ids[@]}" --timeout 120
equal "never over a limit" 3 "$(most)"
equal "strictly in order with --running 1" "$(seq 20)" "$(cat "$tmp/order")"

# A pause holds the tasks of one key, also one that had passed the limit before.
"$STINT" group main --pause >/dev/null
"$STINT" queue-task nap --args '[0]' --id passed --limit api/acme >/dev/null
exits "--pause" 0 "$STINT" limit api/acme --pause
contains "shows the pause" paused "$out"
"$STINT" queue-task nap --args '[0]' --id later --limit api/acme,one/acme >/dev/null
"$STINT" group main --resume >/dev/null
exits "another key goes on" 0 "$STINT" queue-task nap --args '[0]' --limit api/other --wait
for id in passed later; do
    contains "why names the pause" "waits for limit api/acme: it is paused" "$("$STINT" why "$id")"
done
contains "backlog names the function at a key" "api/acme nap" \
    "$("$STINT" backlog | awk '{print $3, $NF}')"
exits "fsck finds nothing in a pause" 0 "$STINT" fsck
"$STINT" limit api --pause >/dev/null
exits "--resume" 0 "$STINT" limit api/acme --resume
contains "the pause of the name holds its keys" paused "$out"
"$STINT" queue-task nap --args '[0]' --id alone --limit api/new >/dev/null
equal "also a task that finds idle workers" QUEUED "$(field status alone)"
"$STINT" limit api --resume >/dev/null
exits "all run after the pause" 0 "$STINT" wait passed later alone --timeout 120
contains "the settings have stayed" '"running":3' "$("$STINT" limit api --json)"
contains "a worker declares its limits" '"running":2' "$("$STINT" limit declared --json)"
exits "--pause goes alone" 2 "$STINT" limit api --pause --running 1
exits "--running 0" 0 "$STINT" limit free --running 0 --rate 5000/600 --weight 4 --hold 600
"$STINT" queue-task nap --args '[0]' --limit free --cost free=1800 --id costly >/dev/null
contains "a hold is shown" '"held":' "$("$STINT" limit free --json)"
"$STINT" limit free --hold 0 >/dev/null
contains "0 lets nothing run" "it is set to 0" "$("$STINT" why costly)"
contains "none is shown" '"running":"none"' "$("$STINT" limit free --running none --json)"
exits "and lifts it" 0 "$STINT" wait costly --timeout 120
contains "the cost is spent" "1800 4" "$("$STINT" limit free | tr -s ' ')"
exits "a wrong cost" 2 "$STINT" queue-task nap --limit free --cost free
"$STINT" limit free --delete >/dev/null

# A worker that lacks the function changes no order.
echo '{"tasks": {"other": {"exec": ["true"]}}}' >"$tmp/old.json"
worker old --config "$tmp/old.json"
is_there() { "$STINT" workers --json | grep -q '"functions":"other"'; }
until_true 30 "the worker without the function is there" is_there
seq 40 | awk '{printf "{\"function\":\"note\",\"args\":[%d],\"limits\":[\"one/k\"%s]}\n",
    $1, $1 % 2 ? "" : ",\"api\""}' >"$tmp/tasks"
: >"$tmp/order"
"$STINT" queue-task --file "$tmp/tasks" >"$tmp/ids" || fail "queueing"
mapfile -t ids <"$tmp/ids"
exits "all run beside it" 0 "$STINT" wait "${ids[@]}" --timeout 120
equal "in order, whatever else they name" "$(seq 40)" "$(cat "$tmp/order")"

# A worker that is killed frees its slot.
"$STINT" queue-task nap --args '[60]' --id held --limit one/dead \
    --max-crashes 1 >/dev/null
until_true 10 "it runs" has_status RUNNING held
"$STINT" queue-task nap --args '[0]' --id behind --limit one/dead >/dev/null
contains "why tells of the limit" \
    "waits for limit one/dead: the most tasks that it allows are running. Task held keeps a slot, and is running." \
    "$("$STINT" why behind)"
case $(field worker held) in
w1*) lose_worker "$w1" ;;
*) lose_worker "$w2" ;;
esac
start_reaper
exits "a worker that dies frees its slot" 0 "$STINT" wait behind --timeout 120
equal "nothing is set" "" "$("$STINT" limit one --delete --json |
    grep -v '"running":null')"
exits "a limit that is none" 2 "$STINT" limit 'a b' --running 1
exits "a rate that is none" 2 "$STINT" limit api --rate 5

# A limit that is set in one group lets nothing start in another.
exits "nothing is stray" 0 "$STINT" limits
equal "no warning" "" "$errout"
"$STINT" queue-task none --group far --limit api/k --id stray >/dev/null
"$STINT" queue-task none --group far --limit nowhere >/dev/null
contains "why" "Its limit api/k has no settings in group far" "$("$STINT" why stray)"
stray="limit api is set in group main, but not in group far"
for group in main far; do
    exits "limits of $group" 0 "$STINT" limits --group $group
    equal "limits warns" "stint: $stray, whose tasks name it: they wait until it is set there" "$errout"
done
contains "doctor warns" "$stray" "$("$STINT" doctor)"
contains "also of a limit that no group has" "limit nowhere is not in group far" "$("$STINT" doctor)"
"$STINT" limit api --group far --running 1 >/dev/null
exits "it is set there" 0 "$STINT" limits
equal "the warning goes" "" "$errout"
"$STINT" queue-task none --group far --limit api/k --id next >/dev/null
contains "why names the task that gets the slot" \
    "Task stray is ahead, and waits for a worker." "$("$STINT" why next)"

# A key has the settings of its name that it does not override.
"$STINT" limit sms --group heirs --running 1 --rate 5/1 --waiting 9 >/dev/null 2>&1
"$STINT" limit sms/big --group heirs --rate 100/60 --waiting 0 >/dev/null 2>&1
exits "the limits of a key" 0 "$STINT" limits --group heirs
contains "are those in force" "sms/big 1 100/60 - 0 " "$(tr -s ' ' <<<"$out")"
exits "a key without settings" 0 "$STINT" limit sms/small --group heirs
contains "has all of its name" "sms/small 1 5/1 - 9 " "$(tr -s ' ' <<<"$out")"
contains "JSON has only its own" '"running":null' "$("$STINT" limit sms/big --group heirs --json)"

exits "a unique task" 0 "$STINT" queue-task none --unique=k --id keyed
exits "one without a key" 0 "$STINT" queue-task none --unique --id bare
equal "a blank before the key" keyed "$("$STINT" queue-task none --unique k)"
equal "before the function" keyed "$("$STINT" queue-task --unique k none)"
equal "a lone word is the function" bare "$("$STINT" queue-task --unique none)"
exits "a word too many" 2 "$STINT" queue-task none --unique=k more

# takes_calls N OPTION: of 100 tasks; & is the number of each
takes_calls() {
    seq 100 | sed "s|.*|{\"function\":\"none\",$2}|" >"$tmp/tasks"
    calls_begin
    exits "queue" 0 "$STINT" queue-task --file "$tmp/tasks"
    calls_end
    equal "calls for $2" "$1" "$(calls queue_task)"
}
takes_calls 3 '"limits":["many/&"]'
takes_calls 3 '"batch":"b&"'
takes_calls 1 '"batch":"same"'

exits "a limit in another group" 0 "$STINT" limit x --group purged --running 5
seq 600 | sed 's/.*/{"function":"none","group_name":"purged","limits":["x"]}/' >"$tmp/tasks"
exits "more than a page waits for it" 0 "$STINT" queue-task --file "$tmp/tasks"
exits "a purge" 0 "$STINT" group purged --purge --yes
contains "none gets a slot and escapes" "600 tasks deleted" "$out $errout"
fsck_clean
passed
