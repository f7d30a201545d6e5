#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# TLS: who is let in, who is refused and what the
# message says, and work that goes through it. STINT: the program; SERVER: the
# server (redis-server). Row 61 of the catalogue, threat S25.
. "$(dirname "$0")/../lib.sh"
server=${SERVER:-redis-server}
redis_command=("$server")
unset STINT_TLS_CA STINT_TLS_CERT STINT_TLS_KEY STINT_TLS_NAME STINT_TLS_VERIFY \
    STINT_TLS_FINGERPRINT
cd "$tmp" || exit 1

# ---- Certificates ------------------------------------------------------------

new_key=(-newkey ec -pkeyopt ec_paramgen_curve:prime256v1) # RSA takes seconds
authority() { # NAME
    openssl req -x509 "${new_key[@]}" -nodes -keyout "$1.key" -out "$1.crt" \
        -days 30 -subj "/CN=Authority $1" 2>/dev/null || fail "openssl req"
}
certificate() { # NAME AUTHORITY SUBJECT-ALT-NAME [options]
    local name=$1 by=$2 san=$3
    shift 3
    [ $# -gt 0 ] || set -- -days 30
    openssl req "${new_key[@]}" -nodes -keyout "$name.key" -out "$name.csr" \
        -subj "/CN=$name" 2>/dev/null &&
        openssl x509 -req -in "$name.csr" -CA "$by.crt" -CAkey "$by.key" \
            -CAcreateserial -out "$name.crt" "$@" \
            -extfile <(echo "subjectAltName=$san") 2>/dev/null ||
        fail "certificate $name"
}
authority ours
authority theirs
certificate good ours DNS:localhost,IP:127.0.0.1
certificate named ours DNS:localhost
certificate other ours DNS:redis.example
certificate expired ours DNS:localhost,IP:127.0.0.1 -days 0 # OpenSSL 3.5 refuses -1
has_expired() {
    ! openssl verify -CAfile ours.crt expired.crt >/dev/null 2>&1
}
until_true 10 "a certificate has expired" has_expired
certificate client ours DNS:client
certificate stranger theirs DNS:client
mkdir cas && cp ours.crt cas && openssl rehash cas >/dev/null 2>&1

# ---- Servers -----------------------------------------------------------------

# serve NAME CERTIFICATE [options]: its port to $port, its pid to $served
serve() {
    local name=$1 cert=$2
    shift 2
    reserve_port
    serve_at "$name" "$cert" "$port" "$@"
}
serve_at() {
    local name=$1 cert=$2 at=$3
    shift 3
    start_redis "$tmp/dir-$name/s" --tls-port "$at" --appendonly yes \
        --tls-cert-file "$tmp/$cert.crt" --tls-key-file "$tmp/$cert.key" \
        --tls-ca-cert-file "$tmp/ours.crt" --tls-auth-clients no "$@"
    served=$redis
}
listens() {
    (exec 3<>"/dev/tcp/127.0.0.1/$1") 2>/dev/null
}
# refused WHAT PATTERN URL
refused() {
    exits "$1 is refused" 3 "$STINT" stats --url "$3"
    grep -Eq "$2" <<<"$errout" || fail "$1: no '$2' in '$errout'"
    ok "  and the message says so"
}

serve good good
good=$port
ca="tls_ca=$tmp/ours.crt"
exits "the right authority, by name" 0 \
    "$STINT" stats --url "rediss://localhost:$good?$ca"
exits "by address" 0 "$STINT" stats --url "rediss://127.0.0.1:$good/0?$ca"
exits "a directory of authorities" 0 \
    "$STINT" stats --url "rediss://localhost:$good?tls_ca=$tmp/cas"
exits "from the environment" 0 env STINT_TLS_CA="$tmp/ours.crt" \
    STINT_URL="rediss://localhost:$good" "$STINT" stats
refused "another authority" "certificate" \
    "rediss://localhost:$good?tls_ca=$tmp/theirs.crt"
contains "  naming the chain's fault" "refused" "$errout"
refused "the system's authorities" "certificate" "rediss://localhost:$good"
refused "a name that is not in it" "is for another name than redis.example" \
    "rediss://localhost:$good?$ca&tls_name=redis.example"
exits "no file of authorities" 2 \
    "$STINT" stats --url "rediss://localhost:$good?tls_ca=$tmp/none"
contains "  is named" "none: No such file" "$errout"
refused "plain redis:// to it" "" "redis://localhost:$good"

serve other other
refused "a certificate for another name" "is for another name than localhost" \
    "rediss://localhost:$port?$ca"
exits "unless that name is wanted" 0 \
    "$STINT" stats --url "rediss://localhost:$port?$ca&tls_name=redis.example"
exits "or only the chain is verified" 0 \
    "$STINT" stats --url "rediss://localhost:$port?$ca&tls_verify=ca"
serve expired expired
refused "an expired one" "expired" "rediss://localhost:$port?$ca"

# A certificate that nobody has signed: pin it, or say that nothing is verified.
authority self
serve self self --requirepass rosebud
self="rediss://:rosebud@localhost:$port"
fingerprint() {
    openssl x509 -in "$1.crt" -noout -sha256 -fingerprint | cut -d= -f2
}
refused "a self-signed one" "self.signed.*tls_fingerprint" "$self"
refused "with tls_verify=ca, too" "self.signed" "$self?tls_verify=ca"
exits "pinned" 0 "$STINT" stats --url "$self?tls_fingerprint=$(fingerprint self)"
exits "among others, from the environment" 0 env STINT_URL="$self" \
    STINT_TLS_FINGERPRINT="$(fingerprint good),$(fingerprint self)" "$STINT" stats
refused "another pin" "$(fingerprint self | tr -d : | tr A-F a-f)" \
    "$self?tls_fingerprint=$(fingerprint good)&tls_verify=none"
refused "a pin beside the right authority" "another fingerprint" \
    "rediss://localhost:$good?$ca&tls_fingerprint=$(fingerprint self)"
exits "not verified" 0 "$STINT" stats --url "$self?tls_verify=none"
exits "doctor" 0 "$STINT" doctor --url "$self?tls_verify=none"
contains "  warns of that" "certificate is not verified" "$out"
exits "as a service prints it" 0 \
    "$STINT" stats --url "valkeys${self#rediss}?ssl_cert_reqs=none"

# A plain server: never without TLS, and not for ever.
reserve_port
start_redis "$tmp/plain/s" --port "$port"
redis-cli -s plain/s CONFIG RESETSTAT >/dev/null
refused "a plain server" "speak TLS" "rediss://localhost:$port?$ca"
equal "  nothing was sent in the clear" 0 \
    "$(redis-cli -s plain/s INFO commandstats | grep -c 'auth\|ping')"

# TLS 1.1 is too old.
reserve_port
openssl s_server -accept "127.0.0.1:$port" -cert good.crt -key good.key -tls1_1 \
    -cipher 'ALL:@SECLEVEL=0' -quiet >old.log 2>&1 &
pids+=("$!")
until_true 10 "an old server listens" listens "$port"
refused "TLS 1.1" "no TLS with Redis" "rediss://localhost:$port?$ca"

# ---- Certificates of clients ---------------------------------------------------

serve mutual good --tls-auth-clients yes
mutual="rediss://localhost:$port?$ca"
refused "no certificate where one is wanted" "wants a client certificate" \
    "$mutual"
exits "the right one" 0 \
    "$STINT" stats --url "$mutual&tls_cert=$tmp/client.crt&tls_key=$tmp/client.key"
exits "the right one from the environment" 0 env STINT_TLS_CERT="$tmp/client.crt" \
    STINT_TLS_KEY="$tmp/client.key" "$STINT" stats --url "$mutual"
refused "a stranger's" "alert|our TLS certificate was refused" \
    "$mutual&tls_cert=$tmp/stranger.crt&tls_key=$tmp/stranger.key"
exits "a key of another one" 2 \
    "$STINT" stats --url "$mutual&tls_cert=$tmp/client.crt&tls_key=$tmp/good.key"

# Inside of a run: by the same files, or by copies for another user.
chmod 755 "$tmp"
chmod 600 client.key
echo "import stint; c = stint.Client(); print(c.queue_task('sh', id='python'))" \
    >client.py
cat >worker.json <<END
{"tasks": {"sh": {"exec": ["sh", "-c", "{args.0}"],
                  "setenv": {"PYTHONPATH": "$here/../../client/python"}}}}
END
if [ "$(id -u)" = 0 ]; then
    sed -i 's/"exec"/"user": "nobody", "may_queue": true, &/' worker.json
fi
inside="$mutual&tls_cert=client.crt&tls_key=client.key"
worker inside --url "$inside" --namespace inside
within() { # ID SCRIPT
    "$STINT" queue-task sh --id "$1" --args "[\"$2\"]" --url "$inside" \
        --namespace inside >/dev/null &&
        "$STINT" wait "$1" --url "$inside" --namespace inside >/dev/null ||
        fail "$1: $("$STINT" task-status "$1" --output --url "$inside" \
            --namespace inside)"
    ok "a task queues another: $1"
}
within program "cd / && $STINT queue-task sh --args '[\\\"true\\\"]'"
within python-client "$PYTHON $tmp/client.py"
kill "$worker_pid"
ended "$worker_pid" 10

# ---- Work ----------------------------------------------------------------------

token=$(printf 'rosebud%.0s' {1..1000})
serve work good --requirepass "$token"
work=$served
work_port=$port
echo "$token" >password
export STINT_URL="rediss://localhost:$port/2?$ca&password_file=$tmp/password"
# head -c limits what is printed: a run's output is bounded anyway.
cat >worker.json <<'END'
{"concurrency": 4, "tasks": {"big": {"exec": ["head", "-c", "60000", "/dev/zero"]},
 "sum": {"exec": ["sha256sum"]}}}
END
worker w
head -c 700000 /dev/zero | tr '\0' x >payload
{
    printf '{"function":"sum","args":["'
    cat payload
    printf '"]}\n'
    for _ in $(seq 200); do echo '{"function":"big"}'; done
} >tasks
"$STINT" queue-task --file tasks >ids 2>queue.log || fail "$(cat queue.log)"
exits "a task of 700 kB and 200 outputs of 60 kB pass" 0 \
    bash -c 'timeout 120 "$STINT" wait - <ids'
fsck_clean
# More than the sockets hold, to a server that takes nothing for a while.
for _ in $(seq 20); do head -n 1 tasks; done >large
kill -STOP "$work"
"$STINT" queue-task --file large >ids 2>queue.log &
queuer=$!
pids+=("$queuer")
sleep 0.5
kill -CONT "$work"
ended "$queuer" 30
equal "20 such tasks are queued" "0 20" "$ended_status $(wc -l <ids)"
exits "and run" 0 bash -c '"$STINT" wait - <ids'

# Another certificate meanwhile: the worker says so, and comes back.
kill_hard "$work"
serve_at work expired "$work_port" --requirepass "$token"
until_true 20 "the worker refuses an expired one" grep -q "expired" w.log
kill_hard "$served"
serve_at work good "$work_port" --requirepass "$token"
comes_back() {
    local id
    id=$("$STINT" queue-task big 2>/dev/null) &&
        "$STINT" wait "$id" --timeout 5 >/dev/null 2>&1
}
until_true 20 "and goes on with a good one" comes_back

# ---- A cluster, and sentinels ---------------------------------------------------

# Both announce an address, which the certificate does not have.
reserve_port
serve cluster named --cluster-enabled yes --tls-cluster yes \
    --tls-replication yes --cluster-announce-ip 127.0.0.1 \
    --cluster-port "$port"
timeout 5 "${server%server}cli" -h localhost -p "$port" --tls --cacert ours.crt \
    CLUSTER ADDSLOTSRANGE 0 16383 >/dev/null || fail "slots"
cluster="rediss+cluster://localhost:$port?$ca"
cluster_works() {
    "$STINT" queue-task big --url "$cluster" >/dev/null 2>cluster-client.log
}
until_true 20 "rediss+cluster:// works" cluster_works
exits "by another authority it does not" 3 \
    "$STINT" stats --url "rediss+cluster://localhost:$port?tls_ca=$tmp/theirs.crt"

serve primary named
primary=$port
reserve_port
cat >sentinel.conf <<END
port 0
tls-port $port
bind 127.0.0.1
dir $tmp
unixsocket $tmp/sentinel.sock
tls-cert-file $tmp/good.crt
tls-key-file $tmp/good.key
tls-ca-cert-file $tmp/ours.crt
tls-auth-clients no
tls-replication yes
sentinel monitor orders 127.0.0.1 $primary 1
END
start_redis "$tmp/sentinel.sock" "$tmp/sentinel.conf" --sentinel
exits "rediss+sentinel:// works" 0 \
    "$STINT" stats --url "rediss+sentinel://localhost:$port/orders?$ca"
exits "by another authority it does not" 3 "$STINT" stats \
    --url "rediss+sentinel://localhost:$port/orders?tls_ca=$tmp/theirs.crt"
passed
