# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# Follows docs/guides/outgrowing.md while a client queues tasks under a limit by
# customer. Each run notes its begin and its end in a file, so the judge needs no
# word of Redis. RATE tasks come a second, and at least TASKS between two steps.
# Sourced behind lib.sh.
. "$here/doc_lib.sh"
doc_start guides/outgrowing.md
doc_clients
ln -s "$here/../../deploy" deploy
export RATE=${RATE:-40} host=127.0.0.1 new_host=127.0.0.1
touch queued runs

cat >worker.json <<END
{"concurrency": 8, "tasks": {"note": {"exec": ["sh", "-c",
  "echo \$0 begins >>$tmp/runs; sleep 0.03; echo \$0 ends >>$tmp/runs", "{args.0}"]}}}
END

# block N: prints the page's Nth block of commands
block() {
    awk -v n="$1" '/```$/ {is_in = 0} is_in; /```sh$/ {is_in = ++seen == n}' "$doc"
}

# step N: runs that block, which stops at the first command that fails
step() {
    [ -n "$(block "$1")" ] || fail "the page has no block $1"
    exits "block $1 of the page" 0 bash -ec "$(block "$1")"
}

client_start() { # GROUP
    rm -f stop
    python3 "$here/cluster/customers.py" "$@" 2>>client.log &
    client=$!
    pids+=("$client")
}

client_stop() {
    touch stop
    ended "$client" 30
    equal "the client saw no error" 0 "$ended_status"
}

has_lines() { # FILE N
    ! gone "$client" || fail "the client has ended"
    [ "$(wc -l <"$1")" -ge "$2" ]
}

# grows FILE: waits until `queued` or `runs` has more lines
grows() {
    until_true 60 "$1 grows" has_lines "$1" $(($(wc -l <"$1") + ${TASKS:-16}))
}

all_have_ended() {
    [ "$("$STINT" stats --json | grep -o '"completed": *[0-9]*' |
        awk -F : '{n += $2} END {print n + 0}')" -ge "$(wc -l <queued)" ]
}

judge() {
    client_stop
    until_true 60 "all $(wc -l <queued) tasks complete" all_have_ended
    equal "each ran once, and those of a customer one after the other" "" "$(
        diff <(sort -s -k 1,1 queued | sed 's/.*/& begins\n& ends/') \
            <(sort -s -k 1,1 runs) | head
    )"
    fsck_clean
}
