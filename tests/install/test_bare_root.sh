#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Installs the wheel and the npm archive in a bare Debian 12, and runs the first
# tasks of the manual there. Their Redis accepts only TLS, has neither CONFIG nor
# FUNCTION, and fails over behind one name. Exit 77: it needs root and debootstrap.
# STINT_BARE_ROOT may name a tar file of such a root, which saves making one.
if [ "$(id -u)" -ne 0 ] || ! command -v debootstrap >/dev/null; then
    echo "skipped: this needs root and debootstrap"
    exit 77
fi
. "$(dirname "$0")/lib.sh"

bare=$tmp/root
mkdir "$bare"
# Each command has a /proc of its own, so that no mount outlives it.
# shellcheck disable=SC2016
enter=(unshare -m sh -c 'mount -t proc proc "$0/proc" && exec chroot "$@"' "$bare")
root_make() {
    debootstrap --variant=minbase bookworm "$bare" &&
        cp /etc/hosts /etc/resolv.conf "$bare/etc" &&
        "${enter[@]}" "$bare" env -u TMPDIR DEBIAN_FRONTEND=noninteractive sh -c \
            'apt-get update && apt-get install -y --no-install-recommends \
            -o Dpkg::Options::=--force-unsafe-io ca-certificates'
}
if [ -n "${STINT_BARE_ROOT:-}" ]; then
    tar xf "$STINT_BARE_ROOT" -C "$bare"
else
    root_make
fi >"$tmp/root.log" 2>&1 </dev/null || fail "the root cannot be made"
packages_find
interpreters=$("$root/tests/fetch" interpreters) || exit
mkdir -p "$bare$interpreters"
cp -a "$interpreters/." "$bare$interpreters"
path=$interpreters/bin:/usr/bin:/bin
equal "the root has no compiler, Redis, hiredis, libevent or jansson" "" \
    "$(find "$bare/usr/bin" "$bare/usr/lib" -name cc -o -name gcc -o -name cmake \
        -o -name redis-server -o -name 'libhiredis*' -o -name 'libevent*' \
        -o -name 'libjansson*')"

# A user without rights, who reaches the registries as this host does.
home=$bare/home/user
mkdir -p "$home/dist"
cp -r "$app"/. "$home"
cp "$dist"/stint* "$home/dist"
quietly git clone "$dist/work/checkout" "$home/checkout"
cp /etc/ssl/certs/ca-certificates.crt "$home/registries.crt"
sed -n '/^<!-- file: shop.py/,/^```$/p' "$root/docs/packages/python.md" | sed '1,2d;$d' >"$home/tasks.py"
sed -n '/^\/\/ tasks.mjs/,/^```/{/^```/q;p}' "$root/docs/packages/node.md" >"$home/tasks.mjs"
echo '{"private": true}' >"$home/package.json"
chown -R 1000:1000 "$home"
user=("${enter[@]}" --userspec=1000:1000 "$bare" env -i -C /home/user
    HOME=/home/user "PATH=$path" LC_ALL=C.UTF-8)
install=("${user[@]}" PIP_CERT=/home/user/registries.crt
    NODE_EXTRA_CA_CERTS=/home/user/registries.crt)
quietly "${user[@]}" python3 -m venv venv

# client_alone COMMAND
client_alone() {
    exits "$1 of a checkout has no program" 127 "${user[@]}" "$1" --version
    contains "it says what is missing" "a C compiler, make, cmake" "$errout"
}
quietly "${install[@]}" venv/bin/pip install ./checkout
client_alone venv/bin/stint
quietly "${install[@]}" npm install --install-links ./checkout
client_alone node_modules/.bin/stint
quietly "${user[@]}" venv/bin/pip uninstall -y stint-queue redis
quietly "${user[@]}" npm uninstall stint

# first_tasks WHAT BIN OPTION FILE INTERPRETER...
first_tasks() {
    local inside
    service_start tls no-config no-function failover
    install -D -m 644 "$service/ca.crt" "$bare$service/ca.crt"
    export STINT_URL=$url
    inside=("${user[@]}" "STINT_URL=$url")
    exits "$1: the first task of docs/install.md" 0 "${inside[@]}" "PATH=$2:$path" \
        sh -ec "$(sed -n '/^    echo .{"tasks"/,/^$/p' "$root/docs/install.md"); kill \$!; wait \$!"
    contains "$1: its output" "Hello world" "$out"
    serve=("${inside[@]}" "$2/stint" worker "$3" "$4")
    stream=("${inside[@]}" "${@:5}")
    failover_survive "$1" "$home"
    unset STINT_URL
    service_stop
}
quietly "${install[@]}" venv/bin/pip install "dist/${wheel##*/}"
first_tasks "the wheel" venv/bin --python tasks venv/bin/python stream.py
quietly "${install[@]}" npm install "./dist/${archive##*/}"
exits "npx finds the program" 0 "${user[@]}" npx --no -- stint --version
first_tasks "the archive" node_modules/.bin --node tasks.mjs node stream.mjs
passed
