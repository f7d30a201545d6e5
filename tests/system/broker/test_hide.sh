#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Plants a marker in hidden arguments, results and errors, and searches every route,
# the stream of events, webhooks, alerts and filters for it.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
. "$here/workflow_lib.sh"
with_python_workflows
sed -i s/workflow_tasks/hide_tasks/ worker.json
marker=Zanzibar

mkdir hook
: >hook/received
echo 200 >hook/answer
python3 "$here/webhook_receiver.py" hook unsigned >hook.log 2>&1 </dev/null &
pids+=("$!")
until_true 10 "the receiver runs" test -s hook/port
to=http://127.0.0.1:$(<hook/port)
cat >broker.json <<END
{"webhooks": [{"name": "ends", "url": "$to/ends"},
  {"name": "alerts", "url": "$to/alerts", "alerts": {"troubles": true, "new_error": true, "every_s": 1}}]}
END
reader=reader-reader-reader-1 admin=admin-admin-admin-admin-1
(umask 077 && printf '%s\n' "$reader read" "$admin admin" >tokens)
s group main --events 1000
broker b --token-file tokens --config broker.json --hide password,error
get() { # TOKEN PATH...
    local token=$1
    shift
    curl -s -m 120 -H "Authorization: Bearer $token" "${@/#/$url}"
}
curl -sN -H "Authorization: Bearer $reader" "$url/api/v1/events/stream?group_name=main" >stream &
pids+=("$!")
until_true 10 "the stream has begun" test -s stream
has_begun() { # Webhooks pass over what happened before their first look.
    s queue-task log_in --args '["probe", "p"]' --id "probe$((++probes))"
    s stop-task "probe$probes"
    grep -q ' /ends ' hook/received
}
probes=0
until_true 30 "the webhook has begun" has_begun

s queue-task log_in --id position --args "[\"ann\", \"$marker\"]" --batch b
s queue-task log_in --id named --vars "{\"user\": \"ann\", \"password\": \"$marker\"}"
s queue-task unserved --id unserved --args "[\"$marker\"]"
s queue-task refuse --id failed --args "[\"$marker\"]"
s queue-task refuse --id retried --args "[\"$marker\"]" --retry-failed 1 --retry-delay 3600
s queue-task log_in --id child --depends-on retried
s queue-task refuse --id schedule --args "[\"$marker\"]" --period 3600 --repeats 0
s queue-task flow --id flow --args "[\"$marker\"]"
ids=(position named unserved failed retried child schedule flow)
"$STINT" worker --config worker.json >worker.log 2>&1 </dev/null &
pids+=("$!")
ends FAILED failed
ends FAILED flow
has_failed() { [ "$(listed times_failed "$1")" = 1 ]; }
until_true 60 "a run is retried" has_failed retried
until_true 60 "a schedule fails" has_failed schedule
for id in failed retried child flow; do
    contains "the command line explains $id with the marker" "$marker" "$("$STINT" why "$id")"
done

# ---- Routes --------------------------------------------------------------------

test_redis HSET '{stint:main}:session_heads' chat/1 '1800000000000 0 34 0' >/dev/null
test_redis HSET '{stint:main}:session_values' chat/1 "{\"result\":{\"password\":\"$marker\"}}" >/dev/null
paths=()
while read -r path; do
    case $path in
    */tasks/'{id}' | */wait)
        for id in "${ids[@]}"; do
            path="${path%%\?*}?output=1&runs=1"
            [[ $path != */wait* ]] || path+='&timeout=0'
            paths+=("${path/'{id}'/$id}")
        done
        ;;
    */session) paths+=("$path?limit=chat/1") ;;
    */result) paths+=("${path/'{id}'/position}" "${path/'{id}'/named}") ;;
    *'{id}'*) for id in "${ids[@]}"; do paths+=("${path/'{id}'/$id}"); done ;;
    *) paths+=("$path") ;;
    esac
done < <(sed -n 's/.*{"GET", "\([^"]*\)".*/\1/p' "$here/../../broker/server/routes.c" |
    sed '/stream\|follow\|readyz\|cron\|id-for/d; s/{group}/main/; s/{batch}/b/')
[ ${#paths[@]} -gt 80 ] || fail "the routes were not found"
for path in "${paths[@]}"; do
    echo "$path $(get "$admin" "$path" | tr '\n' ' ')"
done >answers
equal "all routes answer" "" "$(grep -F '"type":"urn:stint:' answers | grep -v openapi)"
equal "none has the marker" "" "$(grep -i "$marker" answers)"
contains "why keeps its own words" 'The error of its last run: (hidden).' \
    "$(get "$reader" /api/v1/tasks/retried/why)"
contains "an argument is hidden by its parameter's name" '"args":["ann","(hidden)"]' \
    "$(get "$reader" '/api/v1/tasks?id=position')"
contains "values with other names show" '"result":{"user":"ann","session":{"password":"(hidden)"}}' \
    "$(get "$reader" '/api/v1/tasks/named?output=1')"

results=$(curl -s -H "Authorization: Bearer $reader" -H 'Content-Type: application/json' \
    "$url/api/v1/tasks/results" -d '{"ids":["named","failed"]}')
contains "a reader gets a list of results, with the same marks" \
    '{"password":"(hidden)"}},"error":null},{"id":"failed","status":"FAILED","result":null,"error":"(hidden)"}' "$results"

# As if a function of Python had had this name before.
test_redis HSET '{stint:main}:parameters' shell user,password >/dev/null
echo '{"tasks": {"shell": {"exec": ["true"]}}}' >program.json
s queue-task shell --id program --args '["ann"]'
"$STINT" worker --config program.json >program.log 2>&1 </dev/null &
pids+=("$!")
ends COMPLETED program
contains "a program that takes over the name has no such names" '"args":["(hidden)"]' \
    "$(get "$reader" /api/v1/tasks/program)"

sed 's/user: str, password: str/user: str, realm: str, password: str/' "$here/hide_tasks.py" >moved_tasks.py
sed "s/hide_tasks/moved_tasks/; s|$PYTHONPATH|&:$tmp|" worker.json >moved.json
s queue-task log_in --id older --group moving --args "[\"ann\", \"$marker\"]"
s worker --config worker.json --group moving --drain 2>moving.log
s queue-task log_in --id newer --group moving --args "[\"ann\", \"shop\", \"$marker\"]"
s worker --config moved.json --group moving --drain 2>>moving.log
contains "a parameter that has moved stays hidden in an older task" '"args":["ann","(hidden)"]' \
    "$(get "$reader" '/api/v1/tasks/older?group_name=moving')"
contains "and is hidden in a newer one" '"args":["ann","(hidden)","(hidden)"]' \
    "$(get "$reader" '/api/v1/tasks/newer?group_name=moving')"

# ---- Filters -------------------------------------------------------------------

for path in "tasks?text=$marker" "tasks?error=$marker"; do
    contains "a reader cannot ask $path" '"status":403' "$(get "$reader" "/api/v1/$path")"
done
found=$(get "$admin" "/api/v1/tasks?text=$marker")
contains "an admin finds the task" '"id":"position"' "$found"
equal "but does not see the marker" 0 "$(grep -c "$marker" <<<"$found")"

# ---- What the broker sends -----------------------------------------------------

until_true 30 "the end is posted" grep -q ' /ends .*"id":"flow".*"error":"(hidden)"' hook/received
until_true 30 "the new error is posted" grep -q 'New error in refuse: (hidden)' hook/received
until_true 30 "the problem is posted" grep -q '"schedule_failing"' hook/received
until_true 30 "the stream has the end" grep -q '"id":"flow".*FAILED' stream
equal "none of these has the marker, nor has the log" "" "$(grep "$marker" hook/received stream b.log)"

# ---- A process knows which tasks to keep from Sentry ---------------------------

export STINT_KEY_FILE=$tmp/keys
s key add
s queue-task is_encrypted --id sealed --group keyed
keyless s queue-task is_encrypted --id plain --group keyed
s worker --config worker.json --group keyed --drain 2>keyed.log
equal "only an encrypted task says so" "True False" "$(of sealed 't["result"]') $(of plain 't["result"]')"
passed
