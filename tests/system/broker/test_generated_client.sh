#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# redocly accepts the document that a broker serves, and a program with the types
# of openapi-typescript compiles and works. The tools come from npm.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/../broker.sh"
. "$here/../pins/env"
cd "$tmp" || exit 1
export REDOCLY_TELEMETRY=off REDOCLY_SUPPRESS_UPDATE_NOTICE=true
PATH=$tmp/node_modules/.bin:$PATH

cp "$here"/../openapi/* .
npm ci --ignore-scripts --no-audit --no-fund --prefer-offline >npm.log 2>&1 ||
    fail "npm ci"
broker generated --base-path /stint
curl -sf --compressed -o openapi.json "$url/api/v1/openapi.json" || fail "curl"
# Each operation describes its errors as "default", not as 4XX.
redocly lint --extends recommended-strict --skip-rule operation-4xx-response \
    openapi.json || fail "redocly"
openapi-typescript openapi.json -o stint.d.ts || fail "openapi-typescript"
# The errors of a task that was queued are meant to be empty.
equal "fields that accept nothing" ' errors: Record<string, never>;' \
    "$(grep -E '^ +\w+\??: Record<string, never>' stint.d.ts | tr -s ' ')"
tsc --strict --skipLibCheck --target es2022 --module nodenext client.ts || fail "tsc"
equal "the program" 'QUEUED {"to":"Ada"} 1' "$(node client.js "$url")"
passed
