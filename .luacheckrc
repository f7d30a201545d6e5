-- What the rules may use of Lua and of Redis. So there is no clock but Redis's (os), no
-- chance (math.random), numbers become text by num() (tostring), and payloads stay as
-- they are (cjson).
std = {read_globals = {
    'error', 'ipairs', 'next', 'pairs', 'require', 'setmetatable', 'tonumber', 'type', 'unpack',
    bit = {fields = {'band', 'bxor'}},
    math = {fields = {'abs', 'ceil', 'floor', 'huge', 'max', 'min'}},
    redis = {fields = {'acl_check_cmd', 'call', 'error_reply', 'pcall', 'sha1hex'}},
    string = {fields = {'byte', 'char', 'find', 'format', 'gmatch', 'gsub', 'lower', 'reverse',
                        'match', 'rep', 'sub'}},
    table = {fields = {'concat', 'insert', 'remove', 'sort'}},
}}
ignore = {
    '211/now', -- enter() returns it first
    '43.',     -- a function may use a name of its file again
    '542',     -- a branch that only has a comment
}
max_line_length = false
