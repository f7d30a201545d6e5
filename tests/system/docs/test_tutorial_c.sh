#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Follows docs/tutorial/c.md with this build, and checks the other blocks of C for new users.
. "$(dirname "$0")/../lib.sh"
. "$here/doc_lib.sh"
build=$(dirname "$STINT")
[ -e "$build/libstint-memory.so" ] || skip_all "the testing mode is not built"
no_embedded
doc_start tutorial/c.md
docs=${doc%/tutorial/*}

# Step 1, but for the compilation.
rm bin/stint
while read -r line; do
    line=${line//build\/release/$build}
    eval "${line//\$HOME/$tmp}" >install.log 2>&1 || fail "$line"
done < <(grep -E '^    (cmake --install|export)' "$doc")
contains "step 1 has installed the program" "$tmp/.local/" "$(command -v stint)"
manual=$tmp/.local/share/doc/stint
exits "and the manual" 0 cmp "$doc" "$manual/docs/tutorial/c.md"
exits "which has no dead link" 0 "$PYTHON" -B "$here/../lint/links.py" "$manual"

export CFLAGS="-Wall -Werror"
doc_pause=0 # the page waits for what it starts
doc_run
equal "every command has run" "$(grep -c '^\$ ' "$doc")" $((commands + ${#pids[@]}))
exits "a name that is not UTF-8 is refused" 1 build/checkout 6 $'M\xfcller'
exits "a second checkout fails" 1 build/checkout 1 ada
equal "a second checkout sends no second mail" 1 "$(stint list --id receipt-1 | grep -c COMPLETED)"

equal "the README's lines are the tutorial's" "" "$(sed -n '/^```c$/,/^```$/{/^```/!p}' "$docs/../README.md" |
    while read -r line; do grep -qF -- "$line" "$doc" || echo "$line"; done)"

sed -n '/^```c$/,/^```$/{/^```/!p}' "$docs/guides/from-web2py.md" >newest.c
cat >>newest.c <<'END'
int main(void)
{
    struct stint_err err = STINT_ERR_INIT;
    struct newest n = {.name = "nightly"};
    return find_newest(stint_open(NULL, &err), &n, &err) < 0 || puts(n.id) < 0;
}
END
for task in nightly:old nightly:new nightly-eu:other; do
    stint queue-task report --task-name "${task%:*}" --id "${task#*:}" >/dev/null
done
PKG_CONFIG_PATH=$(dirname "$(find "$tmp/.local" -name stint.pc)")
export PKG_CONFIG_PATH
# shellcheck disable=SC2046
exits "the search of from-web2py.md compiles" 0 cc -Wall -Werror -o newest newest.c \
    $(pkg-config --cflags --libs stint) -Wl,-rpath,"$PKG_CONFIG_PATH/.."
equal "and finds the newest task with exactly that name" new "$(./newest)"
fsck_clean
doc_stop
passed
