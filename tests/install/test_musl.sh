#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Runs the static program of the wheel and of the npm archive in a root that has only
# musl and BusyBox. The test has a network of its own, with a name server and a Redis.
if [ "${1:-}" != inside ]; then
    unshare -rmn true || {
        echo "skipped: this needs namespaces"
        exit 77
    }
    exec unshare -rmn bash "$0" inside
fi
. "$(dirname "$0")/lib.sh"
packages_find
ip link set lo up || fail "no network"

bare=$tmp/root
mkdir -p "$bare"/{bin,dev,etc/ssl/certs,lib,proc,tmp,usr/bin,app/node_modules/{.bin,stint}}
cp /bin/busybox "$bare/bin" && cp /lib/ld-musl-* "$bare/lib" || fail "no BusyBox or musl"
quietly chroot "$bare" /bin/busybox --install -s /bin
ln -s /bin/env "$bare/usr/bin"
echo 'root:x:0:0::/tmp:/bin/sh' >"$bare/etc/passwd"
echo 'hosts: mdns4 [NOTFOUND=return] resolve' >"$bare/etc/nsswitch.conf"
echo 'nameserver 127.0.0.1' >"$bare/etc/resolv.conf"
echo '127.0.0.1 listed.test' >"$bare/etc/hosts"
# Each command has mounts of its own, so that none outlives it.
# shellcheck disable=SC2016
inside=(unshare -m sh -c 'mount --rbind /proc "$0/proc" && mount --rbind /dev "$0/dev" &&
    exec chroot "$0" /bin/env -i PATH=/bin HOME=/tmp "$@"' "$bare")

# ---- The packages --------------------------------------------------------------------

quietly python3 -m pip install --no-index --no-deps --no-compile --only-binary :all: \
    --platform "musllinux_1_1_$(uname -m)" --target "$bare/app" "$dist"/*musllinux*.whl
stint=/app/stint_program/bin/stint
tar xf "$archive" -C "$bare/app/node_modules/stint" --strip-components=1
ln -s ../stint/bin/stint.bin "$bare/app/node_modules/.bin/stint"
exits "npm's launcher finds the program" 0 "${inside[@]}" /app/node_modules/.bin/stint --version
rm -r "$bare/app/node_modules/stint/program"
platform=${platform_archive##*/}
platform=$bare/app/node_modules/${platform%-*}-musl
mkdir "$platform"
tar xf "$dist"/stint-linux-*-musl-*.tgz -C "$platform" --strip-components=1
exits "and that of the platform's package" 0 "${inside[@]}" /app/node_modules/.bin/stint --version
for folder in "$bare/app/stint_program" "$platform"; do
    for file in stint README libc/LGPL-2.1 libcrypt/LGPL-2.1 libcrypto/Apache-2.0 \
        lib{hiredis,event,jansson,ssl,z,zstd,gcc}/copyright; do
        [ -s "$folder/licenses/$file" ] || fail "$folder lacks the licence $file"
    done
done
ok "both have the licences"
licences=$(<"$root/cmake/bundle/license.spdx")
contains "a package with a program has more than Stint's licence" "AND LGPL-2.1" "$licences"
for file in "$dist"/stint*.{whl,tgz}; do
    case $file in
    *.whl) declared=$(busybox unzip -p "$file" '*/METADATA' |
        sed -n 's/^License-Expression: //p') ;;
    *) declared=$(tar xOf "$file" package/package.json | json_field license) ;;
    esac
    [[ $file = *-any.whl ]] && wanted=MIT || wanted=$licences
    equal "${file##*/} declares its licences" "$wanted" "$declared"
done

# ---- The program ---------------------------------------------------------------------

exits "without Redis" 1 "${inside[@]}" "$stint" embedded start
contains "it says how to get one" "apk add redis" "$errout"

python3 -c 'import socket
s = socket.socket(type=socket.SOCK_DGRAM)
s.bind(("127.0.0.1", 53))
print("ready", flush=True)
while True:
    query, asker = s.recvfrom(512)
    is_known = query[12:] == b"\5redis\4test\0\0\1\0\1"
    s.sendto(query[:2] + b"\x81\x80\0\1\0" + bytes([is_known, 0, 0, 0, 0]) + query[12:]
             + is_known * b"\xc0\x0c\0\1\0\1\0\0\0\0\0\4\x7f\0\0\1", asker)' >"$tmp/names.log" 2>&1 &
pids+=($!)
until_true 30 "the name server answers" grep -q ready "$tmp/names.log"
quietly openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test \
    -addext subjectAltName=DNS:redis.test,DNS:listed.test -keyout "$tmp/key" -out "$tmp/crt"
start_redis "$tmp/redis/s" --tls-port 6380 --tls-cert-file "$tmp/crt" --tls-key-file "$tmp/key" \
    --tls-auth-clients no
url=rediss://redis.test:6380
exits "TLS without the host's certificates" 3 "${inside[@]}" "$stint" stats --url $url
contains "it says what is missing" ca-certificates "$errout"
cp "$tmp/crt" "$bare/etc/ssl/certs/ca-certificates.crt"
exits "TLS to a name of the name server" 0 "${inside[@]}" "$stint" stats --url $url
exits "and to one of /etc/hosts" 0 "${inside[@]}" "$stint" stats --url rediss://listed.test:6380

cron=("$stint" cron next '0 12 1 7 *' --timezone Europe/Berlin)
exits "a time zone without tzdata" 1 "${inside[@]}" "${cron[@]}"
contains "it names the package" tzdata "$errout"
install -D {,"$bare"}/usr/share/zoneinfo/Europe/Berlin
exits "and with it" 0 "${inside[@]}" "${cron[@]}"
equal "it gives the same times as on this host" "$("$STINT" "${cron[@]:1}")" "$out"

echo '{"tasks": {"env": {"exec": ["env"]}}}' >"$bare/app/worker.json"
inside+=("STINT_URL=$url" LD_LIBRARY_PATH=/mine)
exits "a task is queued" 0 "${inside[@]}" "$stint" queue-task env --id env
exits "a worker runs it" 0 "${inside[@]}" "$stint" worker --config /app/worker.json --drain
exits "it has output" 0 "${inside[@]}" "$stint" task-status env --output
equal "its program sees the worker's environment" "HOME=/tmp LD_LIBRARY_PATH=/mine PATH=/bin" \
    "$(grep -oE '[A-Z_]+=.*' <<<"$out" | grep -v ^STINT_ | sort | xargs)"
passed
