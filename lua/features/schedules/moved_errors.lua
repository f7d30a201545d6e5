-- Carries the last error of a failing schedule to the group to which it moves
-- (features/schedules/owners.lua). The history stays behind, and a message is short. So only one
-- line of the error moves, and becomes the first entry of the new history.
--
-- The text of the message is "!STATUS,STOP,LINE". LINE is a part of a JSON string, in which %XX
-- stands for a byte. The ! sorts the message before the one that lets the schedule arrive.
local json = require 'base.json'
local keys = require 'base.keys'
local num = require('base.numbers').num
local moves = require 'task.moves'
local recent = require 'task.recent'
local schedules = require 'features.schedules.schedules'

local find, format, gsub, match = string.find, string.format, string.gsub, string.match

local LINE_MAX = 190  -- bytes in the message
local TAIL_MAX = 2048 -- bytes that are read of a long error
local UNKNOWN = 'it failed before it moved to this group'
local IS_FAILURE = {FAILED = true, TIMEOUT = true}

local moved_errors = {}

-- Returns the status, the end and the outcome of the last failed run, or nil. A run that has ended
-- in this call is still in w.runs.
local function last_failure(w, id, r)
    if IS_FAILURE[r.status] then
        return r.status, num(r.stop), redis.call('HGET', w.base .. keys.RUN, id) or ''
    end
    local key, newest = w.base .. keys.RUN_OF .. id, ''
    for _, run in ipairs(w.runs) do
        newest = run[1] == key and run[2] or newest
    end
    for i = -1, recent.MOST - 1 do
        local line = i < 0 and newest or schedules.history_line(w, id, i) or ''
        local status, stop, at = match(line, '^(%u+) %d+ %S+ %d+ (%d+) ()')
        if IS_FAILURE[status or ''] then
            return status, stop, string.sub(line, at)
        end
    end
end

-- Returns the last line of the outcome's error, with the escapes of JSON, or nil. The frames of a
-- stack and other indented lines do not count. An encrypted outcome shows no error.
local function error_line(outcome)
    local whole = json.string_member(outcome, 'error')
    local text = whole or match(string.sub(outcome, -TAIL_MAX), '^(.*)","error_class":"') or ''
    local last
    text = gsub(text, '\\.', function(escape) return escape == '\\n' and '\n' or escape end)
    for line in string.gmatch((whole and '\n' or '') .. text, '\n(%S[^\n]*)') do
        last = line
    end
    return last
end

local function escape_byte(byte)
    return format('%%%02x', string.byte(byte))
end

-- Returns as many whole characters of the line as fit into a message.
local function encode(line)
    local text, at = '', 1
    while at <= #line do
        local char = match(line, '^\\u[dD][89abAB]%x%x\\u%x%x%x%x', at)
            or match(line, '^\\u%x%x%x%x', at) or match(line, '^\\?.[\128-\191]*', at)
        local code = gsub(char, '[^!-$&-~]', escape_byte)
        if #text + #code > LINE_MAX then
            break
        end
        text, at = format('%s%s', text, code), at + #char
    end
    return text
end

-- Returns the text of the message, or nil if the schedule has no failure to tell of.
function moved_errors.news_of(w, id, r)
    if not schedules.has_failed(r) then
        return nil
    end
    local status, stop, outcome = last_failure(w, id, r)
    return status and format('!%s,%s,%s', status, stop, encode(error_line(outcome) or UNKNOWN))
end

-- Returns true if `news` tells of a failure, and stores that unless the schedule has a history.
function moved_errors.take(w, id, r, news)
    local status, stop, line = match(news, '^!(%u+),(%d+),(.*)$')
    if IS_FAILURE[status or ''] and redis.call('EXISTS', w.base .. keys.RUN_OF .. id) == 0 then
        local no_run = {fence = '0', worker = '-', start = 0, discard_results = r.discard_results}
        line = gsub(line, '%%(%x%x)', function(hex) return string.char(tonumber(hex, 16)) end)
        moves.add_to_history(w, id, no_run, status, tonumber(stop), format('{"error":"%s"}', line))
    end
    return find(news, '^!') ~= nil
end

return moved_errors
