-- What a client does with filters, for the verbs find and act: it turns them into the words of
-- finding/filter.lua, and tests the doubtful rows.
local letters = require 'base.letters'
local payloads = require 'base.payloads'
local records = require 'base.records'
local texts = require 'base.texts'
local members = require 'finding.members'
local error_digest = require 'public.error_digest'
local syntax = require 'public.syntax'
local values = require 'public.values'

local find = string.find

local TEXT_MAX = 65536 -- A script needs too long to search more bytes of one task.
local DIGEST_MAX = 4096 -- the same for the digest of an error
local WANTED_MAX = 200 -- finding/filter.lua refuses to look for more bytes.
local BYTES_PER_POINT, BYTES_PER_DIGEST_POINT = 32, 2 -- what takes as long as one point of a budget
local KNOWN = ' status kind group_name function id id_prefix task_name tag batch error text from until '
    .. 'scheduled owing limit_key waits_for error_digest '

local filter = {}

-- Returns the word for the JSON of a filter's value, or nil and what the value must be.
local function word_of(name, json)
    if name == 'from' or name == 'until' then
        return values.read_time(json), 'a time after 1990, or one such as "-5m"'
    elseif name == 'scheduled' or name == 'owing' then
        return json == 'true' and '1' or nil, 'true'
    elseif (name == 'status' or name == 'kind') and find(json, '^%[') then
        local words = syntax.split(json, {})
        for i, one in ipairs(words) do
            words[i] = syntax.text_of(one) or '?'
        end
        return table.concat(words, ',')
    end
    return syntax.text_of(json) or name == 'id' and string.match(json, '^-?%d+$') or nil, 'a string'
end

-- Takes the members of a JSON object, and their names. Returns the list of names and words, which also
-- has each word under its name. Or it returns nil and what is wrong.
function filter.words(given, names)
    local words = {}
    for _, name in ipairs(names) do
        local word, must = ''
        if not find(KNOWN, string.format(' %s ', name), 1, true) then
            return nil, string.format('%.32s: unknown filter', name)
        elseif given[name] then
            word, must = word_of(name, given[name])
        end
        if not word then
            return nil, string.format('%s: must be %s', name, must)
        end
        words[#words + 1], words[#words + 2], words[name] = name == 'group_name' and 'group' or name, word, word
    end
    words.wanted_text = words.text and letters.wanted(string.sub(words.text, 1, WANTED_MAX))
    words.wanted_error = words.error and letters.wanted(string.sub(words.error, 1, WANTED_MAX))
    return words
end

local function has(text, wanted)
    return text and letters.has(text, wanted)
end

-- Returns a true value if a name or a value within the JSON contains the text.
local function json_has(json, wanted, budget)
    if not json or not find(json, '^[[{]') then
        return json and has(syntax.text_of(json) or json, wanted)
    end
    local items, keys = syntax.split(json, budget)
    budget.spent = budget.spent + #items + #json / BYTES_PER_POINT
    for i, value in ipairs(items) do
        if syntax.is_spent(budget) or has(keys[i], wanted) or json_has(value, wanted, budget) then
            return true
        end
    end
    return false
end

local function fits_json(f, row, task, failure, budget)
    local text, unique = f.wanted_text, records.decode(row[3]).unique
    if f.error_digest then
        budget.spent = budget.spent + (#failure > DIGEST_MAX and math.huge or #failure / BYTES_PER_DIGEST_POINT)
    end
    return (not f.error or has(failure, f.wanted_error))
        and (not f.error_digest or syntax.is_spent(budget) or f.error_digest == error_digest.of(failure))
        and (not text or has(row[2], text) or has(payloads.function_of(row[4]), text)
             or has(members.label(row[4]), text) or has(failure, text)
             or has(unique and texts.unique_shown(unique), text)
             or json_has(task.args, text, budget) or json_has(task.vars, text, budget))
end

-- Takes what words() has returned, and a row of candidates.words(). Returns true if the task fits, and
-- false if it does not. If only a client can decide that, it returns nil and "encrypted" or "too large".
function filter.test(f, row, budget)
    if not (f.error or f.error_digest or f.text) then
        return true
    elseif f.text and #row[4] > TEXT_MAX then
        return nil, 'too large'
    end
    local task = syntax.members(f.text and string.sub(row[4], #payloads.function_of(row[4]) + 2) or '', budget)
    local outcome = syntax.members(row[6], budget)
    budget.spent = budget.spent + #(outcome.error or '') / BYTES_PER_POINT
    local fits = not syntax.is_spent(budget)
        and fits_json(f, row, task, syntax.text_of(outcome.error or '') or '', budget)
    if syntax.is_spent(budget) then
        return nil, 'too large'
    elseif not fits and (outcome.sealed or task.sealed) then
        return nil, 'encrypted'
    end
    return fits and true or false
end

return filter
