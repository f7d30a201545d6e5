#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint_counts counts the tasks that Redis has now, as stint stats --kept does.
. "$(dirname "$0")/../lib.sh"

# kept [CURSOR]: the reply from its member `kept` on
kept() {
    test_redis FCALL_RO stint_counts 1 '{stint:main}' "$@" | grep -o '"kept".*\|^INVALID'
}
drain() {
    echo "{\"tasks\": {\"noop\": {\"module\": \"$NOOP_MODULE\"}, \"mail\": {\"exec\": [\"$1\"]}}}" >"$tmp/worker.json"
    "$STINT" worker --config "$tmp/worker.json" --drain 2>>"$tmp/worker.log"
}

seq 4 | sed 's/.*/{"function":"mail"}/' | "$STINT" queue-task --file - >/dev/null
drain false
contains "failed tasks are counted" '"completed":0,"failed":4,' "$(kept)"
exits "they are requeued" 0 "$STINT" requeue --matching --status FAILED --yes
drain true
equal "and count no more when they have completed" \
    '"kept":{"queued":0,"assigned":0,"running":0,"completed":4,"failed":0,"timeout":0,"stopped":0,"expired":0,"complete":true},"cursor":null}' \
    "$(kept)"

seq 500 | sed 's/.*/{"function":"noop"}/' | "$STINT" queue-task --file - >/dev/null
drain true
"$STINT" queue-task other >/dev/null
contains "one call does not read many tasks" '"complete":false' "$(kept)"
contains "the next one goes on" '"queued":1,"assigned":0,"running":0,"completed":504,"failed":0,' \
    "$(kept "$(kept | json_field cursor)")"
equal "a wrong cursor is refused" INVALID "$(kept '1,2 nonsense')"
passed
