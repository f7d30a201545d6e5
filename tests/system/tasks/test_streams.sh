#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# C functions emit values, and the command line and the broker follow them.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || fail "no directory"
cat >worker.json <<END
{"concurrency": 4, "tasks": {"emit_thread": {"module": "$NOOP_MODULE"},
  "emit_process": {"module": "$NOOP_MODULE", "isolation": "process"}}}
END
emit() { # ID MS VALUE N [FUNCTION]
    "$STINT" queue-task "${5:-emit_thread}" --id "$1" --args "[$2, $4, $3]" --timeout 600 >/dev/null
}
reader='reader-reader-reader-1'
(umask 077 && echo "$reader read" >tokens)
emit first 0 1 0
worker w

for how in thread process; do
    emit "$how" 0 '"a"' 20000 "emit_$how"
    equal "all values of a $how come before its end" '20000 "a"' \
        "$("$STINT" follow "$how" | uniq -c | sed 's/^ *//')"
    emit "large-$how" 0 "\"$(printf %070000d 0)\"" 1 "emit_$how"
    exits "following a task that fails" 1 "$STINT" follow "large-$how"
    contains "a large value fails the run" "larger than 65536" "$("$STINT" why "large-$how")"
done

# ---- Server-sent events ----------------------------------------------------------

broker b --token-file tokens --hide password
follow() { # ID[?QUERY] [options of curl]
    local id=${1%%\?*} query=${1#"${1%%\?*}"}
    shift
    curl -sN -m 120 -H "Authorization: Bearer $reader" "$@" "$url/api/v1/tasks/$id/follow$query"
}
status() { follow "$@" -o /dev/null -w '%{http_code}'; }
end=$'id: end\nevent: end\ndata: {"status":"COMPLETED"}'

emit login 0 '{"user": "ann", "password": "Zanzibar"}' 3
equal "Last-Event-ID counts before the query, and a value is hidden like a result" \
    $'id: 3\ndata: {"id":3,"value":{"user":"ann","password":"(hidden)"}}\n'"$end" \
    "$("$STINT" wait login && follow 'login?after=1' -H 'Last-Event-ID: 2' | grep '^[a-z]')"
equal "the query says where to go on" 2 "$(follow 'login?after=1' | grep -c value)"
equal "a task without values only ends" "$end" "$(follow first | grep '^[a-z]')"
equal "wrong requests, and one after the end" "404 400 400 204" \
    "$(status none) $(status 'login?after=-1') $(status login -H 'Last-Event-ID: x') $(
        status login -H 'Last-Event-ID: end')"
emit much 0 "\"$(printf %060000d 0)\"" 100
"$STINT" wait much
equal "a slow client gets all" 100 "$(follow much | { sleep 0.3 && grep -c value; })"

"$STINT" queue-task emit_thread --id live --args '[600000, 1, 7]' --timeout 600 --disabled >/dev/null
follow live >events &
follower=$!
until_true 30 "the answer begins before the task" test -s events
"$STINT" enable-task live >/dev/null
until_true 30 "a value comes during the run" grep -q '"value":7' events
follow live -m 0.3 >/dev/null
equal "a client may leave" 28 $?
"$STINT" stop-task live >/dev/null
wait "$follower"
contains "the end has the status" '{"status":"STOPPED"}' "$(<events)"

"$STINT" queue-task emit_thread --id barred --args '[0, 1, 7]' --disabled >/dev/null
follow barred >events2 &
follower=$!
until_true 30 "another client follows" test -s events2
old=$reader reader='reader-reader-reader-2'
echo "$reader read" >tokens
kill -HUP "$broker_pid"
is_new() { [ "$(status first)" = 200 ]; }
until_true 30 "the token is replaced" is_new
sleep 1 # The broker checks a follower once a second.
"$STINT" enable-task barred >/dev/null
wait "$follower"
equal "$old gets no more" "" "$(grep data events2)"

broker all --hide result
equal "--hide result hides the values" 3 "$(follow login | grep -c '"value":"(hidden)"')"
fsck_clean
passed
