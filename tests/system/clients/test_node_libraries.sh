#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# The package for Node.js works with the libraries that its manual names:
# node_libraries.mjs has the tests.
. "$(dirname "$0")/../lib.sh"
. "$here/redis_lib.sh"
. "$here/archives_lib.sh"
. "$here/clients/npm_lib.sh"

npm_install "$tmp/app" wasmoon-lua5.1@1 zod@4 valibot@1 pino@10 \
    @sentry/node@11 tsx@4 esbuild
cp "$here/clients/node_libraries.mjs" .
redis_up
redis_wait
node --test-reporter spec node_libraries.mjs || fail "node_libraries.mjs"
ok "the libraries work"
passed
