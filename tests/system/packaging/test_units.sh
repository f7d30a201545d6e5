#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# What deploy/ has for those who run it: units, Redis's configuration, log
# rotation, each read by the program that it is for.
. "$(dirname "$0")/../lib.sh"
deploy=$here/../../deploy

# The units, with our program in place of the installed one.
mkdir "$tmp/units"
for unit in stint-worker@.service stint-broker.service stint-archiver.service; do
    sed "s|/usr/bin/stint|$STINT|" "$deploy/systemd/$unit" >"$tmp/units/$unit"
done
if [ -n "$(command -v systemd-analyze)" ]; then
    exits "the units are well-formed" 0 systemd-analyze verify --man=no \
        "$tmp"/units/*.service
    equal "nothing is warned of" "" "$(grep -F "$tmp/units" <<<"$errout")"
    for unit in stint-worker@ stint-broker stint-archiver; do
        level=$(systemd-analyze security --offline=true \
            "$tmp/units/$unit.service" 2>/dev/null |
            sed -n 's/.*exposure level for .*: \([0-9.]*\) .*/\1/p')
        awk -v level="$level" 'BEGIN {exit !(level != "" && level < 2.5)}' ||
            fail "$unit: exposure $level"
        ok "$unit is closed: $level"
    done
else
    skip "systemd-analyze is not here: the units are not checked"
fi
# Without a service manager: the options at least are ones that there are.
line=$(sed -n 's|^ExecStart=/usr/bin/stint ||p' \
    "$deploy/systemd/stint-worker@.service")
for option in $(grep -o -- '--[a-z-]*' <<<"$line"); do
    "$STINT" worker --help | grep -q -- "$option " ||
        fail "stint worker has no $option"
done
ok "the worker's options"

# A service that is not told where Redis is fails, and starts none. Each as its
# unit or image starts it.
echo '{"tasks": {"echo": {"exec": ["echo"]}}}' >"$tmp/main.json"
# refused WHAT COMMAND...
refused() {
    local what=$1
    shift
    exits "$what: without STINT_URL it fails" 2 "$@"
    contains "$what: and says why" "STINT_URL is not set" "$errout"
}
for unit in stint-worker@ stint-broker; do
    line=$(sed -n "s|^ExecStart=/usr/bin/stint |$STINT |p" \
        "$deploy/systemd/$unit.service" |
        sed "s|/etc/stint/%i|$tmp/main|; s/%[Hi]/w/g; s/ [$].*//")
    variables=$(sed -n 's/^Environment=//p' "$deploy/systemd/$unit.service")
    # shellcheck disable=SC2086
    refused "$unit" env $variables $line
done
variables=$(sed -n '/^FROM .*-slim/,$s/^ENV //p' "$deploy/docker/Dockerfile")
refused "the image" env "$variables" "$STINT" worker --config "$tmp/main.json"
equal "no Redis was started" "" "$(redis_pid)"
# Somebody at a terminal that systemd has started.
exits "who tries it gets one" 0 env SYSTEMD_EXEC_PID=$$ "$STINT" stats
[ -n "$(redis_pid)" ] || fail "no embedded Redis"

# Redis, with a directory and users of ours.
mkdir "$tmp/redis"
echo 'user default on nopass ~* &* +@all' >"$tmp/redis/users.acl"
sed "s|/var/lib/redis|$tmp/redis|; s|/run/redis|$tmp/redis|
     s|/etc/redis|$tmp/redis|" "$deploy/redis/redis.conf" >"$tmp/redis/redis.conf"
grep -v '^#' "$tmp/redis/redis.conf" | grep -q 'tls' && fail "TLS is on"
start_redis "$tmp/redis/redis.sock" "$tmp/redis/redis.conf"
export STINT_URL=unix://$tmp/redis/redis.sock
cp "$deploy/systemd/stint-worker.json" "$tmp/worker.json"
chmod 0640 "$tmp/worker.json"
worker w
until_true 10 "a worker starts with stint-worker.json" \
    grep -q event=connect "$tmp/w.log"
id=$("$STINT" queue-task sha256 --args '["/dev/null"]')
exits "it runs a task" 0 "$STINT" wait "$id" --timeout 120
exits "doctor" 0 "$STINT" doctor
grep -q event=settings "$tmp/w.log" && fail "its settings are warned of"
ok "nothing is wrong with it"
kill "$worker_pid"
ended "$worker_pid" 10

if have logrotate; then
    # The user need not be here, and the files are ours.
    sed "/^ *su /d; s|/var/log/stint|$tmp|" "$deploy/logrotate/stint" \
        >"$tmp/logrotate"
    chmod 0644 "$tmp/logrotate"
    exits "logrotate reads its file" 0 logrotate --debug \
        --state "$tmp/logrotate.state" "$tmp/logrotate"
    equal "without an error" "" "$(grep '^error' <<<"$errout")"
fi
kill "$redis"
passed
