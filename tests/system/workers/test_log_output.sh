#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What tasks write reaches the worker's standard output: whole lines, unchanged,
# once, and not those of encrypted tasks.
. "$(dirname "$0")/../pool_lib.sh"

# once NAME LINE...
once() {
    local line
    for line in "${@:2}"; do
        equal "once: $line" 1 "$(grep -cxF -- "$line" "$1.out")"
    done
}
# lacks NAME WORD
lacks() {
    equal "$1 has no $2" 0 "$(cat "$1.out" "$1.log" | grep -cF -- "$2")"
}

serve one --python x --concurrency 4 --processes 1
queue a shared '["say", "a", "go"]' --timeout 900
queue b shared '["say", "b", "go"]' --timeout 900
until_true 10 "lines come while runs go on" grep -q "stderr b" one.out
touch go
queue c alone '["say", "c", "go"]'
queue d shared '["fail", "d"]'
ends COMPLETED a b c
ends FAILED d
queue e shared '["say", "e", "go"]'
ends COMPLETED e
leave
for word in a b c e; do
    once one "{\"raw\": \"$word\"}" "stderr $word" "last $word" \
        "frame $word in two pieces"
done
once one "traceback d"
equal "nothing else is there" 17 "$(wc -l <one.out)"
contains "a run has its frames" "frame b in two" "$("$STINT" task-status b --output)"
contains "and all else if it is alone" '{"raw": "e"}' \
    "$("$STINT" task-status e --output)"
grep -q 'event=report id=d .*error="error d"' one.log || fail "no error logged"

serve records --python x --log json
long=$(seq -s ' ' 1000)
queue j1 shared "[\"fail\", \"$long\"]"
queue j2 shared '["say", "j2\nstint: a warning\nand more", "go"]'
ends FAILED j1
ends COMPLETED j2
leave
once records "stderr j2" "frame j2"
equal "with --log json, Stint writes nothing there" 0 \
    "$(grep -c -e traceback -e '^stint: ' records.out)"
equal "a failed run is one record" "warn j1 traceback $long" "$(python3 -c 'import json, sys
for o in map(json.loads, sys.stdin):
    if o["event"] == "report":
        print(o["level"], o["id"], o["traceback"])' <records.log)"
contains "and so is a warning" '"event":"message","text":"a warning"' "$(<records.log)"

serve off --python x --log-output off
queue f alone '["say", "quiet", "go"]'
ends COMPLETED f
leave
lacks off quiet

exits "a word that there is not" 2 "$STINT" worker --python x --log-output yes
cat >worker.json <<END
{"tasks": {"echo": {"exec": ["printf", "{args.0}"]},
           "mute": {"exec": ["echo", "{args.0}"], "log_output": false},
           "flood": {"exec": ["seq", "-f", "%0100.0f", "200000"]},
           "many": {"module": "$NOOP_MODULE"}}}
END
queue g echo '["of a program"]'
queue h mute '["muted"]'
queue i many '["ok"]'
serve kinds --config worker.json --log-output on --drain
ended "$worker_pid" 20
once kinds "of a program" "seen i"
lacks kinds muted

queue closed echo '["xxxx"]'
queue after echo '["rrrr"]' --depends-on closed
exits "a closed standard output does no harm" 0 bash -c 'exec "$@" <&- >&-' - \
    "$STINT" worker --config worker.json --log-output on --drain
ends COMPLETED closed after

# A reader that stalls costs lines, but no task.
mkfifo stalled.out
exec 7<>stalled.out
serve stalled --config worker.json --log-output on 7<&-
queue flood flood '[]' --timeout 900
ends COMPLETED flood
until_true 10 "the log says so" logged stalled "event=output dropped="
exec 7<&-
leave

export STINT_KEY_FILE=$tmp/keys
exits "a key" 0 "$STINT" key add
for mode in on all; do
    serve $mode --python x --log-output $mode
    queue $mode-say shared '["say", "secret", "go"]'
    queue $mode-fail alone '["fail", "secret"]'
    ends COMPLETED $mode-say
    ends FAILED $mode-fail
    keyless queue $mode-open alone '["say", "open", "go"]'
    ends COMPLETED $mode-open
    leave
    once $mode "stderr open"
done
lacks on secret
once all "stderr secret" "last secret" "traceback secret"

# A logger with a buffer writes the lines of a run after that run has ended.
for mode in on all; do
    LAST_WORDS="late secret" serve late-$mode --python x --concurrency 1 --log-output $mode
    queue late-$mode alone '["say", "secret", "go"]'
    ends COMPLETED late-$mode
    leave
done
lacks late-on secret
once late-all "late secret"
passed
