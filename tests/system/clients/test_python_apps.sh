#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# docs/examples/django and fastapi, with the package from its wheel, survive a
# restart of their database, a bad deployment, a timeout and a SIGTERM. Every log
# line is on the worker's output, and no task fails that does not deserve it.
# The package's tests that need pydantic and Sentry run here, too.
. "$(dirname "$0")/../lib.sh"
. "$here/redis_lib.sh"
. "$here/archives_lib.sh"
. "$here/postgres_lib.sh"
examples=$root/docs/examples
export no_proxy=127.0.0.1${no_proxy:+,$no_proxy}
export PYTHONUNBUFFERED=1 # uvicorn ends by a signal, and flushes nothing
unset DJANGO_SETTINGS_MODULE PYTHONDONTWRITEBYTECODE

# Without compiling: Python does that for the modules that are imported.
pip_install() {
    "$PYTHON" -m pip --python "$tmp/venv/bin/python" install --no-compile "$@"
}
built_find 'stint_queue-*-manylinux*.whl'
{
    python3 -m venv --without-pip "$tmp/venv" &&
        pip_install "${built}[types]" psycopg-pool numpy sqlmodel httpx requests cryptography \
            -r "$examples/django/requirements.txt"
} >"$tmp/install.log" 2>&1 || fail "installing the wheel"
rm "$tmp/install.log"
export VIRTUAL_ENV=$tmp/venv PATH=$tmp/venv/bin:$PATH
redis_up
redis_wait
postgres_up

cd "$root/client/python/tests" || fail "no tests"
exits "typed values and Sentry" 0 python -B -m unittest \
    test_values test_rows test_sentry
cd "$tmp" || fail "no directory"
for file in billing.py inside.py; do
    sed -n "/^<!-- file: $file/,/^\`\`\`\$/p" "$root/docs/packages/python.md" |
        sed '1,2d;$d' >$file
done
exits "the application of the manual" 0 python inside.py
contains "its hook prints" "billing.charge took" "$out"
R FLUSHALL >/dev/null

# ---- What both applications go through -----------------------------------------

# worker_up OPTIONS...: its stdout goes to out.log
worker_up() {
    "$tmp/venv/bin/stint" worker --shutdown 0.5 --grace 60 "$@" \
        >>"$tmp/out.log" 2>>"$tmp/worker.log" </dev/null &
    worker_pid=$!
    pids+=("$worker_pid")
}
terminate() {
    kill -TERM "$1"
    ended "$1" 30
}
# logged TEXT [FILE]: how many lines have it
logged() {
    grep -cF -- "$1" "$tmp/${2:-out}.log"
}
has_logged() {
    [ "$(logged "$@")" -gt 0 ]
}
# some N PREFIX [JSON behind]: queues tasks of $function with $args
some() {
    queue "$1" "$2" "$function" ",\"args\":$args${3:-}"
}
# all_complete N PREFIX
all_complete() {
    # shellcheck disable=SC2046
    exits "$1 tasks $2 complete" 0 "$STINT" wait $(seq -f "$2%g" "$1")
}
sleepers() {
    sql "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"
}
is_locked() {
    [ "$(sleepers)" -gt 0 ]
}
# Makes tasks wait in the middle of a query.
lock() {
    sql "begin; lock $table; select pg_sleep(600)" >/dev/null 2>&1 &
    until_true 30 "the table is locked" is_locked
}
unlock() {
    sql "select pg_terminate_backend(pid) from pg_stat_activity
         where wait_event = 'PgSleep'" >/dev/null
}
is_waiting() {
    [ "$(sql "select count(*) from pg_locks where not granted")" -gt 0 ]
}

is_held() {
    [[ $("$STINT" why "$1") == *a_missing_module* ]] &&
        [ "$(count_status QUEUED)" -lt 30 ] && [ "$(count_status RUNNING)" -eq 0 ]
}

# survives FILE OF THE TASK, OPTIONS OF THE WORKER...: the worker is up. The task
# logs "$ends" last. Without retries, each failure would be for good.
survives() {
    local file=$1 before
    shift
    some 10 warm
    all_complete 10 warm
    program_is_below "$tmp/venv"
    postgres_down
    postgres_up
    before=$(logged "$ends")
    some 20 dropped
    all_complete 20 dropped

    postgres_down
    some 1 away ',"retry_failed":1000,"retry_delay":0.5'
    until_true 30 "a run fails for the database" has_logged "id=away1" worker
    postgres_up
    all_complete 1 away

    cp "$file" "$tmp/good"
    echo "import a_missing_module" >>"$file"
    kill -HUP "$worker_pid"
    until_true 30 "the reload is refused" has_logged "refused: the old" worker
    some 30 deployed # more than the old process may run
    until_true 30 "its successor cannot start, and why says so" is_held deployed30
    cp "$tmp/good" "$file"
    kill -HUP "$worker_pid"
    all_complete 30 deployed

    lock
    some 1 late ',"timeout":1,"retry_failed":0'
    until_true 30 "a task times out" has_status TIMEOUT late1
    unlock
    some 1 after
    all_complete 1 after

    lock
    some 1 cut
    until_true 30 "a run waits for the table" is_waiting
    terminate "$worker_pid"
    equal "the worker ends well" 0 "$ended_status"
    equal "the task is back" "QUEUED 0" "$(field status cut1) $(field times_failed cut1)"
    unlock
    worker_up "$@"
    all_complete 1 cut
    terminate "$worker_pid"
    equal "each run's last line is on the output" 53 $(($(logged "$ends") - before))
    equal "none has failed" 0 "$(count_status FAILED)"
}


# ---- Django ---------------------------------------------------------------------

cp -r "$examples/django" "$tmp/django"
cd "$tmp/django" || fail "no example"
exits "its own tests" 0 env -u STINT_URL pytest -q -W error
contains "all of them" "4 passed" "$out"

port=$(free_port)
start sentry python "$here/clients/sentry_mock.py" "$port"
until_true 30 "Sentry listens" curl -s --noproxy '*' "http://127.0.0.1:$port"
export SENTRY_DSN=http://key@127.0.0.1:$port/1
# in_django WHAT CODE
in_django() {
    exits "$1" 0 python manage.py shell -v 0 -c "
import stint
from shop.orders import place
$2"
}
exits "migrate" 0 python manage.py migrate --run-syncdb
redis_kill
in_django "an order while Redis is away" "
stint.set_default_client(stint.Client(timeout=0.2))
try: place('rice')
except stint.Unreachable: print('told')"
equal "its caller is told" told "$out"
redis_up
redis_wait
in_django "another order" "place('tea')"
equal "two tasks wait in Redis, and two in the outbox" "2 2" \
    "$(count_status QUEUED) $(sql "select count(*) from stint_outbox")"
worker_up --django --concurrency 1
until_true 30 "all complete" completed 4
in_django "typed values, and one name in two apps" "
import billing.tasks, decimal, shop.tasks
print(repr(billing.tasks.charge.delay(2, decimal.Decimal('0.10')).get().amount),
      *(m.cleanup.delay().status()['function'] for m in (shop.tasks, billing.tasks)))"
equal "they arrive" "Decimal('0.10') shop.tasks.cleanup billing.tasks.cleanup" "$out"
equal "the orders, and no row that is not sent" "rice|f|t| tea|t|t|0.10 0" "$(sql "
    select item, is_confirmed, is_shipped, paid from shop_order order by id;
    select count(*) from stint_outbox where sent_ms is null" | xargs)"

terminate "$worker_pid"
options=(--django --concurrency 1 --max-tasks 25)
worker_up "${options[@]}"

function=shop.tasks.confirm args='[2]' table=shop_order ends="confirmed order 2"
survives shop/tasks.py "${options[@]}"
equal "a line names its task" 1 "$(logged "INFO shop.tasks task=dropped7 confirming order 2")"
events_of() {
    grep -c "\"stint.task_id\": \"$1\"" "$tmp/sentry.log"
}
equal "Sentry has the timeout" 1 "$(events_of late1)"
equal "and each run that missed the database" \
    "$("$STINT" task-status away1 --json --runs | grep -o '"FAILED"' | grep -c .)" \
    "$(events_of away1)"
equal "and nothing else" $((1 + $(events_of away1))) "$(grep -c . "$tmp/sentry.log")"

for mode in threads preload pool; do
    [ $mode != pool ] || echo 'DATABASES["default"].update(
        CONN_MAX_AGE=0, OPTIONS={"pool": {"min_size": 8}})' >>settings.py
    options=(--django --concurrency 2 --preload)
    [ $mode = preload ] || options=(--django --threads 4)
    worker_up "${options[@]}"
    some 10 "$mode-warm"
    all_complete 10 "$mode-warm"
    postgres_down
    postgres_up
    some 20 $mode
    queue 5 "$mode-async" shop.tasks.ship ',"args":[2]'
    all_complete 20 $mode
    all_complete 5 "$mode-async"
    terminate "$worker_pid"
done

# A project that does not list stint.django queues by bare names.
sed -i 's/"stint.django", //' settings.py
queue 1 bare confirm ',"args":[2]'
worker_up --django --concurrency 1
all_complete 1 bare
terminate "$worker_pid"
equal "the worker says what to add" 1 "$(logged 'add "stint.django" to INSTALLED_APPS')"
stop_started

# ---- FastAPI --------------------------------------------------------------------

R FLUSHALL >/dev/null
rm "$tmp/out.log" "$tmp/worker.log"
cp -r "$examples/fastapi" "$tmp/fastapi"
cd "$tmp/fastapi" || fail "no example"
# Not earlier: Sentry would import these packages at each start of Django.
pip_install --quiet -r requirements.txt >"$tmp/install.log" 2>&1 || fail "installing"
sql "$(<schema.sql)"
port=$(free_port)
ask() {
    curl -s --noproxy '*' "http://127.0.0.1:$port$1" "${@:2}"
}
# counted REQUEST: queues a task by the route; its id to $id
counted() {
    until_true 30 "it listens" ask / -o /dev/null
    id=$(ask /counts -H "X-Request-Id: $1" --json '{"text": "a b c"}' | json_field id)
    exits "the task completes" 0 "$STINT" wait "$id"
    equal "its result" 3 "$(ask "/counts/$id" | json_field words)"
}
options=(--python tasks --concurrency 10 --processes 1 --max-tasks 25)
worker_up "${options[@]}"
start web uvicorn app:app --port "$port"
counted r1
equal "an unknown id" 404 "$(ask /counts/no -o /dev/null -w '%{http_code}')"
stop_started

function=tasks.count_words args='["a b"]' table=counts ends='"event": "counted '
survives tasks.py "${options[@]}"
equal "a line of JSON is unchanged, and has the request" 1 \
    "$(grep -cxF "{\"event\": \"counted $id\", \"request\": \"r1\"}" "$tmp/out.log")"
equal "the stop hook has run" '{"event": "pool closed", "request": ""}' \
    "$(tail -n 1 "$tmp/out.log")"

start web env WORKER=inside uvicorn app:app --port "$port"
counted r2
program_is_below "$tmp/venv"
stop_started
equal "the application has run the task itself" 1 \
    "$(logged "\"counted $id\", \"request\": \"r2\"" web)"
equal "and the stop hook" 1 "$(logged "pool closed" web)"
postgres_down
passed
