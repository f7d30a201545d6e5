#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Each program of bench/brevity does all that its page says, and the page's
# counts are right.
. "$(dirname "$0")/../lib.sh"
. "$here/redis_lib.sh"
. "$here/archives_lib.sh"

archives_install "pytest celery==5.7.0 rq==3.1.0 fakeredis" \
    "bullmq@6.7.6 ioredis@6.1.0 wasmoon-lua5.1"
cp -r "$root/bench/brevity" "$tmp/brevity"
port=$(free_port)
url=redis://127.0.0.1:$port
# RQ blocks for a result for longer than the newest redis-py waits for a reply.
export RQ_REDIS_URL="$url?socket_timeout=300"
export STINT_URL=$url REDIS_URL=$url CELERY_BROKER_URL=$url \
    CELERY_RESULT_BACKEND=$url

enter() {
    cd "$tmp/brevity/$1" || fail "no program $1"
    echo "# $1"
}

# Redis is not running yet.
for name in stint-python celery rq stint-node bullmq; do
    enter $name
    mapfile -t files < <(find . -name '*.py' -o -name '*.mjs')
    lines=$(cat "${files[@]}" | grep -cvE '^\s*(#|//|$)')
    contains "its counts" "| $lines | ${#files[@]} |" \
        "$(grep -F "| \`$name/\`" ../README.md)"
    echo '[1, 2, 3]' >sales.json
    if [ -e tasks.py ]; then
        exits "its test" 0 pytest
    else
        exits "its test" 0 node --test
    fi
done

# retries COMMAND...: the first run reads nonsense from a pipe, and only a
# second one finds the file
retries() {
    mv sales.json good.json
    mkfifo sales.json
    { mv good.json sales.json && echo nonsense; } >sales.json &
    local writer=$!
    pids+=("$writer")
    exits "the call" 0 "$@"
    equal "the result of the retry" 6 "$out"
    ended "$writer" 10
}
leave() {
    stop_started
    R FLUSHALL >/dev/null
}
redis_up --port "$port" --bind 127.0.0.1
redis_wait

enter stint-python
start worker "$STINT" worker --python tasks
retries python3 main.py
equal "the schedule" '0 3 * * *' "$(field cronline nightly)"
leave

enter stint-node
start worker "$STINT" worker --node ./tasks.mjs
retries node main.mjs
equal "the schedule" '0 3 * * *' "$(field cronline nightly)"
leave

enter celery
start worker celery -A tasks worker --beat --loglevel debug
retries python3 main.py
until_true 30 "the schedule" grep -qF 'crontab: 0 3 * * *' "$tmp/worker.log"
leave

enter rq
start worker rq worker --with-scheduler
start cron rq cron tasks
retries python3 main.py
until_true 30 "the schedule" grep -qF '0 3 * * *' "$tmp/cron.log"
leave

enter bullmq
start worker node worker.mjs
retries node main.mjs
equal "the schedule" '0 3 * * *' "$(R HGET bull:total:repeat:nightly pattern)"
leave
passed
