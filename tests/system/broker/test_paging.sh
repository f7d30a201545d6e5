#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# A real Prometheus with the shipped rules goes through four incidents. Each pages once, with its
# cause, and resolves. A healthy busy fleet does not page. Each minute of a rule's `for` lasts three
# seconds here, and tasks that are to be late were due ten minutes ago.
# shellcheck disable=SC2317 # until_true calls functions
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
cd "$tmp" || exit 1
command -v prometheus >/dev/null || skip_all "Prometheus is not installed"
export PYTHONPATH=$here/../../client/python PYTHONDONTWRITEBYTECODE=1

cat >shop.py <<'END'
import os, time, stint

if os.environ.get("BROKEN"):
    time.sleep(1)
    raise ImportError("cannot import name 'Invoice'")

@stint.task(timeout=3600)
def work(seconds):
    time.sleep(seconds)
END
echo '{}' >worker.json
S() { "$STINT" "$@" >/dev/null 2>>commands.log || fail "stint $*"; }
queue() { # TASKS SECONDS DUE [LIMIT]: in LIMIT, & is the last digit of the task's number
    seq "$1" | grep -o '.$' |
        sed "s|.|{\"function\":\"work\",\"args\":[$2],\"start_time\":\"$3\",\"limits\":[${4:+\"$4\"}]}|" |
        S queue-task --file -
}
start() { # NAME SLOTS
    worker "$1" --python shop --concurrency "$2" --processes 1 --threads "$2" --shutdown 0.1 --grace 0.1
    until_true 30 "worker $1 has loaded" has_loaded "$1"
}
has_loaded() { "$STINT" workers | grep -q "^$1\..* ACTIVE "; }
stop() { kill "$1" && ended "$1" 30; }
query() { curl -sG "http://127.0.0.1:$port/api/v1/query" --data-urlencode "query=$1"; }
# Waits until Prometheus has evaluated the rules often enough for any of them to page.
evaluations() { curl -s "http://127.0.0.1:$port/metrics" | awk '/^prometheus_rule_group_iterations_total/ { print $2 }'; }
has_evaluated() { [ "$(evaluations)" -ge "$1" ]; }
let_time_pass() { until_true 30 "time passes" has_evaluated $(($(evaluations) + 8)); }
has_pages() { [ "$(wc -l <pages)" -ge "$1" ]; }
pages_once() { # WHAT ALERT CAUSE REMEDY...
    until_true 60 "$1 pages" has_pages 1
    let_time_pass
    "${@:4}"
    until_true 60 "and resolves" has_pages 2
    equal "once, with its cause" "$2 $3, $2 resolved" "$(paste -sd , pages | sed 's/,/, /')"
    : >pages
}

start_redis "$tmp/s"
export STINT_URL=unix://$tmp/s
broker b
: >pages
python3 "$here/broker/pager.py" >/dev/null 2>pager.err </dev/null &
pids+=("$!")
until_true 20 "the pager listens" test -s port
awk '/^ *for: [0-9]+m$/ { sub(/[0-9]+m$/, 3 * $2 "s") } 1' \
    "$here/../../deploy/prometheus/alerts.yaml" >alerts.yaml
# A scrape may take as long as its interval. On a machine that stalls it fails, and a missing sample
# would end an alert. So Prometheus scrapes a copy of the metrics, which is always at hand.
mkdir www
copy_metrics() { curl -sf "$url/metrics" -o www/new && mv www/new www/metrics; }
copy_metrics || fail "no metrics"
while sleep 0.5; do copy_metrics; done &
pids+=("$!")
cat >prometheus.yml <<END
global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [alerts.yaml]
alerting: {alertmanagers: [{static_configs: [{targets: ["127.0.0.1:$(cat port)"]}]}]}
scrape_configs: [{job_name: stint, static_configs: [{targets: ["127.0.0.1:$(cat port)"]}]}]
END
reserve_port
prometheus --config.file prometheus.yml --storage.tsdb.path data \
    --web.listen-address "127.0.0.1:$port" >prometheus.log 2>&1 </dev/null &
pids+=("$!")
is_scraped() { [[ $(query 'stint_up == 1') = *'"value"'* ]]; }
until_true 60 "Prometheus scrapes the metrics" is_scraped
let_time_pass
: >pages # It begins to scrape only some seconds after its start, which is StintBrokerDown.

# ---- A healthy busy fleet, in which limits and a pause hold old tasks on purpose ----------

S limit customer --running 2
S limit customer/late --pause
start first 8
queue 200 3600 -10m customer/flood
queue 5 0 -10m customer/late
queue 60 0.5 now 'customer/c&'
let_time_pass
equal "a healthy busy fleet does not page" "" "$(cat pages)"
contains "although tasks are late" '"value"' "$(query 'stint_late_seconds{reason="limit"} > 600')"
S group main --purge --yes

# ---- No workers ----------------------------------------------------------------------------

stop "$worker_pid"
S group main --purge --yes
queue 5 0 -10m
pages_once "a fleet without workers" StintWorkNotStarting group_unserved start second 2

# ---- Too few workers behind a limit ----------------------------------------------------------

small=$worker_pid
queue 60 3600 -10m 'customer/c&'
pages_once "a lack of workers behind a limit" StintWorkNotStarting workers_behind start large 20
S group main --purge --yes
kill "$small"
stop "$worker_pid"
ended "$small" 30
S group main --purge --yes

# ---- A crash loop --------------------------------------------------------------------------

while [ ! -e fixed ]; do
    BROKEN=1 "$STINT" worker --python shop --concurrency 1 --release v2 >>loop.log 2>&1 </dev/null
    touch crashed
done &
loop=$!
pids+=("$loop")
until_true 30 "a release crashes" test -e crashed
queue 5 0 -10m
roll_back() {
    touch fixed
    ended "$loop" 30
    start third 2
}
pages_once "a crash loop" StintWorkNotStarting load_failing roll_back

# ---- A full Redis --------------------------------------------------------------------------

test_redis CONFIG SET maxmemory 1 >/dev/null
pages_once "a full Redis" StintFault memory_full test_redis CONFIG SET maxmemory 0
passed
