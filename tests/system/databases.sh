#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# databases.sh COMMAND...: runs the command with a PostgreSQL and a MariaDB of its own,
# on unix sockets. PGHOST, PGUSER and PGDATABASE name the one, and MYSQL_UNIX_PORT the
# other, which has the database "test" and no passwords.
. "$(dirname "$0")/lib.sh"
. "$here/postgres_lib.sh"

PATH=$PATH:/usr/sbin
command -v mariadbd >/dev/null || fail "no MariaDB: run deploy/packages test-all"
export MYSQL_UNIX_PORT=$tmp/mariadb.sock
mkdir -p "$tmp/mariadb/test"
mariadbd --no-defaults --user="$(id -un)" --datadir="$tmp/mariadb" --skip-networking \
    --socket="$MYSQL_UNIX_PORT" --skip-grant-tables --innodb-log-file-size=8M \
    --innodb-flush-log-at-trx-commit=0 >"$tmp/mariadb.log" 2>&1 &
pids+=($!)
postgres_up
until_true 60 "MariaDB answers" grep -q "ready for connections" "$tmp/mariadb.log"

"$@"
status=$?
postgres_down
exit "$status"
