# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# What the system tests share; they source it first. Each test has a STINT_HOME
# of its own and so an embedded Redis of its own. Whatever it starts is noted by
# pid and ended by pid.
set -uo pipefail

: "${STINT:?STINT is the path of the program}"
here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
NOOP_MODULE=${NOOP_MODULE:-$(dirname "$STINT")/tests/noop.so}
tmp=$(mktemp -d "${TMPDIR:-/tmp}/stint-test.XXXXXX")
export STINT_HOME=$tmp/home
unset STINT_URL STINT_KEY_FILE
# The embedded Redis exists, so the first command that needs it starts it.
mkdir -m 700 "$STINT_HOME" "$STINT_HOME/redis"
: >"$STINT_HOME/redis/redis.conf"
pids=()     # processes of ours still to be ended
checks=0
# A lease lasts 1.9 heartbeats, so none ends on a machine that stalls. A test that
# cannot wait for so slow a reaper uses start_reaper and lose_worker.
heartbeat=20

cluster_options=() # of deploy/cluster
# In a Redis that is not the embedded one: where users may not load it, somebody
# has to.
load_library() {
    :
}
if [ "${STINT_TEST_ACL:-0}" = 1 ]; then
    . "$here/users.sh"
fi

cleanup() {
    local status=$? pid log
    trap - EXIT INT TERM
    for pid in "${pids[@]}" $(jobs -pr); do
        kill -CONT "$pid" 2>/dev/null
        kill -KILL "$pid" 2>/dev/null
    done
    wait 2>/dev/null
    pid=$(redis_pid)
    timeout 60 "$STINT" embedded stop >/dev/null 2>&1
    [ -n "$pid" ] && kill -KILL "$pid" 2>/dev/null
    if [ "$status" -ne 0 ]; then
        for log in "$tmp"/*.log; do
            [ -s "$log" ] && { echo "--- ${log##*/}"; tail -n 40 "$log"; }
        done >&2
    fi
    rm -rf "$tmp"
    exit "$status"
}
trap cleanup EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

fail() {
    echo "FAILED: $*" >&2
    exit 1
}

ok() {
    checks=$((checks + 1))
    echo "ok $checks - $*"
}

# equal WHAT WANTED GOT
equal() {
    [ "$2" = "$3" ] || fail "$1: wanted '$2', got '$3'"
    ok "$1"
}

# contains WHAT PART TEXT
contains() {
    case "$3" in
    *"$2"*) ok "$1" ;;
    *) fail "$1: no '$2' in '$3'" ;;
    esac
}

# A busy machine may take so many seconds longer for anything: what is waited for
# is an event, and only a test that fails waits so long.
patience=90

# exits WHAT STATUS COMMAND...: stdout to $out, stderr to $errout
exits() {
    local what=$1 wanted=$2 got
    shift 2
    timeout $((30 + patience)) "$@" >"$tmp/out" 2>"$tmp/errout" </dev/null
    got=$?
    out=$(<"$tmp/out")
    errout=$(<"$tmp/errout")
    [ "$got" -eq "$wanted" ] ||
        fail "$what: wanted exit $wanted, got $got; $out $errout"
    ok "$what"
}

# until_true SECONDS WHAT COMMAND...: tries it until it succeeds. Each try starts
# processes, so the pauses grow.
until_true() {
    local end=$((SECONDS + $1 + patience)) what=$2 tries_made=0
    shift 2
    until "$@"; do
        [ "$SECONDS" -lt "$end" ] || fail "$what: took too long"
        if ((++tries_made < 5)); then sleep 0.05; else sleep 0.15; fi
    done
    ok "$what"
}

# Makes the test begin as a new user does, without an embedded Redis.
no_embedded() {
    timeout 60 "$STINT" embedded stop >/dev/null 2>&1
    rm -rf "$STINT_HOME/redis"
}

# The pid of the embedded Redis, empty if there is none.
redis_pid() {
    timeout 60 "$STINT" embedded status --json 2>/dev/null |
        grep -oP '"pid": *\K[1-9][0-9]*'
}

# worker NAME [arguments]: in the background; its pid to $worker_pid.
# Every test writes $tmp/worker.json first.
worker() {
    local name=$1
    shift
    "$STINT" worker --config "$tmp/worker.json" --name "$name" \
        --heartbeat "$heartbeat" "$@" >>"$tmp/$name.log" 2>&1 </dev/null &
    worker_pid=$!
    pids+=("$worker_pid")
}

# keyless COMMAND...: runs a command or a function without STINT_KEY_FILE.
keyless() {
    local status
    export -n STINT_KEY_FILE
    "$@"
    status=$?
    export STINT_KEY_FILE
    return "$status"
}

# Forget a pid that was ended and waited for.
forget() {
    local kept=() pid
    for pid in "${pids[@]}"; do
        [ "$pid" = "$1" ] || kept+=("$pid")
    done
    pids=("${kept[@]+"${kept[@]}"}")
}

# reserve_port: sets $port to a TCP port that no other test gets. A process keeps
# it bound without listening, so a server can start and restart on it.
reserve_port() {
    read -r port < <(exec python3 -Sc 'import signal, socket
s = socket.socket()
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
s.bind(("127.0.0.1", 0))
print(s.getsockname()[1], flush=True)
signal.pause()') || fail "no free port"
    pids+=($!)
}

# start_redis SOCKET [FILE] [options of redis-server]: starts a server, and waits
# until it answers on that unix socket. Its pid goes to $redis. FILE has to name
# the socket. Without FILE, the data lie beside the socket, and the server has no
# port and saves nothing. To run it in another way, set $redis_command.
redis_command=(redis-server)
start_redis() {
    launch_redis "$@"
    until_true 20 "Redis answers" redis_has_started "$1"
}

# launch_redis: like start_redis, but does not wait.
launch_redis() {
    local socket=$1 name=${1#"$tmp"/}
    shift
    if [[ ${1:---} == --* ]]; then
        mkdir -p "${socket%/*}"
        set -- --port 0 --bind 127.0.0.1 --unixsocket "$socket" \
            --dir "${socket%/*}" --save '' "$@"
    fi
    (exec "${redis_command[@]}" "$@" --daemonize no) \
        >>"$tmp/redis-${name//\//-}.log" 2>&1 </dev/null &
    redis=$!
    pids+=("$redis")
}

redis_has_started() {
    ! gone "$redis" || fail "Redis has ended"
    [[ $(redis-cli -s "$1" PING 2>&1) =~ PONG|NOAUTH ]]
}

# kill_hard PID: kill -9 and reap
kill_hard() {
    kill -KILL "$1" || fail "no process $1"
    wait "$1" 2>/dev/null
    forget "$1"
}

# test_redis COMMAND...: asks the Redis of STINT_URL, or else the embedded one.
test_redis() {
    local url=${STINT_URL:-unix://$STINT_HOME/redis/redis.sock}
    redis-cli -s "${url#unix://}" "$@"
}

# start_reaper: starts a broker that does the reaper's duties every second. It
# holds no task, so its short lease does no harm. Whoever else has become the
# reaper would keep it out, so that key is deleted.
start_reaper() {
    STINT_HEARTBEAT=0.5 "$STINT" broker --listen 127.0.0.1:0 >/dev/null \
        2>>"$tmp/reaper.log" </dev/null &
    reaper_pid=$!
    pids+=("$reaper_pid")
    while ! gone "$reaper_pid"; do
        reaper_leads
        sleep 2
    done >/dev/null 2>&1 &
    pids+=($!)
    until_true 10 "a reaper leads" reaper_leads
}

reaper_leads() {
    [[ $(test_redis GET '{stint}:leader' 2>&1) == "duties.$reaper_pid."* ]] && return
    test_redis DEL '{stint}:leader' >/dev/null 2>&1
    return 1
}

# lose_worker PID: kills a worker, and ends its leases at once. After kill_hard,
# new tasks would still be handed to it.
lose_worker() {
    local name
    name=$("$STINT" workers --json | grep "\"pid\": *$1[,}]" | json_field name) ||
        fail "process $1 is no worker"
    kill_hard "$1"
    test_redis EVAL '
        local time = redis.call("TIME")
        local now_ms = time[1] * 1000 + math.floor(time[2] / 1000)
        for _, kind in ipairs({"workers", "resting", "leases"}) do
            for _, key in ipairs(redis.call("KEYS", "{stint*}:" .. kind)) do
                redis.pcall("ZADD", key, "XX", now_ms - 1, ARGV[1])
            end
        end' 0 "$name" >/dev/null
}

# ended PID SECONDS: waits for our child; its exit status to $ended_status
ended() {
    local end=$((SECONDS + $2 + patience))
    until gone "$1"; do
        [ "$SECONDS" -lt "$end" ] || fail "process $1 did not end in $2 s"
        sleep 0.05
    done
    wait "$1"
    ended_status=$?
    forget "$1"
}

# gone PID: true if it is no more, or only waits to be reaped
gone() {
    local stat
    read -r stat 2>/dev/null <"/proc/$1/stat" || return 0
    [[ ${stat##*) } == [ZX]* ]]
}

# field NAME ID [options]: a field of a task, strings without their quotes
field() {
    local name=$1
    shift
    "$STINT" task-status --json "$@" | json_field "$name"
}

# json_field NAME: the first field of that name in compact or spaced JSON;
# only for values without quotes in them
json_field() {
    local pattern="\"$1\": *(\"([^\"]*)\"|([^,}\" ]+))"
    [[ $(tr -d '\n') =~ $pattern ]] &&
        printf '%s\n' "${BASH_REMATCH[2]}${BASH_REMATCH[3]}"
}

# has_status STATUS ID
has_status() {
    [ "$(field status "$2")" = "$1" ]
}

# count_status STATUS: how many tasks have it
count_status() {
    "$STINT" list --status "$1" --limit 0 --json | grep -c .
}

fsck_clean() {
    "$STINT" fsck >"$tmp/fsck.log" 2>&1 ||
        fail "fsck: $(head -n 20 "$tmp/fsck.log")"
    ok "fsck is clean"
}

# mark_is_gone MARK: no live process has MARK as an argument
mark_is_gone() {
    local dir arg
    for dir in /proc/[0-9]*; do
        while IFS= read -r -d '' arg; do
            if [ "$arg" = "$1" ] && ! gone "${dir#/proc/}"; then
                return 1
            fi
        done 2>/dev/null <"$dir/cmdline"
    done
    return 0
}

mark_is_there() {
    ! mark_is_gone "$1"
}

# skip REASON: says that the test leaves a part out.
skip() {
    echo "skipped: $*"
}

# skip_all REASON: ends a test that cannot run here.
skip_all() {
    skip "$@"
    exit 77
}

# have PROGRAM: true if it is installed. Otherwise it reports a skip.
have() {
    command -v "$1" >/dev/null && return
    skip "$1 is not installed"
    return 1
}

passed() {
    echo "passed: $checks checks"
    exit 0
}
