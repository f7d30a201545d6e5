#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# lua/join links modules, refuses wrong ones, and gives a script only the modules
# that its verb needs. The number of modules and names has no limit.
. "$(dirname "$0")/../lib.sh"
lua=$tmp/lua

# module FILE LINE...
module() {
    mkdir -p "$(dirname "$lua/$1")"
    printf '%s\n' "${@:2}" >"$lua/$1"
}
begin() {
    rm -rf "$lua"
    module base/a.lua 'local a = {}' 'a.ONE, a.TWO = 1, 2' \
        'function a.upper(text) return string.upper(text) end' 'return a'
    module base/b.lua "local a = require 'base.a'" "local TWO = require('base.a').TWO" \
        'local b = {}' "b.TEXT = a.upper('a.none -- require') .. TWO -- a.nothing" 'return b'
    module base/unused.lua 'local unused = {}' 'return unused'
    module verbs/look/hello.lua '-- FLAGS: no-writes' "local b = require 'base.b'" \
        'return function(KEYS, ARGV)' '    return b.TEXT .. ARGV[1]' 'end'
    cp "$here"/../../lua/{join,link.awk} "$lua"
}
# refused WHAT MESSAGE FILE SED
refused() {
    begin
    sed -i "$4" "$lua/$3"
    exits "$1" 1 sh "$lua/join"
    contains "the message" "$2" "$errout"
    equal "no library is printed" "" "$out"
}
r() {
    redis-cli -s "$tmp/redis.sock" "$@"
}
start_redis "$tmp/redis.sock"

begin
equal "the library loads" stint "$(sh "$lua/join" | r -x FUNCTION LOAD)"
equal "its function runs, with its flag" "A.NONE -- REQUIRE2!" "$(r FCALL_RO stint_hello 0 !)"
exits "scripts are written" 0 sh "$lua/join" scripts "$tmp"
equal "a script runs" "A.NONE -- REQUIRE2?" "$(r --eval "$tmp/hello.lua" , '?')"
equal "it has only its own modules" "base.a base.b verbs.look.hello" \
    "$(grep -oP "^sources\['\K[^']+" "$tmp/hello.lua" | xargs)"

sed -i "s/^local b = {}/& error('it has run')/" "$lua/base/b.lua"
sed -i 's/b.TEXT/(ARGV[2] and b.TEXT or "")/' "$lua/verbs/look/hello.lua"
sh "$lua/join" scripts "$tmp"
equal "a script runs no module that the call does not use" "?" "$(r --eval "$tmp/hello.lua" , '?')"
contains "but those that it uses" "it has run" "$(r --eval "$tmp/hello.lua" , '?' 1)"

module base/c.lua '-- a comment' "    local c = {'  --', \"\\\"--'\", '[[\\\\'} -- it's \"[[" '' $'\treturn c \r' 'return c'
equal "comments and indentation go, and lines and strings stay" \
    "|local c = {'  --', \"\\\"--'\", '[[\\\\'}||return c|return c" \
    "$(sh "$lua/join" | grep -A5 -F "sources['base.c']" | tail -n 5 | paste -sd '|')"
for text in 'a.X = [[' 'a.X = [=[ -- ]=]' '--[[' "a.X = 'a -- \\\\"; do
    refused "$text" "lua/base/a.lua:2: write strings in quotes" base/a.lua "2i $text"
done
refused "a line like the linker's" "clients cut the library" base/a.lua '2s/^/  sources[1] = 1 /'
refused "going through a module" "base.a does not offer its table as a whole" \
    base/b.lua '3s/{}/{next(a)}/'
refused "a cycle" "a cycle: base.a -> base.b -> base.a" \
    base/a.lua "1i local b = require 'base.b'"
refused "an unknown module" "lua/base/b.lua:1: there is no module base.c" \
    base/b.lua "1s/base.a/base.c/"
refused "a name that is not offered" "lua/verbs/look/hello.lua:4: base.b does not offer WORD" \
    verbs/look/hello.lua "s/b.TEXT/''..b.WORD/"
refused "the same in a require" "lua/base/b.lua:2: base.a does not offer THREE" \
    base/b.lua "2s/).TWO/).THREE/"
refused "the same in the module itself" "lua/base/a.lua:3: base.a does not offer lower" \
    base/a.lua "s/string.upper/a.lower/"
refused "a require in another form" "lua/verbs/look/hello.lua:4: write: local NAME" \
    verbs/look/hello.lua "s/b.TEXT/require(ARGV[2])/"
refused "a module that returns nothing" "lua/base/unused.lua: a module ends with" \
    base/unused.lua "/^return/d"
refused "a verb without flags" "a verb has a line -- FLAGS:" verbs/look/hello.lua 1d

begin
mkdir "$lua/many"
for i in $(seq 250); do
    printf 'local m = {}\nm.N = %d\nreturn m\n' "$i" >"$lua/many/m$i.lua"
done
module verbs/look/last.lua '-- FLAGS:' "local m = require 'many.m250'" \
    'return function() return m.N end'
equal "250 more modules load" stint "$(sh "$lua/join" | r -x FUNCTION LOAD REPLACE)"
equal "and run" 250 "$(r FCALL stint_last 0)"
passed
