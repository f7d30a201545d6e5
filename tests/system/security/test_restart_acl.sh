#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A Redis with the users of deploy/users.acl loses its data, and so the functions, which only
# stint-deploy may load. Every program names that remedy, and all goes on after it.
# shellcheck disable=SC2016,SC2317 # backticks in messages; until_true calls functions
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1
root=$here/../..
remedy='run `stint library load` as one who may (stint-deploy)'

"$root/deploy/users" users || fail "deploy/users"
url_of() { # USER
    echo "unix://$1:$(awk -v u="$1" '$1 == u { print $2 }' users/passwords)@$tmp/s"
}
answers() { # STATUS PATH
    [ "$(curl -s -o answer -w '%{http_code}' "$url$2")" = "$1" ]
}
start_redis "$tmp/s" --aclfile "$tmp/users/users.acl"
exits "the library" 0 "$STINT" library load --url "$(url_of stint-deploy)"

mkdir hook
echo 200 >hook/answer
python3 "$here/webhook_receiver.py" hook none >receiver.log 2>&1 </dev/null &
pids+=("$!")
until_true 20 "the receiver runs" test -s hook/port
cat >broker.json <<END
{"webhooks": [{"name": "all", "url": "http://127.0.0.1:$(cat hook/port)/all", "alerts": {"troubles": true}}]}
END
broker b --url "$(url_of stint-broker)" --config broker.json
until_true 30 "the broker is ready" answers 200 /readyz

kill_hard "$redis"
start_redis "$tmp/s" --aclfile "$tmp/users/users.acl"

export PYTHONPATH=$root/client/python NODE_PATH=$NODE_MODULES PYTHONDONTWRITEBYTECODE=1
STINT_LIBRARY=$(dirname "$STINT")/lua/library.lua
STINT_URL=$(url_of stint-client)
export STINT_LIBRARY STINT_URL
cat >tasks.py <<'END'
import stint

@stint.task(cronline="0 3 29 2 *")
def backup(): ...

stint.sync_schedules("shop")
END
echo '{}' >worker.json
worker w --python tasks --concurrency 1 --url "$(url_of stint-worker)"
until_true 30 "a worker that starts names the remedy" logs w "$remedy"

exits "the command line fails" 3 "$STINT" queue-task backup
[[ $errout == *"$remedy" ]] || fail "its message does not end with the remedy: $errout"
contains "Python names it" "NOAUTH Redis lacks version" "$(python3 -c 'import stint
try: stint.Client().queue_task("backup")
except stint.Error as why: print(why.code, why)' 2>&1 | grep -F "$remedy")"
contains "Node.js names it" "NOAUTH Redis lacks version" "$(node -e '
const client = new (require(process.argv[1]).Client)();
client.queueTask("backup").catch((why) => console.log(why.code, why.message))
    .finally(() => client.close());' "$root/client/node" 2>&1 | grep -F "$remedy")"

is_unready() { answers 503 /readyz && grep -q 'stint library load' answer; }
until_true 60 "the broker is not ready, and says why" is_unready
answers 200 /api/v1/troubles && fail "it lists no trouble, as if all were well"
contains "the list of troubles fails with the cause" "stint library load" "$(cat answer)"
until_true 90 "the alert names it" grep -qs '"remedy":"Redis answers.*stint library load' hook/received

exits "the remedy" 0 "$STINT" library load --url "$(url_of stint-deploy)"
is_declared() { grep -q '^backup ' <<<"$("$STINT" schedules)"; }
until_true 60 "the worker has waited, and declares its schedule" is_declared
exits "it runs tasks" 0 "$STINT" queue-task backup --wait
until_true 60 "the broker is ready again" answers 200 /readyz
passed
