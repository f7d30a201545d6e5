#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint init: the usual tools accept its files, and its steps and the commands in its
# files lead to a worker that runs a task. No container and no service manager is
# started. install/test_image runs the commands of the Dockerfiles.
. "$(dirname "$0")/../lib.sh"
. "$here/broker.sh"
root=$(cd "$here/../.." && pwd)
PATH=$(dirname "$STINT"):$PATH
export PYTHONPATH=$root/client/python${PYTHONPATH:+:$PYTHONPATH} STINT_EMBEDDED=no \
    STINT_PYTHON=$PYTHON STINT_HEARTBEAT=$heartbeat \
    STINT_LIBRARY=${STINT%/*}/lua/library.lua
check=(python3 "$here/packaging/init_check.py")

# project_make LANGUAGE OPTION...: enters a new application with the files of all kinds
project_make() {
    local kind
    mkdir -p "$tmp/$1/My Shop"
    cd "$tmp/$1/My Shop" || fail "no folder"
    printf 'import stint\n@stint.task\ndef sleep(n): return n\n' >tasks.py
    printf 'import {task} from "%s";\ntask("sleep", (n) => n);\n' \
        "$root/client/node/index.js" >tasks.mjs
    printf '%s\n' 'import celery' 'app = celery.Celery("shop")' \
        'app.conf.broker_transport = "stint.celery:Transport"' \
        '@app.task(name="sleep")' 'def sleep(n): open("ran", "w").close()' >shop.py
    for kind in compose kubernetes systemd monitoring; do
        exits "$1: init $kind" 0 stint init "$kind" "${@:2}"
        echo "$out" >"$kind.steps"
    done
    equal "$1: no variable or mark is left" "" "$(grep -rE '@[A-Za-z]+@|# for worker|#archive' .)"
}

# steps KIND: the commands that init has printed
steps() {
    sed -n 's/^    //p' "$1.steps"
}

# task_check WHAT URL: a client of that Redis has a task run. It ends the worker $pid.
task_check() {
    if [ "$language" = celery ]; then
        exits "$1: Celery queues a task" 0 env "CELERY_BROKER_URL=$2" python3 -c \
            'import shop; shop.app.send_task("sleep", [0])'
        until_true 60 "$1: it runs" test -e ran
        rm ran
    else
        exits "$1: a client queues a task" 0 stint queue-task sleep --args '[0]' --url "$2"
        exits "$1: it runs" 0 stint wait "$out" --timeout 60 --url "$2"
    fi
    kill -TERM "$pid"
    ended "$pid" 60
    equal "$1: the worker ends in good order" 0 "$ended_status"
}

# container_start FILE NAME: sets $pid
container_start() {
    eval "exec $("${check[@]}" command "$1" "$2")" >"$tmp/$2.out" 2>"$tmp/$2.log" </dev/null &
    pid=$!
    pids+=("$pid")
}

# containers_check FILE: of Compose or of kustomize
containers_check() {
    local what="$language, $1" user=stint-client probe
    [ "$language" != celery ] || user=operator
    exits "$what: the library is loaded" 0 sh -c "$("${check[@]}" command "$1" library)"
    probe=$("${check[@]}" probe "$1" worker) || fail "$what: no probe"
    exits "$what: the probe fails without a worker" 1 sh -c "$probe"
    container_start "$1" worker
    until_true 60 "$what: the probe passes" sh -c "$probe 2>/dev/null"
    task_check "$what" \
        "redis://$user:$(sed -n "s/^$user //p" deploy-stint/secrets/passwords)@127.0.0.1:$port"
    [ "$language" = python ] || return 0
    mkdir -p archive
    exits "$what: the archiver gets in" 0 sh -c "$("${check[@]}" command "$1" archiver) --once"
    : >"$tmp/broker.out"
    container_start "$1" broker
    until_true 30 "$what: the broker listens" test -s "$tmp/broker.out"
    until_true 30 "$what: the token reads the metrics" curl -sf -o /dev/null --noproxy '*' \
        -H "Authorization: Bearer $(tr '\n' % <deploy-stint/secrets/metrics-token)" \
        "$(sed 's|/$||' "$tmp/broker.out")/metrics"
    kill_hard "$pid"
}

images_check() {
    local file
    exits "$language: the steps make the secrets" 0 sh -ec \
        "$(steps kubernetes | grep -vE '^(docker|kubectl|npm) ')"
    chown -R "$(id -u)" deploy-stint/secrets # Root has given them to the containers' user.
    for file in $(steps kubernetes | grep -oE 'deploy-stint/[^ ,)]*'); do
        [ -e "$file" ] || fail "the steps name $file"
    done
    exits "$language: Compose reads its file" 0 docker-compose -f deploy-stint/compose.yaml config
    echo "$out" >compose.out
    contains "it builds this application" "context: $PWD"$'\n      dockerfile: deploy-stint/Dockerfile' "$out"
    contains "for the user who runs it" "STINT_USER: $(sed -n 's/^STINT_USER=//p' deploy-stint/.env)" "$out"
    contains "under its name" "image: my-shop-stint" "$out"
    sed -i 's/# - autoscale/- autoscale/' deploy-stint/kubernetes/kustomization.yaml
    exits "$language: kustomize reads its files" 0 kustomize build deploy-stint/kubernetes
    echo "$out" >kubernetes.out
    [ "$language" != celery ] || equal "autoscaling follows Celery's queue" "" \
        "$(grep -E 'group(: |_name=)main' kubernetes.out)"

    reserve_port
    export port
    start_redis "$tmp/$language/redis/s" --port "$port" --aclfile "$PWD/deploy-stint/secrets/users.acl"
    containers_check compose.out
    containers_check kubernetes.out
    kill_hard "$redis"
}

# A folder stands for /, and these functions for the system's programs.
in_sys() {
    sed -E "s#(^|[ =>@]|=-)/(etc|run|var|srv|usr/bin)/#\\1$sys/\\2/#g"
}
system_steps() ( # LINES [KIND]
    chown() { :; }
    usermod() { :; }
    systemd-sysusers() { :; }
    systemd-tmpfiles() { :; }
    systemctl() { :; }
    install() {
        set -- "${@/#prometheus/$(id -un)}"
        command install "${@/#stint/$(id -gn)}"
    }
    set -e
    eval "$(steps "${2:-systemd}" | in_sys | sed -n "$1")"
)

# token_check: a person and Prometheus get into the broker of the host in $sys
token_check() {
    local unit=$sys/stint-broker.service file variables prometheus port
    mapfile -t variables < <(sed -n 's/^Environment=//p' "$unit"; cat "$sys/etc/stint/broker.env")
    local -x "${variables[@]}"
    broker_with_login own_token
    file=$(grep -o '/[a-z/]*/broker-token' systemd.steps | in_sys)
    exits "the steps name the dashboard's token" 0 \
        curl -fsS -H "Authorization: Bearer $(<"$file")" "${url%/}/api/v1/tasks"

    mkdir "$sys/etc/prometheus"
    system_steps '/^install/p' monitoring
    equal "the step for Prometheus' token" 0 $?
    equal "that token cannot read tasks" 403 "$(curl -s -o /dev/null -w '%{http_code}' \
        -H "Authorization: Bearer $(<"$sys/etc/prometheus/stint-token")" "${url%/}/api/v1/tasks")"
    file=${url#http://}
    in_sys <deploy-stint/monitoring/prometheus.yml |
        sed "s/127.0.0.1:7420/${file%/}/; s/15s/1s/" >"$tmp/prometheus.yml"
    cp "$tmp/prometheus.yml" deploy-stint/monitoring/prometheus.yml
    exits "Prometheus reads its files" 0 sh -ec "$(steps monitoring | grep ^promtool)"
    reserve_port
    prometheus --config.file deploy-stint/monitoring/prometheus.yml --storage.tsdb.path "$tmp/series" \
        --web.listen-address "127.0.0.1:$port" >"$tmp/prometheus.log" 2>&1 </dev/null &
    prometheus=$!
    pids+=("$prometheus")
    is_scraped() { curl -fs "http://127.0.0.1:$port/api/v1/query?query=stint_up" | grep -q '"value"'; }
    until_true 60 "Prometheus scrapes the broker" is_scraped
    kill_hard "$prometheus"
    kill_hard "$broker_pid"
    cp "$root/deploy/prometheus/prometheus.yml" deploy-stint/monitoring
}

systemd_check() {
    local sys=$tmp/$language/sys units=$tmp/$language/sys/etc/systemd/system program unit
    local user=stint-client scheme=unix variables
    mkdir -p "$sys"/{etc/{redis,stint},run/redis,var/lib/{redis,stint},srv,usr/bin} "$units" \
        .venv/bin node_modules/.bin
    ln -s "$PWD" "$sys/srv/my-shop"
    for program in .venv/bin node_modules/.bin "$sys/usr/bin"; do
        ln -s "$STINT" "$program"
    done
    system_steps '1,/restart redis/p'
    equal "$language: the steps for Redis" 0 $?
    in_sys <"$sys/etc/redis/redis.conf" >"$sys/redis.conf"
    start_redis "$sys/run/redis/redis.sock" "$sys/redis.conf"
    # shellcheck disable=SC2016
    system_steps '/^password()/,$p'
    equal "$language: the other steps for systemd" 0 $?
    for unit in "$units"/*; do
        in_sys <"$unit" >"$sys/${unit##*/}"
    done
    exits "$language: systemd reads the units" 0 systemd-analyze verify --man=no "$sys"/*.service
    equal "and warns of nothing" "" "$(grep -F "$sys" <<<"$errout")"

    unit=$sys/my-shop-worker.service
    contains "a task that runs out of memory does not end the service" \
        $'\nOOMPolicy=continue\n' "$(<"$unit")"
    mapfile -t variables <"$(sed -n 's/^EnvironmentFile=-//p' "$unit")"
    # shellcheck disable=SC2046
    env -C "$(sed -n 's/^WorkingDirectory=//p' "$unit")" "${variables[@]}" \
        $(sed -n 's/%H/host/; s/^ExecStart=//p' "$unit") >"$tmp/worker.log" 2>&1 </dev/null &
    pid=$!
    pids+=("$pid")
    [ "$language" != celery ] || user=operator scheme=socket
    task_check "$language, systemd" \
        "$scheme://$user:$(sed -n "s/^$user //p" "$sys/etc/redis/passwords")@$sys/run/redis/redis.sock"
    [ "$language" != programs ] || token_check
    kill_hard "$redis"
}

for words in "python --python tasks --archive" "node --node tasks.mjs" "celery --celery shop:app" programs; do
    language=${words%% *}
    # shellcheck disable=SC2086
    project_make $words
    images_check
    systemd_check
done

# ---- Monitoring, and the schemas -----------------------------------------------------

cmp "$root/deploy/grafana/stint.json" deploy-stint/monitoring/grafana.json || fail "the dashboard"
exits "kustomize reads the monitoring" 0 kustomize build deploy-stint/monitoring
echo "$out" >monitoring.out
contains "it has a ServiceMonitor" "kind: ServiceMonitor" "$out"
sed '1,/^spec:/d' deploy-stint/monitoring/prometheusrule.yaml >rules.yaml
exits "the PrometheusRule has rules" 0 promtool check rules rules.yaml
equal "they are all alerts" "$(cat "$root"/deploy/prometheus/*.yaml | grep -c -e '- alert:')" \
    "$(grep -c -e '- alert:' rules.yaml)"
exits "all manifests fit Kubernetes' schemas" 0 \
    "${check[@]}" schemas "$tmp"/*/*/kubernetes.out monitoring.out
[ "$out" -ge 20 ] || fail "only $out objects"

# ---- What is there -------------------------------------------------------------------

exits "a second init" 0 stint init compose
equal "writes nothing" "" "$(grep ^written <<<"$out")"
echo mine >deploy-stint/Dockerfile
rm deploy-stint/compose.yaml
exits "a file with another text" 1 stint init compose --json
contains "is named" deploy-stint/Dockerfile "$errout"
equal "and stays" mine "$(<deploy-stint/Dockerfile)"
contains "the others are written" '"deploy-stint/compose.yaml":"written"' "$out"

# ---- The application's own files -----------------------------------------------------

mkdir "$tmp/django" && cd "$tmp/django" || fail "no folder"
printf '*.pem' >.dockerignore
for kind in compose kubernetes systemd; do
    exits "init $kind --django" 0 stint init "$kind" --django
done
equal "each kind serves Django" 4 "$(grep -rl -e --django deploy-stint | wc -l)"
equal "autoscaling follows its queue" "" "$(grep -rE 'group(: |_name=)main' deploy-stint)"
equal "the .dockerignore is extended, once" $'*.pem\ndeploy-stint/secrets\n!vendor-stint' \
    "$(<.dockerignore)"
equal "and no other replaces it" ./.dockerignore "$(find . -name '*dockerignore')"
git init -q && git add -A && git -c user.name=test -c user.email=test@localhost commit -qm all &&
    git clone -q . ../clone && cd ../clone || fail "no clone"
deploy-stint/users deploy-stint/secrets && deploy-stint/secrets-for-compose || fail "no secrets"
equal "a clone stages no password" "add 'deploy-stint/.env'" "$(git add -An)"
for lock in "yarn.lock:yarn add stint@file:" "pnpm-lock.yaml:pnpm add "; do
    touch "${lock%%:*}"
    exits "with ${lock%%:*}" 0 stint init compose --node a.js --dir ../node
    contains "the steps use its package manager" "    ${lock#*:}./vendor-stint/" "$out"
done

# ---- Other folders, and wrong input --------------------------------------------------

mkdir "$tmp/app" && cd "$tmp/app" || fail "no folder"
echo KEY=mine >.env
for way in .:. a/b/:../.. "$tmp/beside:../app"; do
    exits "--dir ${way%:*}" 0 stint init compose --dir "${way%:*}" --python a --python b
    equal "leads back" "    context: ${way#*:}" "$(grep context: "${way%:*}/compose.yaml")"
done
contains "both modules are served" '"--python=a,b"' "$(<Dockerfile)"
./users secrets && ./secrets-for-compose && ./secrets-for-compose || fail "no secrets"
equal "the application's .env is kept" "KEY STINT_USER" "$(cut -d= -f1 .env | xargs)"

# shellcheck disable=SC2016
for words in "" helm "compose systemd" "compose --python a --node b" "compose --node /a.js" \
    'compose --celery $a' "compose --django --celery a" "compose --dir="; do
    # shellcheck disable=SC2086
    exits "init $words" 2 stint init $words
done
[ ! -e deploy-stint ] || fail "wrong input has written files"
exits "a file in place of the folder" 1 stint init systemd --dir .env
passed
