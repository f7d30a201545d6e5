#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# queue-task with exports, lists, options for all rows and the times of spreadsheets; and
# the warnings about unknown functions, unused groups and an empty URL.
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || fail "no directory"

echo '{"groups": ["main", "mails"], "tasks": {"say": {"exec": ["echo", "{vars.Name}"]},
    "echo": {"exec": ["echo", "{args}"]}}}' >worker.json
worker w
exits "the worker is there" 0 "$STINT" queue-task say --group mails --vars '{"Name":1}' --wait

# ---- Exports ---------------------------------------------------------------

printf '\xef\xbb\xbf;;\r\nid;Name;E-Mail\r\n007;"Ann; Co";a@b\r\n;;\r\n8;\r\n' >customers.csv
exits "a dry run" 0 "$STINT" queue-task say --file customers.csv --dry-run \
    --vars '{"n":1.10,"id":0}' --tag a,b --priority 5
equal "columns are vars" '{"vars":{"id":"007","Name":"Ann; Co","E-Mail":"a@b","n":1.10},"function":"say","priority":5,"tags":["a","b"]}
{"vars":{"id":"8","Name":"","E-Mail":"","n":1.10},"function":"say","priority":5,"tags":["a","b"]}' "$out"
equal "nothing is queued" "" "$("$STINT" list --group main --json)"
exits "an export" 0 "$STINT" queue-task say --file customers.csv --batch b
equal "without a warning" "" "$errout"
first=${out%%$'\n'*}
exits "its first task runs" 0 "$STINT" wait "$first"
contains "with its cell" "Ann; Co" "$("$STINT" task-status "$first" --output | grep ^output)"
printf 'email\nb;c@d\n' >one.csv
exits "one column" 2 "$STINT" queue-task say --file one.csv --dry-run
contains "keeps its semicolons" 'b;c@d' "$out"
printf ',Name\n0,Ann\n' >pandas.csv
exits "an index of pandas" 0 "$STINT" queue-task say --file pandas.csv --dry-run
equal "is left out" '{"vars":{"Name":"Ann"},"function":"say"}' "$out"
contains "with a warning" "the first column has no name" "$errout"
printf '"","function"\n"1","say"\n' >r.csv
exits "an index of R, in a file of tasks" 0 "$STINT" queue-task --file r.csv --dry-run
equal "is left out, too" '{"function":"say"}' "$out"
printf 'Name,\nAnn,1\n' >nameless.csv
exits "another column without a name" 2 "$STINT" queue-task say --file nameless.csv
printf 'Label,Key,Label,Label\na,J-1,,b\n,J-2\n' >jira.csv
exits "columns of one name" 0 "$STINT" queue-task say --file jira.csv --dry-run
equal "make a list" '{"vars":{"Label":["a","b"],"Key":"J-1"},"function":"say"}
{"vars":{"Label":[],"Key":"J-2"},"function":"say"}' "$out"
names_cause() { # WHAT, the file, a part of the message
    printf '%b' "$2" >cause.csv
    exits "$1" 2 "$STINT" queue-task say --file cause.csv --dry-run
    contains "is named" "$3" "$errout"
}
names_cause "addresses without a header" 'ann@example.org\nbob@example.org\n' "looks like data"
names_cause "numbers without a header" 'Ann,4711\nBob,4712\n' "looks like data"
names_cause "UUIDs without a header" '0b9e6a52-7f3c-4d1e-9a55-c0ffee123456\n' "looks like data"
names_cause "the header of a file of tasks" 'id,args.0\na,1\n' "also those named args."
names_cause "a column with an option's name" 'email,limits\na,api/acme\n' "named like an option"
exits "braces in an option" 2 "$STINT" queue-task say --file cause.csv --limit 'api/{email}' --dry-run
contains "are named" 'limits: all tasks get ["api/{email}"] as it is written' "$errout"
task_is() { # WHAT, the cell limits, the cell start_time, a part of the task, the exit status
    printf 'function,limits,start_time\nsay,"%s",%s\n' "$2" "$3" >row.csv
    exits "$1" "${5:-0}" "$STINT" queue-task --file row.csv --dry-run
    contains "is read" "$4" "$out"
}
task_is "a key with blanks" 'db api/Müller & Söhne, mail/a' now '["db","api/Müller & Söhne","mail/a"]'
equal "without a doubt" "" "$(grep -e --yes <<<"$errout")"
task_is "a name behind a key" 'api/Acme Corp' now '["api/Acme","Corp"]' 2
contains "is named" 'row.csv:2: Corp is read as a limit of its own' "$errout"
contains "with the remedy" 'name the column limit' "$errout"
printf 'function,start_time\nsay,46450.39583\n' >row.csv
exits "a spreadsheet's number for a date" 2 "$STINT" queue-task --file row.csv
contains "is named" "seconds since 1970" "$errout"
task_is "a blank between two keys" 'api/Novo A/S' now '["api/Novo","A/S"]' 2
contains "is named, too" 'A/S is read as a limit of its own' "$errout"
printf 'function,limit,limit\nsay,"api/Smith, Bank of New York",db\nsay,api/Novo A/S,\n' >row.csv
exits "columns with one limit each" 0 "$STINT" queue-task --file row.csv --dry-run
equal "keep their keys whole" '{"function":"say","limits":["api/Smith, Bank of New York","db"]}
{"function":"say","limits":["api/Novo A/S"]}' "$out"
printf 'cus_Nffr\ncus_Zq3a\n' >row.csv
contains "a terminal is told of the first row" "the vars, beginning with cus_Nffr" \
    "$(python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' \
        "$STINT" queue-task say --file row.csv --dry-run </dev/null)"
names_cause "a whole task in an export" '{"args": [1]}\n' "all members become vars"
exits "a comma behind a key" 0 "$STINT" queue-task say --limit 'api/acme, db' --dry-run
contains "is named" 'is read as ["api/acme, db"]' "$errout"
names_cause "a title" 'Customers\nName,Town\nAnn,Rome\n' "is a title"
names_cause "a title above semicolons" 'Customers\nName;Town\nAnn;Rome\n' "is a title"
names_cause "a decimal comma between commas" 'Name,Sum\nAnn,1,50\n' "decimal comma"
names_cause "a decimal comma in a number" 'Name;Sum:json\nAnn;1,50\n' "decimal point"
exits "one id for all rows" 2 "$STINT" queue-task say --file customers.csv --id x
exits "a wrong option for all rows" 2 "$STINT" queue-task say --file customers.csv --vars '[1]'
printf 'Name,sum\nAnn,1\nTotal,1\n' >sum.csv
exits "an export with a sum" 2 "$STINT" queue-task say --file sum.csv --dry-run
contains "is warned of" 'sum.csv:3: the row "Total"' "$errout"
printf 'Amount (EUR, net);Name\n1,50;Ann\n' >mixed.csv
exits "two kinds of separators" 2 "$STINT" queue-task say --file mixed.csv --dry-run
contains "are warned of" "separators of two kinds" "$errout"
sed -i '1i sep=;' mixed.csv
exits "the file chooses one" 0 "$STINT" queue-task say --file mixed.csv --dry-run
equal "which counts" '{"vars":{"Amount (EUR, net)":"1,50","Name":"Ann"},"function":"say"}' "$out"
printf 'function,args.0\nsay,a\n' >tasks-as-export.csv
exits "a file of tasks with a FUNCTION" 2 "$STINT" queue-task say --file tasks-as-export.csv --dry-run
contains "is warned of" "all columns become vars" "$errout"

printf '%s\n' '{"function":"say","args":[0.10],"priority":1}' '{ "function" : "say" }' >own.jsonl
exits "options for a file of tasks" 0 "$STINT" queue-task --file own.jsonl --priority 2 --disabled --dry-run
equal "a task's own option wins" '{"function":"say","args":[0.10],"priority":1,"disabled":true}
{"function":"say","priority":2,"disabled":true}' "$out"
exits "a dry run of one task" 0 "$STINT" queue-task say --id dry --dry-run
equal "prints it" '{"function":"say","id":"dry"}' "$out"
exits "and does not queue it" 1 "$STINT" task-status dry
exits "a dry run with an id that is taken" 2 "$STINT" queue-task say --id "$first" --dry-run
contains "says so" "already there" "$errout"

# ---- Lists -----------------------------------------------------------------

reads=(sh -c 'exec "$@" <"$0"') # FILE, a command that gets it as its input
for names in 'r/a\nr/b\n' 'r/a\n' 'r/a,1\nr/b\n' 'r/a\nr/b,1\n' \
    'Jones, Bob.pdf\nSmith, Ann.pdf\nz.pdf\n' 'a, b\nc\nd, e\n'; do
    printf '%b' "$names" >names.txt
    for file in names.txt -; do
        exits "$names in $file is no table" 2 "${reads[@]}" names.txt "$STINT" queue-task say --file $file --group doubted
        contains "and the remedy is named" "use --lines" "$errout"
    done
done
printf 'Name\nAnn\n' | tee column.txt column.CSV >column.tsv
for table in column.CSV column.tsv "column.txt --yes"; do
    # shellcheck disable=SC2086
    exits "$table is a table" 0 "$STINT" queue-task say --dry-run --file $table
    equal "with one column" '{"vars":{"Name":"Ann"},"function":"say"}' "$out"
done
printf 'Name,Town\nAnn,Rome\n\n \nBob,\n' >table.txt
exits "a table with empty cells and lines" 0 "${reads[@]}" table.txt "$STINT" queue-task say --file - --dry-run
printf 'Name,Town\nAnn,Rome\nBob\n' >short.csv
exits "a named table with a short row" 0 "$STINT" queue-task say --file short.csv --dry-run
printf '\xef\xbb\xbfa,b\r\n\r\n \t\n {"é"} \n007' >names.txt
exits "a list" 0 "${reads[@]}" names.txt "$STINT" queue-task say --lines - --priority 1 --dry-run
equal "has a task for each line" '{"args":["a,b"],"function":"say","priority":1}
{"args":[" {\"é\"} "],"function":"say","priority":1}
{"args":["007"],"function":"say","priority":1}' "$out"
printf 'a\r\nb\0\0 \0' >nuls.txt
exits "a list with NULs" 0 "${reads[@]}" nuls.txt "$STINT" queue-task say --lines - --null --dry-run
equal "keeps each other byte" '{"args":["a\r\nb"],"function":"say"}
{"args":[" "],"function":"say"}' "$out"
printf 'a\n\n\xe9\n' >latin.txt
while IFS='|' read -r words cause; do
    # shellcheck disable=SC2086
    exits "$words" 2 "$STINT" queue-task $words --group doubted
    contains "is refused" "$cause" "$errout"
done <<'END'
say --lines nuls.txt|add --null
say --lines names.txt --null|leave out --null
say --lines latin.txt|latin.txt:3: args: is not UTF-8
say --lines names.txt --args [1]|--lines goes with none
say --file nuls.txt --null|--null goes with --lines
--lines names.txt|needs a FUNCTION
END
seq 120 | "$STINT" queue-task echo --lines - --tag list | xargs "$STINT" wait || fail "the tasks of a list"
exits "a list of outputs" 0 "$STINT" list --tag list --json --output
equal "has them all" "$(seq 120)" "$(grep -oP '"output":"\K\d+' <<<"$out" | sort -n)"
exits "only in JSON" 2 "$STINT" list --output

# ---- Times -----------------------------------------------------------------

printf '%s\n' function,start_time,timezone 'say,2027-03-04 09:30' 'say,2027/7/4 9:30:05 PM' \
    'say,2027-03-04 09:30:00+0000' 'say,2027-03-04,Asia/Tokyo' 'say,2027-03-28 02:30' \
    'say,2027-10-31 02:30' 'say,2027-03-04T12:30:00.25 AM -05' >times.csv
exits "times of spreadsheets" 0 "$STINT" queue-task --file times.csv --timezone Europe/Rome --dry-run
equal "are read in their zones" "03-04T08:30:00.000 07-04T19:30:05.000 03-04T09:30:00.000 \
03-03T15:00:00.000 03-28T01:00:00.000 10-31T00:30:00.000 03-04T05:30:00.250" \
    "$(grep -oP '2027-\K[^Z]*' <<<"$out" | xargs)"
exits "without a zone" 2 "$STINT" queue-task --file times.csv
contains "it asks for one" "times.csv:2: start_time: 2027-03-04 09:30 has no zone" "$errout"
exits "a time as an option" 0 "$STINT" queue-task say --id later \
    --start-time '2097-03-04 09:30' --timezone Europe/Rome
equal "is read, too" 2097-03-04T08:30:00.000Z "$(field next_run_time later)"
equal "in a filter" later "$("$STINT" list --from '2097-03-04 09:30' --until '2097/3/4 9:30 AM' \
    --timezone Europe/Rome | cut -d ' ' -f 1)"
equal "with an offset" later "$("$STINT" list --from '2097-03-04 08:30 +0000' | cut -d ' ' -f 1)"
equal "for a cronline" 2027-03-04T10:00:00+01:00 \
    "$("$STINT" cron next @hourly --from '2027-03-04 09:30' --timezone Europe/Rome --count 1)"
exits "a date with its year last" 2 "$STINT" queue-task say --start-time 04/03/2027 --timezone UTC
contains "is not guessed" "is ambiguous" "$errout"
exits "a day that does not exist" 2 "$STINT" queue-task say --start-time '2027-02-30 09:30' --timezone UTC

# ---- Warnings --------------------------------------------------------------

echo function,id >none.csv
for file in none.csv /dev/null; do
    exits "$file has no tasks" 0 "$STINT" queue-task --file $file
    contains "and says so" "the file has no tasks" "$errout"
done
printf 'function,vars.Name\nsay,a\nTotal,1\n' >total.csv
printf 'Name,Weight\n,kg\nAnn,60\nBob,"7,5"\n' >units.csv
printf 'ann@example.org\nbob@example.org\n' >headless.csv
printf 'Name\nAnn\nBob\n' >names.csv
for doubtful in "--file total.csv" "say --file sum.csv" "say --file units.csv" \
    "say --file headless.csv" "say --file names.csv --unique k"; do
    # shellcheck disable=SC2086
    exits "$doubtful" 2 "$STINT" queue-task $doubtful --group doubted
    contains "is refused" "nothing was queued; if the file is meant like this, pass --yes" "$errout"
done
equal "and queues nothing" "" "$("$STINT" list --group doubted --json)"
exits "a context is JSON, and no template" 0 \
    "$STINT" queue-task say --file names.csv --context '{"a": 1}' --group context
exits "a last row Total" 0 "$STINT" queue-task --file total.csv --yes
equal "is warned of" \
    "stint: total.csv:3: warning: no live worker of the group main knows the function Total" "$errout"

exits "one unique key for all rows" 0 "$STINT" queue-task say --file sum.csv --unique k --disabled --yes
contains "is warned of" "1 of 2 tasks are duplicates" "$errout"

! "$STINT" group mian --pause --retention 60 2>refusal || fail "a misspelt group is paused"
contains "pausing a misspelt group is refused" "nobody has used the group mian" "$(cat refusal)"
! "$STINT" group mian --pause 2>refusal || fail "the refused call has changed the group"
exits "unless it is new" 0 "$STINT" group fresh --pause --new
equal "which needs no warning" "" "$errout"
exits "a misspelt group" 0 "$STINT" group mian
contains "the nearest one is named" "the group mian before; the nearest one is main" "$errout"
exits "a limit in a misspelt group" 0 "$STINT" limit api --running 1 --group mailz
contains "has the same warning" "the nearest one is mails" "$errout"
exits "a purge of a misspelt group" 0 "$STINT" group emails --purge --yes
contains "has it, too" "the nearest one is mails" "$errout"
exits "a task for a misspelt group, at a terminal" 0 python3 -c \
    'import pty, sys; pty.spawn(sys.argv[1:])' "$STINT" queue-task say --group mials
contains "has it as well" "the nearest one is mails" "$out"
exits "a name that is like no other" 0 "$STINT" group video
equal "gets no suggestion" "stint: warning: nobody has used the group video before" "$errout"
exits "a new group in parts" 0 "$STINT" group wide --parts 2
[[ $errout != *warning* ]] || fail "it is warned of: $errout"
exits "a group in use" 0 "$STINT" group mails --pause
equal "has none" "" "$errout"

for command in "queue-task say --id astray" "worker --drain --python none" "broker --listen 127.0.0.1:0"; do
    # shellcheck disable=SC2086
    exits "$command with an empty STINT_URL" 2 env STINT_URL= timeout 20 "$STINT" $command
    contains "is refused" "STINT_URL is empty" "$errout"
done
exits "an empty --url" 2 env STINT_URL="unix://$STINT_HOME/redis/redis.sock" \
    "$STINT" queue-task say --id astray --url ''
contains "does not stand for STINT_URL" "--url has no value" "$errout"
exits "neither has queued a task" 1 "$STINT" task-status astray
passed
