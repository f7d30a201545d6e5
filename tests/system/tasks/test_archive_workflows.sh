#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint archive with workflows and schedules: round trips, large values, the children
# of a deleted workflow, rounds, --find, --from-archive, and the recipes of the guide.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
doc_start guides/archive.md
doc_clients
cd "$tmp" || exit 1

cat >tasks.py <<'END'
from stint import Blob, current_run, task

@task
def echo(*args, **named):
    print("output\n" * 400)
    return [args, named]

@task
def flow(n):
    run = current_run()
    for i in range(3):
        run.step(f"s{i}", lambda: i)
    return run.call("child", echo, n)

@task
def size(document: Blob[str]):
    return len(document.get())

class Client:
    def __init__(self):
        self.user = "login"

@task
def large():
    run = current_run()
    run.call("size", size, run.blob("blob", lambda: "small"))
    run.step("rows", lambda: {"pin": 4711, "rows": "r" * 300_000})
    run.blob("client", Client)
    return {"pin": 4711, "text": "t" * 300_000}

@task
def broken():
    raise ValueError("no disk")
END
S() { "$STINT" "$@" >/dev/null 2>>commands.log || fail "stint $*"; }
# ask EXPRESSION WORDS...: prints what Python makes of the lines `l` that stint archive WORDS finds.
ask() {
    "$STINT" archive "${@:2}" | python3 -c 'import glob, json, sys
from compression import zstd
l = [json.loads(line) for line in sys.stdin]
def value(holder):
    name, = glob.glob(f"{sys.argv[2]}/*/{holder["result_file"]}")
    return json.load(zstd.open(name))
print(*eval("(%s,)" % sys.argv[1]))' "$1" "$2"
}
n_files() { find "$1" -name "$2" | wc -l; }
start_worker() {
    "$STINT" worker --python tasks --concurrency 2 >/dev/null 2>>worker.log &
    worker_pid=$!
    pids+=("$worker_pid")
}

S embedded start
exits "a task is missing" 1 "$STINT" task-status old
[[ $errout != *archive* ]] || fail "a group without an archive names one"
S group main --archive on
for command in task-status why graph task-result wait follow signal requeue-task stop-task; do
    exits "$command misses a task" 1 "$STINT" "$command" old
    contains "and says where to look" "stint archive FOLDER --find old" "$errout"
done

# ---- Round trips
start_worker
for i in {1..60}; do echo "{\"function\": \"flow\", \"id\": \"f$i\", \"args\": [$i], \"tags\": [\"flows\"]}"; done >flows.json
S queue-task --file flows.json
S wait f{1..60}
kill "$worker_pid"
wait "$worker_pid"
forget "$worker_pid"
n_calls() { test_redis INFO commandstats | awk -F '[=,]' '/^cmdstat_(fcall|evalsha)/ { n += $2 } END { print n }'; }
before=$(n_calls)
exits "60 workflows and their children" 0 "$STINT" archive a --once --json
contains "are written" '"tasks":120,' "$out"
calls=$(($(n_calls) - before))
((calls > 0 && calls < 40)) || fail "they have cost $calls round trips"
equal "a line has the steps and the runs of the status" \
    "$("$STINT" task-status f7 --json --runs --output | python3 -c 'import json, sys
t = json.load(sys.stdin)
print(t["steps"], t["runs"])')" "$(ask 'l[0]["steps"], l[0]["runs"]' a --find f7)"

# ---- Searching, and queueing again
hours=(a/hour=*)
for file in "${hours[0]}"/*.jsonl.zst; do cp "$file" "${file%.jsonl.zst}-twice.jsonl.zst"; done
equal "each line comes once" "60 1" "$(ask 'len([t for t in l if t["function"] == "flow"])' a --tag flows) $(ask 'len(l)' a --find main/f1)"
exits "a part of an id finds nothing" 1 "$STINT" archive a --find f
exits "nor does another group" 1 "$STINT" archive a --find other/f1
exits "a search writes nothing" 2 "$STINT" archive a --find f1 --once
head -c 40 "$file" >"${hours[0]}/0-cut.jsonl.zst"
exits "a damaged file" 1 "$STINT" archive a --find f1
contains "is named" "0-cut.jsonl.zst: the file is cut off" "$errout"
contains "and the others are read" '"id":"f1"' "$out"

start_worker
S limit api --running 5
S queue-task echo --id whole --args '[1.5, "é"]' --vars '{"pin": 7}' --limit api/acme --tag t --context '{"who": 1}' \
    --retry-failed 3 --wait
S archive b --once
"$STINT" archive b --find whole >whole.json
cat whole.json whole.json >twice.json
exits "a line is queued again, once" 0 "$STINT" queue-task --from-archive twice.json
new=$out
S wait "$new"
S archive b --once
equal "with what it had" "[1.5, 'é'] {'pin': 7} ['api/acme'] ['t'] {'who': 1} 0" \
    "$(ask '*(l[0][name] for name in ["args", "vars", "limits", "tags", "context", "retry_failed"])' b --find "$new")"
# refuses WHAT PART FILE: the file's last line keeps its first one from being queued.
refuses() {
    cat whole.json "$3" >both.json
    exits "$1 is refused" 2 "$STINT" queue-task --from-archive both.json
    contains "with a reason" "both.json:2: $2" "$errout"
    equal "and nothing is queued" "" "$out"
}
sed 's/"end_time":"2/"end_time":"3/; s/1\.5/2.5/' whole.json | cat whole.json - whole.json >ends.json
exits "a task with several ends" 0 "$STINT" queue-task --from-archive ends.json --dry-run
equal "is queued once, as it was last" "1 1" "$(wc -l <<<"$out") $(grep -c '2\.5' <<<"$out")"
rm "${hours[0]}/0-cut.jsonl.zst"
cat a/*/*.jsonl.zst >all.jsonl.zst
exits "a file of the archive has children" 0 "$STINT" queue-task --from-archive all.jsonl.zst --dry-run
equal "and only their workflows are queued" "60 60" "$(wc -l <<<"$out") $(grep -c '"function":"flow"' <<<"$out")"
refuses "a child without its workflow" "is the child of a workflow" \
    <("$STINT" archive a --tag flows | grep '"workflow_id":"f1"')
for options in --no-values "--hide pin"; do
    S queue-task echo --id "lacks${#options}" --vars '{"pin": 7}' --wait
    # shellcheck disable=SC2086
    S archive b --once $options
    refuses "a line of $options" "lacks values" <("$STINT" archive b --find "lacks${#options}")
done
refuses "a blob's handle" "has the handle of a blob" <(sed 's/"args":\[/&{"$stint":["blob","main\/a","b","c",1]},/' whole.json)
refuses "other JSON" "is no line of an archive" flows.json

# ---- Large values
S queue-task large --id l1 --wait
S archive b --once
equal "a line that lacks a value names the option" "[True, True, True, True] 0" \
    "$(ask '["--large-values" in t["omitted"] for t in l + l[0]["steps"] if "result_bytes" in t]' b --find l1) $(n_files b 'value-*')"
S queue-task large --id l2 --tag customer:acme --wait
S queue-task large --id l3 --wait
S archive archive --once --large-values
equal "with it, they are in files" "4711 300000 small 300000 True False" \
    "$(ask 'value(l[0])["pin"], len(value(l[0])["text"]), value(l[0]["steps"][0]), len(value(l[0]["steps"][2])["rows"]),
*(word in str(value(l[0]["steps"][3])) for word in ["Client", "login"])' archive --find l2)"
S queue-task large --id l4 --wait
S archive c --once --large-values --hide pin
equal "--hide holds for them" "(hidden) (hidden) 300000" \
    "$(ask 'value(l[0])["pin"], value(l[0]["steps"][2])["pin"], len(value(l[0])["text"])' c --find l4)"
for options in --no-values "--hide result"; do
    S queue-task large --wait
    # shellcheck disable=SC2086
    S archive d --once --large-values $options
    equal "$options writes none" 0 "$(n_files d 'value-*')"
done

# ---- The children of a deleted workflow
has_no_child() { ! "$STINT" task-status "$child" >/dev/null 2>&1; }
for how in "doomed" "--matching --function flow --tag doomed --yes"; do
    S queue-task flow --id doomed --tag doomed --args '[1]' --wait
    child=$("$STINT" task-status doomed --json | python3 -c 'import json, sys; print(json.load(sys.stdin)["steps"][-1]["children"][0])')
    # shellcheck disable=SC2086
    S delete-task $how
    S archive d --once
    equal "delete-task $how leaves the child until it is written" "doomed" "$(ask 'l[0]["workflow_id"]' d --find "$child")"
    until_true 30 "and no longer" has_no_child
done

# ---- Rounds
S queue-task echo --id backup --args '[1]' --repeats 3 --period 0.01 --tag nightly --wait
S queue-task broken --id failing --repeats 0 --period 3600 --on-failure next --retry-failed 1 --retry-delay 0
has_failed_twice() { [[ $("$STINT" task-status failing --json) == *'"times_failed":2'* ]]; }
until_true 30 "a round fails with its retry" has_failed_twice
contains "rounds count as unwritten" '"unarchived":5' "$("$STINT" group main --json)"
S archive e --once
equal "each round has a line, and so has the schedule that has ended" \
    "[False, True, True, True] {'echo COMPLETED [[1], {}]'} True" \
    "$(ask 'sorted(t["round"] for t in l), {"%(function)s %(status)s %(result)s" % t for t in l},
all(t["start_time"] <= t["last_run_time"] <= t["end_time"] for t in l)' e --tag nightly)"
equal "a failed round has its message" "1 FAILED ValueError: no disk" "$(ask 'len(l), l[0]["status"], l[0]["error"]' e --find failing)"
refuses "a round" "lacks values" <("$STINT" archive e --find failing)
fsck_clean

# ---- The recipes of the guide
awk '/^<!-- file: / { file = $3; next } /^```/ { is_in = !is_in; if (!is_in) file = ""; next }
     is_in && file != "" && file != "tasks.py" { print >file }' "$doc"
in_parquet() {
    python3 -c 'import duckdb, parquet_tasks
parquet_tasks.make_parquet()
print(*(id for id, in duckdb.sql("SELECT id FROM \"parquet/*.parquet\" WHERE workflow_id IS NULL ORDER BY id").fetchall()))'
}
equal "Parquet has an hour" "l2 l3" "$(in_parquet)"
mkdir away
mv archive/*/*.jsonl.zst away
S queue-task large --id l5 --tag customer:acme --wait
S archive archive --once --large-values
equal "and keeps the rows of files that were moved away" "l2 l3 l5" "$(in_parquet)"
equal "three tasks have their values" 12 "$(n_files archive 'value-*')"
python3 forget.py customer:acme || fail "forget.py"
equal "a customer's values and rows go, and only those" "4 l3" "$(n_files archive 'value-*') $(in_parquet)"
exits "and so do the lines" 1 "$STINT" archive archive --find l5
contains "from files that stay whole" "no such line" "$errout"
S queue-task echo --id l6 --tag customer:acme --wait
S archive archive --once
equal "Parquet gets another task of the customer" "l3 l6" "$(in_parquet)"
mv archive/*/*.jsonl.zst away
python3 forget.py customer:acme || fail "forget.py without files"
equal "which goes although all files were moved away" l3 "$(in_parquet)"
"$STINT" worker --python parquet_tasks --processes 1 >parquet.log 2>&1 </dev/null &
pids+=("$!")
has_schedule() { [[ $("$STINT" schedules) == *make_parquet* ]]; }
until_true 30 "a worker makes the conversion a schedule" has_schedule
passed
