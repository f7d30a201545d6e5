# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# A PostgreSQL of the test's own, on a unix socket. PGHOST, PGUSER and PGDATABASE
# name it. Sourced behind lib.sh.
postgres_bin=$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
[ -x "$postgres_bin/initdb" ] || fail "no PostgreSQL: run deploy/packages test-all"
export PGHOST=$tmp/pg PGUSER=postgres PGDATABASE=postgres
unset PGPORT PGSERVICE
mkdir "$PGHOST"
as_postgres=(env)
if [ "$(id -u)" -eq 0 ]; then # PostgreSQL refuses to run as root
    as_postgres=(setpriv --reuid nobody --regid nogroup --clear-groups)
    chmod o+x "$tmp"
    chown nobody "$PGHOST"
fi
(cd / && "${as_postgres[@]}" "$postgres_bin/initdb" --no-sync --auth trust \
    --username postgres --no-locale --encoding UTF8 "$PGHOST/data") \
    >"$tmp/postgres.log" 2>&1 || fail "initdb"

sql() {
    "$postgres_bin/psql" -AtXqc "$1"
}
postgres_up() {
    (cd / && exec "${as_postgres[@]}" "$postgres_bin/postgres" -D "$PGHOST/data" \
        -k "$PGHOST" -h '' -F) >>"$tmp/postgres.log" 2>&1 &
    postgres=$!
    pids+=("$postgres")
    until_true 30 "PostgreSQL answers" "$postgres_bin/pg_isready" -q
}
# Drops all connections, as a restart does. Call it before the test ends.
postgres_down() {
    kill -INT "$postgres"
    ended "$postgres" 30
}
