# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# The worker's functions for the golden data of features, see README.md. Source it
# after tests/system/lib.sh.
#   note WORD   appends WORD to the file "noted"
#   need WORD   the same, but fails until the file "up" exists
#   hold WORD   the same, but runs until that file exists
#   steps       saves, waits for a signal, and returns the signal's data
#   later       continues once, after a minute
# shellcheck disable=SC2154 # tmp is set by lib.sh

feature_groups='"limits", "breaker", "unique", "batches", "wide", "declared", "steps", "sealed"'

write_feature_worker() {
    cat >"$tmp/steps.sh" <<'END'
[ "$2" != null ] && { echo "[$1,$2]" >&3; exit; }
echo '{"state": 7, "signal": true}' >&3
exit 75
END
    cat >"$tmp/later.sh" <<'END'
[ "$1" != null ] && { echo "$1" >&3; exit; }
echo '{"state": 8, "after": 60}' >&3
exit 75
END
    cat >"$tmp/worker.json" <<END
{"concurrency": 8, "groups": [$feature_groups], "tasks": {
  "note": {"exec": ["sh", "-c", "echo \$0 >>$tmp/noted; echo '\\"'\$0'\\"' >&3",
                    "{args.0}"]},
  "need": {"exec": ["sh", "-c", "test -e $tmp/up && echo \$0 >>$tmp/noted",
                    "{args.0}"]},
  "hold": {"exec": ["sh", "-c",
      "until test -e $tmp/up; do sleep 0.2; done; echo \$0 >>$tmp/noted", "{args.0}"]},
  "heir": {"exec": ["sh", "-c", "echo heir-of-\$0 >>$tmp/noted",
                    "{parents.sealed-done.result}"]},
  "steps": {"exec": ["sh", "$tmp/steps.sh", "{step.state}", "{step.signal}"],
            "steps": true},
  "later": {"exec": ["sh", "$tmp/later.sh", "{step.state}"], "steps": true}}}
END
}
