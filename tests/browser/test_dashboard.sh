#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The dashboard in Chromium, with two workers, a broker and MANY tasks.
# playwright-core comes from npm, in the version and with the sum of package-lock.json.
#   test_dashboard.sh [TEST…]   those of dashboard.mjs; none: all
# MODE=390-dark-keys runs them at that width, light or dark, by mouse or keys.
# A failure leaves pictures in screenshots/ beside the program. SHOTS=REGEX asks for
# those whose names match; SHOTS=. for all.
here_browser=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
build=$(cd "$(dirname "${STINT:?}")" && pwd)
. "$here_browser/../system/lib.sh"
. "$here_browser/../pins/env"
MANY=${MANY:-2500} # more than one call of a search looks at
heartbeat=10       # no worker is taken for dead on a busy machine

# ---- the browser and its driver ----
# The headless shell draws the same pages, without the cost of a window for each.
chromium=${CHROMIUM:-$(command -v chromium-headless-shell ||
    command -v chromium || command -v chromium-browser)} ||
    fail "no Chromium: deploy/packages test-all installs it"
modules=$build/browser
mkdir -p "$modules"
if ! cmp -s "$here_browser/package-lock.json" "$modules/installed"; then
    cp "$here_browser/package.json" "$here_browser/package-lock.json" "$modules"
    if ! (cd "$modules" && timeout 300 npm ci --ignore-scripts --no-audit \
        --no-fund --no-progress >"$tmp/npm.log" 2>&1 </dev/null); then
        echo "skipped: playwright-core could not be installed"
        exit 77
    fi
    cp "$here_browser/package-lock.json" "$modules/installed"
fi

# ---- the fleet ----
cat >"$tmp/hostile.sh" <<'END'
printf '\033[31m\007 <script>window.pwned=1</script> \342\200\256evil\n'
cat
printf '["<script>window.pwned=1</script>", 9007199254740993]' >&"$STINT_RESULT_FD"
END
cat >"$tmp/wrong.sh" <<'END'
echo 'before <script>window.pwned=1</script>'
printf '"><img src=x onerror=window.pwned=1> \342\200\256evil \007\n' >&2
exit 3
END
cat >"$tmp/raises.sh" <<'END'
exec >&2
seq -f 'invoice %g' 300
echo 'Traceback (most recent call last):'
seq -f '  File "shop.py", in step_%g' 99
echo 'KeyError: 4711'
exit 1
END
cat >"$tmp/slow.sh" <<'END'
i=0
while :; do
    i=$((i + 1))
    echo "line $i <b>not bold</b>"
    sleep 0.2
done
END
cat >"$tmp/worker.json" <<END
{"groups": ["main", "side"], "concurrency": 4, "tasks": {
  "echo": {"exec": ["echo", "{args}"]},
  "charge": {"exec": ["cat", "{args}"]},
  "hostile": {"exec": ["bash", "$tmp/hostile.sh"]},
  "wrong": {"exec": ["sh", "$tmp/wrong.sh"]},
  "raises": {"exec": ["sh", "$tmp/raises.sh"]},
  "slow": {"exec": ["sh", "$tmp/slow.sh"]}}}
END
"$STINT" stats >/dev/null 2>"$tmp/stats.log" </dev/null || fail "no Redis"
worker w1
worker w2

"$STINT" broker --listen 127.0.0.1:0 --no-login >"$tmp/broker.url" \
    2>"$tmp/broker.log" </dev/null &
pids+=($!)
until_true 10 "the broker listens" test -s "$tmp/broker.url"
BROKER_URL=$(head -n 1 "$tmp/broker.url")
cat >"$tmp/users" <<'END'
reader:READER_HASH:read
boss:BOSS_HASH:admin
END
for user in reader boss; do
    hash=$(openssl passwd -6 "secret-of-$user") || fail "openssl passwd"
    sed -i "s|^$user:[A-Z_]*|$user:$hash|" "$tmp/users"
done
chmod 600 "$tmp/users"

# queue KIND [N]
queue() {
    node "$here_browser/payload.mjs" "$@" >"$tmp/tasks.jsonl" &&
        timeout 120 "$STINT" queue-task --file "$tmp/tasks.jsonl" \
            >"$tmp/queued.log" 2>&1 </dev/null || fail "queueing $1"
}
for group in main side; do
    timeout 120 "$STINT" group "$group" --events 2000 >"$tmp/group.log" 2>&1 \
        </dev/null || fail "events of $group"
done
queue few
queue side
queue bulk
queue many "$MANY"
until_true 20 "the graph's child ran" has_status COMPLETED child-000000000001
until_true 20 "the one that fails has failed" has_status FAILED wrong-000000000001

# shellcheck disable=SC2089 # JSON
IDS='{"hostile":"hostile-0000000001","wrong":"wrong-000000000001",
"tagged":"tagged-00000000001","held":"held-0000000000001",
"child":"child-000000000001","cron":"cron-0000000000001"}'
# shellcheck disable=SC2090
export IDS BROKER_URL USERS_FILE=$tmp/users WORKER_CONFIG=$tmp/worker.json
export CHROMIUM=$chromium BROWSER_MODULES=$modules
export SCREENSHOTS=$build/screenshots
mkdir -p "$tmp/profile"
TMPDIR=$tmp/profile timeout -k 5 1400 node "$here_browser/dashboard.mjs" "$@" \
    </dev/null || fail "the dashboard"
fsck_clean
passed
