-- Keeps an entry for each round of a schedule in a group with an archive, until an archiver has written
-- it (features/retention/archive.lua). The entry needs nothing of its schedule, which goes on at once.
--
-- The entries are the members of keys.ENDED_ROUNDS, with the times of their ends as scores. An entry is
-- a JSON object, a line feed, and then the outcome without its output, if that fits. The object has
-- id, function, status, run_id, tags, and in ms start_time, last_run_time and end_time. With
-- "omitted":true, a result or an error did not fit.
local json = require 'base.json'
local keys = require 'base.keys'
local num = require('base.numbers').num
local payloads = require 'base.payloads'
local put = require('base.writer').put
local outcomes = require 'task.outcomes'
local archive = require 'features.retention.archive'
local large = require 'features.values.large'

local find, format, gsub, match = string.find, string.format, string.gsub, string.match

local ENTRY_MAX = 2048
local TAGS_MAX = 1100 -- bytes: sixteen tags of the greatest length
local OMITTED = ',"omitted":true'

local archive_rounds = {}

local function tags_of(task)
    local list = gsub(gsub(json.member(task, 'tags') or '', '%s', ''), '\\/', '/')
    return #list <= TAGS_MAX and match(list, '^%[[%w_.:/,"-]*%]$') or '[]'
end

-- Returns the outcome with only its result, or nil if that ends beyond `room`. A member "output" within
-- the result follows a brace that is still open.
local function result_of(outcome, room)
    local head = match(string.sub(outcome, 1, room + 11), '^({"result":.*),"output":"')
    local bare = head and gsub(gsub(string.sub(head, 2), '\\.', ''), '"[^"]*"', '')
    return bare and not find(gsub(bare, '%b{}', ''), '{', 1, true) and head .. '}' or nil
end

-- Returns what an entry keeps of the outcome, or nil if that needs more than `room` bytes.
local function kept_of(outcome, room)
    if large.digest_in(outcome) then
        return nil
    elseif payloads.seal_of(outcome) then -- A script cannot take it apart.
        return #outcome <= room and outcome or nil
    end
    local text = ''
    if find(outcome, '^{"result":') then
        text = result_of(outcome, room) or outcome
    elseif find(outcome, '"error":"', 1, true) then
        text = outcomes.brief(outcome)
    end
    return #text <= room and text or nil
end

-- Adds the entry of the round that has ended in this call, if one has (recent.end_round).
function archive_rounds.add(w, id, r, now, outcome)
    local round = r.ended_round
    if not round or round.is_added or not archive.is_on(w) then
        return
    end
    round.is_added = true
    local task = redis.call('HGET', w.base .. keys.TASK, id) or ''
    local head = format('{"id":"%s","function":"%s","status":"%s","run_id":"%s@%s","tags":%s,'
                        .. '"start_time":%s,"last_run_time":%s,"end_time":%s', id,
                        payloads.function_of(task), round.status, id, r.fence, tags_of(task),
                        num(round.due), num(r.start), num(now))
    local kept = kept_of(not r.discard_results and outcome or '', ENTRY_MAX - #head - 2)
    put(w, 'ZADD', w.base .. keys.ENDED_ROUNDS, num(now),
        format('%s%s}\n%s', head, kept and '' or OMITTED, kept or ''))
end

return archive_rounds
