#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Two brokers behind a proxy: sessions, lock-out, base path, users of the proxy,
# CORS, gzip, the audit log, live pages.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../broker.sh"
cd "$tmp" || exit 1

start_redis "$tmp/r.sock"
export STINT_URL=unix://$tmp/r.sock

for wrong in --base-path=stint --base-path=/a/../b --trusted-proxy=127.0.0.1/33 \
    '--allow-origin=*' --allow-origin=https://a.example/ --proxy-role=ann=root \
    --proxy-user-header=X-User; do
    exits "$wrong" 2 "$STINT" broker --listen 127.0.0.1:0 "$wrong"
    contains "names the option" "${wrong%%=*}" "$errout"
done
"$STINT" queue-task f --id listed >/dev/null || fail "queue-task"
contains "--status twice" listed "$("$STINT" list --status QUEUED --status FAILED)"

hash='$6$rounds=1000$saltsalt$4GMtaIz3E1AdDi2SmCokEW0ehi.HdxNDcL3fGE1XXuzvo6kbx7UOloZKONqEk5H3JrQA4NOfU8BmqFPrpGqwA1'
printf '%s\n' {ann,bob,cat}":$hash:admin" >users
echo 'admin-admin-admin-admin-1 admin ops' >tokens
chmod 600 users tokens
both=(--users-file users --token-file tokens --proxy-user-header X-User
    --proxy-groups-header X-Groups --proxy-role '@ops=admin,vera=read')
broker direct "${both[@]}" --trusted-proxy 127.0.0.2
direct=$url
broker proxied "${both[@]}" --trusted-proxy ::1,127.0.0.0/8 --base-path /ops/stint/ \
    --allow-origin https://a.example,https://b.example --hide 'password, api_key'
python3 "$here/broker/broker_proxy.py" "$url" "$direct" </dev/null >proxy.out 2>&1 ||
    fail "$(tail -n 8 proxy.out)"
ok "$(grep -c '^ok' proxy.out) checks"
logs proxied 'event=audit user=ops' || fail "changes are not in the log"

status() { curl -s -o /dev/null -w '%{http_code}' -b jar -c jar "$@"; }
equal "login" 200 "$(status "$url/login" -H 'Content-Type: application/json' \
    -d '{"user":"bob","password":"correct horse"}')"
kill_hard "$broker_pid"
broker again --users-file users --base-path /ops/stint
equal "the session outlives its broker" 200 "$(status "$url/api/v1/groups")"
redis-cli -s r.sock config set min-replicas-to-write 1 >/dev/null
equal "and works while Redis takes no writes" 200 "$(status "$url/api/v1/audit")"
redis-cli -s r.sock shutdown nosave
equal "without Redis nobody is logged out" 503 "$(status "$url/api/v1/groups")"
passed
