#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Clients inside of runs: they reach the worker's Redis and namespace without
# any setting, by a password that only files have; who may not gets no secret
# and is told why. And what env, setenv and exec make of a run.
. "$(dirname "$0")/../lib.sh"
repo=$(cd "$here/../.." && pwd)
chmod 755 "$tmp"

start_redis "$tmp/r.sock" --unixsocketperm 777 --requirepass canary-7f3a
admin() {
    redis-cli -s "$tmp/r.sock" --no-auth-warning -a "$@" 2>/dev/null
}

mkdir "$tmp/bin"
printf '#!/bin/sh\necho "found: $*"\n' >"$tmp/bin/only-there"
cat >"$tmp/bin/child.py" <<'END'
#!/usr/bin/env python3
import os, sys
sys.path.insert(0, os.environ["PACKAGE"])
import stint
@stint.task
def child():
    with stint.Client() as client:
        return client.queue_task("sh", ["echo hi"], id="by-child")
stint.run()
END
chmod 755 "$tmp/bin"/*
sh='"exec": ["sh", "-c", "{args.0}"]'
cat >"$tmp/worker.json" <<END
{"concurrency": 4,
 "tasks": {
   "sh": {$sh},
   "no": {$sh, "may_queue": false},
   "own": {$sh, "setenv": {"STINT_URL": "unix:///theirs", "A": "\$B",
                           "STINT_HOME": "/x", "TRACEPARENT": "mine"}},
   "few": {$sh, "env": ["PATH", "LC_*"], "setenv": {"LC_ALL": "C"}},
   "awk": {"exec": ["awk", "{print \$2}", "{args.0}"]},
   "path": {"exec": ["only-there", "{id}", "{{args.0}}"],
            "setenv": {"PATH": "$tmp/bin:/usr/bin:/bin"}},
   "child": {"child": ["child.py"], "processes": 1,
             "setenv": {"PATH": "$tmp/bin:${PYTHON%/*}",
                        "PACKAGE": "$repo/client/python"}}}}
END

# run ID FUNCTION SCRIPT: its output to $out
run() {
    client queue-task "$2" --id "$1" --args "[$(quoted "$3")]" >/dev/null ||
        fail "cannot queue $1"
    client wait "$1" --timeout 120 >/dev/null 2>&1
    out=$(client task-status "$1" --output)
}
quoted() {
    printf '"%s"' "$(printf '%s' "$1" | sed 's/[\\"]/\\&/g' | tr '\n' ' ')"
}
client() {
    STINT_URL="unix://:$password@$tmp/r.sock?namespace=of.ours" "$STINT" "$@"
}
password=canary-7f3a

# ---- All that the worker knows by its command line only ---------------------

LC_TIME=POSIX OTHER=x worker w1 --url "unix://:canary-7f3a@$tmp/r.sock" \
    --namespace of.ours
run a sh "$STINT queue-task sh --id inner --args '[\"echo in\"]' &&
    $STINT wait inner && $STINT task-status inner --output"
contains "a task queues another and waits for it" "COMPLETED" "$out"
[ "$(client task-status inner --json | json_field status)" = COMPLETED ] ||
    fail "the inner task"
run b sh 'env; cat /proc/$$/cmdline; ls -ld "${STINT_URL#*password_file=}"'
case $out in *canary-7f3a*) fail "the password is in the environment" ;; esac
contains "the password is in a file for its user" "-r--------" "$out"
secrets=$(grep -o '/[^ =]*/[0-9]*\.password' <<<"$out" | head -n 1)
secrets=${secrets%/*}
[ -n "$secrets" ] && [ -d "$secrets" ] || fail "no directory '$secrets'"

run c no "$STINT queue-task sh"
contains "who may not is told what gives access" \
    '"may_queue": true for no in the worker' "$out"
run d no "env -i $STINT queue-task sh"
contains "also without an environment" "inside a task" "$out"
[ ! -e "$STINT_HOME/redis/redis.log" ] || fail "an embedded Redis was started"
ok "no Redis is started inside of a run"

# ---- env, setenv, exec ------------------------------------------------------

run e own 'echo "$STINT_URL $A $STINT_HOME $TRACEPARENT"'
contains "setenv is taken as it is" 'unix:///theirs $B /x mine' "$out"
run f few 'env | grep -v ^STINT_ | cut -d= -f1 | sort | tr "\n" " "'
contains "env leaves what it names" "LC_ALL LC_TIME PATH PWD" "$out"
case $out in *OTHER* | *HOME*) fail "more than env names: $out" ;; esac
run g few "$STINT queue-task sh --id by-few"
contains "but access" "by-few" "$out"
echo "one two three" >"$tmp/words"
run h awk "$tmp/words"
contains "braces of awk" "two" "$out"
run i path x
contains "a program is found by setenv's PATH" 'found: i {args.0}' "$out"
for wrong in '{arg.0}' '{vars}'; do
    echo "{\"tasks\": {\"f\": {\"exec\": [\"echo\", \"$wrong\"]}}}" \
        >"$tmp/wrong.json"
    exits "$wrong is refused" 2 "$STINT" worker --config "$tmp/wrong.json"
    contains "with the way out" "as text: {$wrong}" "$errout"
done
client queue-task child --id j >/dev/null
client wait j || fail "a child: $(client task-status j --output)"
client wait by-child >/dev/null || fail "its task"
ok "a child is found so, too, and its client queues"

# ---- The end ----------------------------------------------------------------

client disable --worker w1 >/dev/null # No task is handed to it when it is dead.
rests() { [[ $(client workers) == *DISABLED* ]]; }
until_true 10 "the worker rests" rests
kill_hard "$worker_pid"
is_gone() { [ ! -e "$secrets" ]; }
until_true 10 "no secret outlives a worker that was killed" is_gone

# ---- A file, which may change -----------------------------------------------

echo canary-7f3a >"$tmp/password"
chmod 600 "$tmp/password"
if [ "$(id -u)" = 0 ]; then
    cat >"$tmp/worker.json" <<END
{"tasks": {"sh": {$sh},
           "stranger": {$sh, "user": "nobody"},
           "friend": {$sh, "user": "nobody", "may_queue": true}}}
END
fi
cd "$tmp" || exit 1
STINT_URL="unix://$tmp/r.sock?namespace=of.ours" STINT_PASSWORD_FILE=password \
    worker "w2-$$" --heartbeat 1 # Each heartbeat reads the password again.
run k sh "cd / && $STINT queue-task sh --id by-file"
contains "a file with a relative path" "by-file" "$out"
if [ "$(id -u)" = 0 ]; then
    run l stranger "env; $STINT queue-task sh"
    case $out in *password*) fail "a stranger learns of the file: $out" ;; esac
    contains "another user's task has no access" "for stranger in" "$out"
    run m friend "id -un; $STINT queue-task sh --id by-friend"
    contains "unless its function says so" "by-friend" "$out"
    contains "as that user" "nobody" "$out"
    admin canary-7f3a CONFIG SET requirepass canary-two >/dev/null
    echo canary-two >"$tmp/password"
    password=canary-two
    friend_queues() { # once a heartbeat has read the file
        run "n$((++tries))" friend "$STINT queue-task sh --id by-friend-2"
        client task-status by-friend-2 >/dev/null 2>&1
    }
    tries=0
    until_true 10 "with today's password" friend_queues
else
    skip "only root can run tasks as another user"
fi
kill "$worker_pid"
ended "$worker_pid" 20
left=$(find /dev/shm "${TMPDIR:-/tmp}" -maxdepth 1 -name "stint-w2-$$.*" 2>/dev/null)
equal "nothing is left" "" "$left"
passed
