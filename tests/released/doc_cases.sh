# SPDX-License-Identifier: MIT
# shellcheck shell=bash
# Follows a release's doc_lib.sh. Each command of a page becomes a case, so that
# one output with other words does not hide the rest of the page.
eval "released_$(declare -f compare)"

json_string() {
    local text=${1//\\/\\\\}
    text=${text//\"/\\\"}
    text=${text//$'\n'/\\n}
    printf '"%s"' "${text//[[:cntrl:]]/ }"
}

compare() { # command, expected, got
    local outcome=passed said
    said=$(released_compare "$@" 2>&1) || outcome=failed
    commands=$((commands + 1))
    echo "[[$(json_string "\$ $1")], \"$outcome\", $(json_string "$said")]" \
        >>"$RELEASED_CASES"
}
