#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# stint schedules import: what it prints is synchronized, and a worker runs the
# commands as cron would.
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || fail "no directory"

# pick EXPRESSION: of the JSON in $out, which is called j
pick() {
    python3 -c "import json, sys; j = json.load(sys.stdin); print($1)" <<<"$out"
}

json_ids() {
    grep -o '^{"id":"[^"]*' | sort
}

cat >./crontab <<'END'
# m h dom mon dow command
MAILTO=ops
WORD = " two $words "
# Say it
# once a year
0 0 1 1 * echo "[$WORD]" 100\% {id} {a.b} "${LEAK:-clean}" "$PWD" $(cat) >said
CRON_TZ=Europe/Rome
WORD=later
#0 0 * * * disabled
@yearly /bin/cat >letter%Dear all,%%50\% off

0	0  1 1 *	/bin/cat >/dev/null
END
exits "a crontab" 0 env TZ=Asia/Tokyo "$STINT" schedules import crontab --config worker.json
equal "its schedules" '{"id":"echo-8d635f24","function":"echo-8d635f24","cronline":"0 0 1 1 *","timezone":"Asia/Tokyo","group_name":"cron","timeout":315360000,"max_crashes":1}
{"id":"cat-d0a00a3d","function":"cat-d0a00a3d","cronline":"@yearly","timezone":"Europe/Rome","group_name":"cron","timeout":315360000,"max_crashes":1}
{"id":"cat-c6ff78e1","function":"cat-c6ff78e1","cronline":"0 0 1 1 *","timezone":"Europe/Rome","group_name":"cron","timeout":315360000,"max_crashes":1}' "$out"
contains "MAILTO is named" "crontab:2: warning: MAILTO is not carried over" "$errout"
contains "and the PATH" "crontab:6: warning: the jobs get PATH=/usr/bin:/bin" "$errout"
contains "and CRON_TZ" "crontab:7: warning: CRON_TZ moves the times" "$errout"
equal "the configuration is private" 600 "$(stat -c %a worker.json)"
echo "$out" >schedules.jsonl
exits "a configuration is not overwritten" 2 "$STINT" schedules import crontab --config worker.json

# Version 0.3 has made ids of comments and arguments.
sed 's/echo-8d635f24/say/g; s/cat-d0a00a3d/cat/g; s/cat-c6ff78e1/cat-2/g; s/,"max_crashes":1//' schedules.jsonl >old.jsonl
exits "an earlier import is in Redis" 0 "$STINT" schedules sync old.jsonl --owner cron
exits "sync takes the file" 0 "$STINT" schedules sync schedules.jsonl --owner cron
equal "and leaves one schedule for each job" "$(json_ids <schedules.jsonl)" "$("$STINT" list --json | json_ids)"
mkdir user
HOME=$tmp/user LEAK=leaked worker w
for id in echo-8d635f24 cat-d0a00a3d; do
    exits "$id is queued" 0 "$STINT" queue-task $id --group cron --wait
done
# shellcheck disable=SC2016
equal "variables, braces, the directory and an empty input" \
    '[ two $words ] 100% {id} {a.b} clean '"$tmp/user" "$(<user/said)"
equal "the input behind %" $'Dear all,\n\n50% off\n.' "$(cat user/letter && echo .)"

cat >secrets <<'END'
# mysqldump -uroot -phunter2 old
@daily /usr/bin/mysqldump -uroot -phunter2 shop
@weekly /usr/bin/mysqldump -uroot -phunter2 shop
# old: 0 3 * * * pg_dump hunter2
@daily A=hunter2 B="x hunter2" pg_dump hunter2/x
@daily A=$(echo hunter2) pg_dump
@daily A=x\ hunter2 pg_dump
@daily login;hunter2%hunter2
END
exits "commands with passwords" 0 "$STINT" schedules import secrets --json --timezone UTC --user-column no
equal "get ids of the program and a digest" "mysqldump-D mysqldump-D-2 pg-dump-D job-D job-D login-D" \
    "$(pick "*[s['id'] for s in j['schedules']]" | sed -E 's/[0-9a-f]{8}/D/g')"
equal "and the schedules have no password" False "$(pick "'hunter2' in str(j['schedules'])")"
contains "an id that depends on the order is named" "warning: an earlier job" "$errout"

printf '17 * * * * root cd / && run-parts /etc/cron.hourly\r\n@daily app report\r\n' >system
exits "a user column" 0 "$STINT" schedules import system --json --group web --timezone UTC
equal "its users and commands" "['web'] [('root', 'cd / && run-parts /etc/cron.hourly'), ('app', 'report')]" \
    "$(pick "j['worker']['groups'], [(t['user'], t['setenv']['CRON_COMMAND']) for t in j['worker']['tasks'].values()]")"
contains "the guess is told" "read as a user; if that is wrong, pass --user-column no" "$errout"
exits "the guess is overruled" 0 "$STINT" schedules import system --user-column no --timezone UTC
contains "the configuration is on stderr" '"CRON_COMMAND": "app report"' "$errout"

printf '%s\n' '@daily postgres pg_dump x' '@daily deploy /opt/clean' >copied
exits "users of another host" 0 "$STINT" schedules import copied --timezone UTC
contains "are warned of" "pass --user-column yes" "$errout"

printf '%s\n' '# m h dom mon dow user  command' '@daily mirror -n -q update' >headed
exits "a comment names the user column" 0 "$STINT" schedules import headed --json --timezone UTC
equal "and cron's flags are no command" "[('mirror', 'update')]" \
    "$(pick "[(t['user'], t['setenv']['CRON_COMMAND']) for t in j['worker']['tasks'].values()]")"

printf '%s\n' '0 0 * January,may Sunday-WEDNESDAY a' '*/90 1-5/100,7 */31 * */10 b' >lax
exits "what only cron reads" 0 "$STINT" schedules import lax --json --timezone UTC
equal "is rewritten, with a warning for the step" \
    "['0 0 * Jan,may Sun-WED', '*/60 1-5/24,7 */31 * */7'] [1, 2]" \
    "$(pick "[s['cronline'] for s in j['schedules']], [n['line'] for n in j['notes']]")"

printf '%s\n' '61 * * * * a' '* * *' '@daily good' 'CRON_TZ=Nowhere/Atall' '@daily b' >wrong
exits "wrong lines" 1 "$STINT" schedules import wrong --json --timezone UTC
equal "are named, and the rest is printed" "[1, 2, 3, 4, 5] ['good-145834ac']" \
    "$(pick "[n['line'] for n in j['notes']], [s['id'] for s in j['schedules']]")"
printf '%s\n' PATH=/bin '*/10 * * * * * poll' '@daily good' >seconds
exits "a field for seconds" 1 "$STINT" schedules import seconds --json --timezone UTC
contains "is left out" "seconds:2: left out: the job has six fields" "$errout"
equal "and a PATH of its own gets no note" 1 "$(pick "len(j['notes'])")"
printf '%s\n' PATH=/bin '@reboot app start' '@daily app backup &' '@daily app good' >lost
exits "jobs that would not do their work" 1 "$STINT" schedules import lost --json --timezone UTC --user-column yes
contains "@reboot is left out" "lost:2: left out: Stint has no @reboot" "$errout"
contains "and so is a user's job in the background" "lost:3: left out: Stint would end" "$errout"
equal "the rest is printed" 1 "$(pick "len(j['schedules'])")"
seq 1001 | sed 's/^/@daily job/' >long
exits "too many jobs" 1 "$STINT" schedules import long --config long.json --timezone UTC
contains "the first that does not fit" "long:1001: left out" "$errout"
exits "no job" 1 "$STINT" schedules import /dev/null --timezone UTC
exits "a file without an end" 2 "$STINT" schedules import /dev/zero --timezone UTC
exits "an unknown zone" 2 "$STINT" schedules import crontab --timezone Nowhere/Atall

# This takes a command that fills the empty /etc, and then imports.
# shellcheck disable=SC2016
on_host=(env -u TZ unshare -rm sh -c
    'mount -t tmpfs none /etc && "$@" && exec "$0" schedules import lax --json' "$STINT")
if unshare -rm true 2>/dev/null; then
    exits "a host whose zone has no name" 2 "${on_host[@]}" cp /usr/share/zoneinfo/Asia/Tokyo /etc/localtime
    contains "must be told it" "pass --timezone" "$errout"
    exits "a host without a zone" 0 "${on_host[@]}" true
    equal "has UTC" UTC "$(pick "j['schedules'][0]['timezone']")"
else
    echo "skipped: a host without a named zone needs a namespace for mounts"
fi
passed
