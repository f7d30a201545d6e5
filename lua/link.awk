# SPDX-License-Identifier: MIT
# The linker. lua/join runs it with the files of all modules. It prints the
# library, or writes a script for each verb into the folder $SCRIPTS.
#
# Redis has no `require`, so the library brings its own, and holds each file as
# the body of a function: line for line, but without comments and indentation.
# A module runs when a call first needs it: while Redis loads a library, it
# offers neither `string` nor `math`.
#
# The linker reads lines and does not parse Lua. lua/README.md shows the forms
# that it knows. It is written in awk, so that pip and npm need nothing else.
#
# core/redis/script_text.c, _connection/evalsha.py and evalsha.js cut the same scripts out
# of the library. They rely on the lines that begin with "sources[" and
# "redis.register_function", and on the list of modules in each function.

function fail(where, text) {
    print "lua/" where ": " text | "cat >&2"
    has_failed = 1
}

# Returns the line without its comment, and with empty strings. Leaves the
# comment in `comment`.
function code_of(line,    code) {
    code = comment = ""
    while (match(line, /--|'([^'\\]|\\.)*'|"([^"\\]|\\.)*"/)) {
        code = code substr(line, 1, RSTART - 1)
        if (substr(line, RSTART, 1) == "-") {
            comment = substr(line, RSTART)
            return code
        }
        code = code "''"
        line = substr(line, RSTART + RLENGTH)
    }
    return code line
}

# Returns the line as Redis gets it. That is right only if each string and
# comment ends in its line, and no line looks like one of the linker's own.
function stripped(line, code) {
    gsub(/''/, " ", code)
    if (code ~ /\[=*\[|['"]/ || comment ~ /^--\[=*\[/)
        fail(location, "write strings in quotes and comments with --, each within one line")
    line = substr(line, 1, length(line) - length(comment))
    sub(/^[ \t]+/, "", line)
    sub(/[ \t]+$/, "", line)
    if (line ~ /^(sources\[|redis\.register_function|end, flags=)/)
        fail(location, "clients cut the library at lines that begin like this")
    return line
}

# Remembers each TABLE.NAME of the code. check_uses() looks at them in the end.
function note_uses(code,    pair) {
    gsub(/\.\./, " ", code)
    while (match(code, /[A-Za-z_][A-Za-z0-9_]*\.[A-Za-z_][A-Za-z0-9_.]*/)) {
        split(substr(code, RSTART, RLENGTH), pair, ".")
        code = substr(code, RSTART + RLENGTH)
        note_use(pair[1], pair[2])
    }
}

# Remembers each table that the code counts or goes through. A stand-in (see loader) would seem empty.
function note_wholes(code,    table) {
    while (match(code, /(#|(pairs|next|unpack)\(|next, )[a-z_]+([^A-Za-z0-9_.[]|$)/)) {
        table = substr(code, RSTART, RLENGTH)
        code = substr(code, RSTART + RLENGTH)
        sub(/^(#|[a-z]+(\(|, ))/, "", table)
        sub(/[^a-z_]$/, "", table)
        note_use(table, "its table as a whole")
    }
}

function note_use(table, name) {
    use_module[++n_uses] = module
    use_table[n_uses] = table
    use_name[n_uses] = name
    use_location[n_uses] = location
}

# Reads "local ALIAS = require 'MODULE'" or "local X = require('MODULE').NAME".
function note_require(line,    word, n) {
    sub(/ *--.*/, "", line)
    if (line !~ /^local [A-Za-z0-9_]+ = require( '[a-z0-9_.]+'|\('[a-z0-9_.]+'\)\.[A-Za-z0-9_]+)$/) {
        fail(location, "write: local NAME = require 'folder.file'")
        return
    }
    split(line, word, "'")
    n = ++n_needs[module]
    need[module, n] = word[2]
    need_location[module, n] = location
    if (word[3] == "") {
        split(line, word, " ")
        alias[module, word[2]] = need[module, n]
    } else {
        alias[module, word[2]] = word[2]
        note_use(word[2], substr(word[3], 3))
    }
}

# Reads "function TABLE.NAME(" and "TABLE.NAME, TABLE.OTHER = ".
function note_definitions(code,    names, i) {
    sub(/^function /, "", code)
    sub(/ *[=(].*/, "", code)
    for (i = split(code, names, ", "); i > 0; i--)
        defined[module, names[i]] = 1
}

FNR == 1 {
    file = substr(FILENAME, 3)
    module = substr(file, 1, length(file) - 4)
    gsub("/", ".", module)
    modules[++n_modules] = module
    file_of[module] = file
}

{
    sub(/\r$/, "")
    gsub(/@LIBRARY_SHA1@/, ENVIRON["SHA1"])
    location = file ":" FNR
    code = code_of($0)
    text[module] = text[module] stripped($0, code) "\n"
    if (code ~ /(^|[^A-Za-z0-9_.])require([^A-Za-z0-9_]|$)/)
        note_require($0)
    else
        note_uses(code)
    note_wholes(code)
}

code ~ /^function [a-z_]+\./ || code ~ /^[a-z_]+\.[^(]* =/ { note_definitions(code) }
code ~ /^return function\(/ { is_function[module] = 1 }
code ~ /^return [a-z_]+ *$/ { own_table[module] = $2; alias[module, $2] = module }

# FUNCTION LIST describes a public verb by the first sentence of its file, and its arguments.
file ~ /^verbs\/public\// && about[module] !~ /\.( |$)/ {
    about[module] = about[module] substr($0, 3)
}

module in about && /^-- Arguments:/ {
    sub(/^ [a-z_]+: /, "", about[module])
    sub(/\. .*/, ".", about[module])
    description[module] = ", description=[=[" toupper(substr(about[module], 1, 1)) \
        substr(about[module], 2) substr($0, 3) "]=]"
}

/^-- FLAGS:/ {
    flags[module] = substr($0, 10)
    gsub(/[a-z-]+/, "'&'", flags[module])
}

function check_uses(    i, other) {
    for (i = 1; i <= n_uses; i++) {
        if (!((use_module[i], use_table[i]) in alias))
            continue
        other = alias[use_module[i], use_table[i]]
        if (other in file_of && !((other, own_table[other] "." use_name[i]) in defined))
            fail(use_location[i], other " does not offer " use_name[i])
    }
}

# Adds the module and all that it needs to `reached`. path: the modules that led here.
function visit(name, path,    i, other) {
    path = path name " -> "
    for (i = 1; i <= n_needs[name]; i++) {
        other = need[name, i]
        if (!(other in file_of))
            fail(need_location[name, i], "there is no module " other)
        else if (index(path, " " other " "))
            fail(need_location[name, i], "a cycle:" substr(path, index(path, " " other " ")) other)
        else if (!(other in reached))
            visit(other, path)
    }
    reached[name] = 1
}

function verb_of(name) {
    return sub(/^verbs\.(.*\.)?/, "", name) ? name : ""
}

function check_module(name,    verb) {
    verb = verb_of(name)
    if (verb == "" && own_table[name] == "")
        fail(file_of[name], "a module ends with: return TABLE")
    if (verb != "" && !(name in is_function && name in flags))
        fail(file_of[name], "a verb has a line -- FLAGS: and returns a function")
    if (verb != "" && verb in verbs)
        fail(file_of[name], "there is another verb " verb)
    verbs[verb] = 1
    if (!(name in reached))
        visit(name, " ")
}

# A script keeps no module from call to call. So there `require` returns a stand-in,
# and the module runs only when one of its names is read. Verbs are functions, and get none.
function loader() {
    return "local sources, loaded, IS_SCRIPT = {}, {}, not redis.register_function\n" \
        "local STAND_IN = {__index = function(stand_in, key)\n" \
        "    local module = sources[stand_in[1]]()\n" \
        "    loaded[stand_in[1]] = module\n" \
        "    setmetatable(stand_in, {__index = module})\n" \
        "    return module[key]\n" \
        "end}\n" \
        "local function require(name)\n" \
        "    if not loaded[name] then\n" \
        "        loaded[name] = IS_SCRIPT and string.sub(name, 1, 6) ~= 'verbs.'\n" \
        "            and setmetatable({name}, STAND_IN) or sources[name]()\n" \
        "    end\n" \
        "    return loaded[name]\n" \
        "end\n"
}

function source(name) {
    return "sources['" name "'] = function()\n" text[name] "end\n"
}

# Returns the body of a verb's function, and leaves its modules in `reached`.
#
# A script has no flags. But a full Redis lets it add data after its first
# write, so with allow-oom it begins by deleting keys.NONE, which never exists.
function body(name,    i, list, first) {
    split("", reached)
    visit(name, " ")
    for (i = 1; i <= n_modules; i++)
        if (modules[i] in reached)
            list = list " '" modules[i] "'"
    if (flags[name] ~ /allow-oom/)
        first = "if IS_SCRIPT then redis.pcall('DEL', (KEYS[1] or '') .. ':') end\n"
    return "-- modules:" list "\n" first "return require('" name "')(KEYS, ARGV)\n"
}

function print_library(    i, name) {
    printf "#!lua name=stint\n%s", loader()
    for (i = 1; i <= n_modules; i++)
        printf "%s", source(modules[i])
    for (i = 1; i <= n_modules; i++)
        if (verb_of(name = modules[i]) != "")
            printf "redis.register_function{function_name='stint_%s', " \
                "callback=function(KEYS, ARGV)\n%s\nend, flags={%s}%s}\n",
                verb_of(name), body(name), flags[name], description[name]
}

function write_script(name,    path, call, i) {
    path = ENVIRON["SCRIPTS"] "/" verb_of(name) ".lua"
    call = body(name)
    printf "%s", loader() > path
    for (i = 1; i <= n_modules; i++)
        if (modules[i] in reached)
            printf "%s", source(modules[i]) > path
    printf "return (function(KEYS, ARGV)\n%s\nend)(KEYS, ARGV)\n", call > path
    close(path)
}

END {
    for (m = 1; m <= n_modules; m++)
        check_module(modules[m])
    check_uses()
    if (has_failed) {
        close("cat >&2")
        exit 1
    }
    if (ENVIRON["SCRIPTS"] == "")
        print_library()
    else
        for (m = 1; m <= n_modules; m++)
            if (verb_of(modules[m]) != "")
                write_script(modules[m])
}
