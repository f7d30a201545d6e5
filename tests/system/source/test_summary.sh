#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The last line of tests/run tells every failure and every skip, however a test
# reports it, and CI accepts only the skips that may_skip names.
. "$(dirname "$0")/../lib.sh"
cd "$tmp" || fail "no directory"
cp "$here/../summary.py" .
echo 'cmocka : test_f.* : it has a reason' >may_skip

cat >one.py <<'END'
import unittest
class One(unittest.TestCase):
    def test(self):
        self.skipTest("of Python")
END
echo "require('node:test')('a', {skip: 'of Node'}, () => {})" >one.cjs
cat >CTestTestfile.cmake <<'END'
add_test(good true)
add_test(bad false)
add_test(wordy sh -c "seq 999; echo FAILED: the cause; seq 999; false")
add_test(absent ./absent)
add_test(whole sh -c "echo skipped: of all; exit 77")
add_test(mute sh -c "exit 77")
add_test(part echo "skipped: of a part")
add_test(cmocka echo "[  SKIPPED ] test_few")
add_test(python python3 -B -m unittest -v one)
add_test(node node --test --test-reporter=tap one.cjs)
set_tests_properties(whole mute PROPERTIES SKIP_RETURN_CODE 77)
END

# summary CI STATUS TESTS: the last line to $last
summary() {
    rm -f report.xml
    ctest -R "^($3)\$" --output-junit report.xml >/dev/null 2>&1
    exits "$3 with CI=$1" "$2" env CI="$1" python3 -B summary.py 7 report.xml
    last=${out##*$'\n'}
}

summary true 0 good
equal "all is well" "tests/run took 7 s: 1 passed, 0 failed, 0 skipped" "$last"
for name in bad absent none; do
    summary '' 1 $name
    contains "it counts as failed" "0 passed, 1 failed" "$last"
done
summary '' 1 wordy
contains "the summary repeats the cause" "    FAILED: the cause" "$out"
for pair in "whole:of all" "mute:it gives no reason" "part:of a part" \
    "python:of Python" "node:of Node"; do
    summary '' 0 "${pair%:*}"
    contains "the last line says why" "1 skipped in whole or in part (1: ${pair#*:})" "$last"
    summary true 1 "${pair%:*}"
    contains "CI names the skip" "tests/may_skip lacks: ${pair#*:}" "$out"
done
summary true 0 cmocka
contains "a skip that is allowed" "0 failed, 1 skipped in whole or in part (1: it has a" "$last"
passed
