#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The package for Go: its linters and tests, its pages as a user follows them, and one
# workflow across TypeScript, Python and Go.
# MANY=1 adds the race detector, which compiles Go's libraries again.
. "$(dirname "$0")/../lib.sh"
. "$here/nodes.sh"
. "$here/doc_lib.sh"

root=$(cd "$here/../.." && pwd)
. "$root/tests/pins/go"
staticcheck=$("$here/../fetch" staticcheck)/bin/staticcheck || exit
typescript=$("$here/../fetch" node-tools)/node_modules || exit
[ -z "${MANY:-}" ] || export CGO_ENABLED=1 CC=gcc GOFLAGS="-race $GOFLAGS"
doc_start packages/go.md
doc_clients

# in_package WHAT COMMAND...
in_package() {
    env -C "$root/client/go" "${@:2}" >"$tmp/go.out" 2>&1 || fail "$1: $(cat "$tmp/go.out")"
    ok "$1 (at $SECONDS s)"
}
env -C "$root/client/go" go mod download || {
    echo "skipped: the modules of Go could not be downloaded"
    exit 77
}
equal "gofmt" "" "$(gofmt -l "$root/client/go" "$root/bench/peers" "$here/clients")"
in_package "go vet" go vet ./...
in_package "staticcheck" "$staticcheck" ./...
in_package "its tests are built" go test -c -o "$tmp/go.test"

in_package "stinttest" go test -count=1 -vet=off ./stinttest
in_package "stintotel" go test -C stintotel -count=1 .

bash "$here/upgrade/golden_go.sh" || fail "the golden workflows"
bash "$here/clients/languages/run.sh" || fail "the three languages"
if [ -n "${MANY:-}" ]; then
    GO_CLIENT=$tmp/go.test LANES=2 ONLY=${ONLY-"work='return'"} \
        bash "$here/combinations/test_combinations.sh" || fail "the combinations"
fi
exits "the library is loaded" 0 "$STINT" stats
in_package "its tests pass" "$tmp/go.test" -test.timeout 5m
# shellcheck disable=SC2119 # It needs no options.
cluster_start
cp "$here/../vectors/seal.keys" keys && chmod 600 keys
exits "a cluster gets the library" 0 "$STINT" library load --url "$STINT_URL"
in_package "and there with encryption" STINT_URL="$STINT_URL" STINT_KEY_FILE="$tmp/keys" \
    "$tmp/go.test" -test.timeout 5m
unset STINT_URL

# ---- The package's page, with the package from a git URL ---------------------------

mkdir -p origin.git/client
cp -r "$root/client/go" origin.git/client
git -C origin.git init -q -b main
git -C origin.git add .
git -C origin.git -c user.name=test -c user.email=test@stint.invalid commit -qm test
# Git takes the folder for that URL, so that nothing is sent anywhere.
export GIT_ALLOW_PROTOCOL=https:file GIT_CONFIG_COUNT=1
export GIT_CONFIG_KEY_0="url.$tmp/origin.insteadOf" GIT_CONFIG_VALUE_0=https://git.invalid/stint
mkdir app
cd app || fail "no folder"
awk '/^```go/ { on = 1; next } /^```/ { exit } on' "$doc" >main.go
exits "a new module" 0 go mod init app
exits "names the git URL" 0 go mod edit -replace stint.invalid/stint=git.invalid/stint.git/client/go@main
cp "$root/client/go/go.sum" .
exits "and installs the package" 0 env GOPRIVATE=git.invalid/stint.git go mod tidy
doc_run
doc_stop

# ---- The tutorial, with the package from a folder ----------------------------------

mkdir "$tmp/tutorial"
(
    cd "$tmp/tutorial" || fail "no folder"
    doc=$root/docs/tutorial/go.md doc_pause=0
    cp "$root/client/go/go.sum" .
    while read -r line; do
        exits "$line" 0 sh -c "${line//PATH\/TO\/CHECKOUT/$root}"
    done < <(sed -n 's/^    \(go mod\)/\1/p' "$doc")
    trap doc_stop EXIT
    doc_run
) || fail "the tutorial"

# ---- One workflow across three languages -------------------------------------------

cat >main.go <<'END'
package main

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"stint.invalid/stint"
)

type Summary struct{ Words []string }

var publish = stint.Remote[string, string]("publish")

var approve = stint.Define("approve", func(ctx context.Context, s Summary) (string, error) {
	last, _ := stint.Step(ctx, "last", func(context.Context) (string, error) { return s.Words[1], nil })
	return last, stint.Sleep(ctx, "think", time.Millisecond)
})

var order = stint.Define("order", func(ctx context.Context, _ int) (bool, error) {
	if change := os.Getenv("CHANGE"); change == "step" || change == "patched" && stint.Patched(ctx, "mail", "go") {
		stint.Step(ctx, "mail", func(context.Context) (int, error) { os.Exit(9); return 0, nil })
	}
	_, err := stint.WaitFor[bool](ctx, "go", stint.Forever)
	return stint.Patched(ctx, "late", "ship"), err
})

// A debugger stops the process in the same way.
var breakpoint = stint.Define("breakpoint", func(ctx context.Context, _ struct{}) (int, error) {
	os.WriteFile("stopped", nil, 0o600)
	syscall.Kill(os.Getpid(), syscall.SIGSTOP)
	for _, err := os.Stat("continued"); err != nil; _, err = os.Stat("continued") {
		time.Sleep(10 * time.Millisecond)
	}
	return stint.RunOf(ctx).Attempt, ctx.Err()
}, stint.WithTimeout(time.Hour))

func main() {
	ctx := context.Background()
	if len(os.Args) == 1 {
		panic(stint.Serve(ctx, stint.Worker{Functions: []stint.Served{approve, breakpoint, order}, Flags: []string{"--name", "go"}}))
	}
	client, _ := stint.Open("")
	job, _ := publish.Queue(ctx, client, os.Args[1])
	for entry, err := range stint.Follow[string](ctx, job, 0) {
		fmt.Println(entry.Value, err)
		if err := job.Signal(ctx, "mark", "!"); err != nil {
			panic(err)
		}
	}
	fmt.Println(job.Wait(ctx))
}
END
cat >model.py <<'END'
import stint

@stint.task
def summarize(text, count):
    return {"words": text.split()[:count]}
END
cat >web.mts <<'END'
import {remote, task} from 'stint';

const summarize = remote<[text: string, count: number], {words: string[]}>('summarize');
const approve = remote<[summary: {words: string[]}], string>('approve');

task('publish', async (run, text: string) => {
    const word = await run.call('approval', approve, await run.call('summary', summarize, text, 2));
    run.emit(word);
    return word.toUpperCase() + await run.waitFor<string>('mark');
});
END
exits "Go builds" 0 go build -o app .
exits "TypeScript compiles" 0 "$typescript/.bin/tsc" --strict --skipLibCheck --module nodenext --target es2022 \
    --typeRoots "$typescript/@types" --types node web.mts
"$STINT" worker --python model --processes 1 2>"$tmp/python.log" &
pids+=($!)
"$STINT" worker --node web.mjs --processes 1 2>"$tmp/node.log" &
pids+=($!)
./app 2>"$tmp/go.log" &
go_worker=$!
pids+=("$go_worker")
equal "a workflow runs across all three" $'holds <nil>\nHOLDS! <nil>' "$(timeout 120 ./app 'Redis holds the truth')"

# ---- A check of new code ------------------------------------------------------------

"$STINT" queue-task order --id order --args '[1]' >/dev/null
has_paused() { [[ $(test_redis HGET '{stint:main}:state' order) == QUEUED*' at='* ]]; }
until_true 30 "a workflow has paused" has_paused
exits "check finds nothing in unchanged code" 0 "$STINT" check -- ./app
exits "nor behind a patch" 0 env CHANGE=patched "$STINT" check -- ./app
exits "but a new step" 1 env CHANGE=step "$STINT" check -- ./app
contains "which it names" '1 would run `mail`, although it stands at `go`' "$out"
"$STINT" queue-task order --id wrong --args '["text"]' --start-time +1h >/dev/null
exits "and arguments that do not fit" 1 "$STINT" check -- ./app
contains "of this task" main/wrong "$out"
"$STINT" signal order --name go >/dev/null
exits "a patch that is reached later" 0 "$STINT" wait order
contains "is true" '"result":true,' "$("$STINT" task-status order --json --output)"

# ---- A breakpoint -------------------------------------------------------------------

"$STINT" queue-task breakpoint --id breakpoint >/dev/null
is_stopped() { [ -e stopped ] && grep -q '^State:.T' "/proc/$go_worker/status"; }
until_true 30 "the program stands still" is_stopped
lease() { test_redis ZRANGE '{stint:main}:workers' 0 -1 WITHSCORES | grep -A 1 '^go\.'; }
before=$(lease)
is_renewed() { [ "$(lease)" != "$before" ]; }
until_true 30 "while its worker keeps the lease" is_renewed
touch continued
kill -CONT "$go_worker"
exits "and then its run goes on" 0 "$STINT" wait breakpoint
contains "as the first attempt" '"result":1,' "$("$STINT" task-status breakpoint --json --output)"
passed
