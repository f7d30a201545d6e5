-- Reads the payload of a task: what its client has queued, as keys.TASK holds it. In the
-- source, a variable named `task` holds a payload.
--
--     FUNCTION {the arguments and options, as JSON}
--
-- The function stands in front, so that a script finds it without reading JSON. In data of
-- older versions, the payload of a deleted task is "-".
local json = require 'base.json'
local num = require('base.numbers').num

local find, format, gsub, match = string.find, string.format, string.gsub, string.match
local sub = string.sub

local BATCH_LEN = 64     -- the longest name of a batch
local DIGEST_BYTES = 512 -- how much of each end of a long payload goes into its digest

local payloads = {}

-- Returns the name of the task's function.
function payloads.function_of(task)
    return sub(task, 1, (find(task, ' ', 1, true) or 1) - 1)
end

-- Returns the name by which workers ask for the task. That name is FUNCTION, or FUNCTION@KEY if
-- the task is encrypted, where KEY is the number of the encryption key. A worker that lacks the
-- key does not ask for that name, and so never gets the task. Instead of a real payload, `task`
-- may be a stand-in that begins with FUNCTION@KEY.
function payloads.asked_as(r, task)
    local fn = match(payloads.function_of(task), '^[^@]*')
    return r.seal and format('%s@%s', fn, r.seal) or fn
end

-- Returns NAME if the payload ends with exactly the bytes "batch":"NAME"}, and otherwise a false
-- value. This lets a member of a batch do without a record while it is queued. Every task without
-- a record is tested, so the function compares the last bytes and does not parse the JSON.
--
-- That is safe however a client spells its JSON:
-- - No member is missed. The rule batch=NAME makes a task a member, and queueing/store.lua omits
--   the record only if this very function returns NAME. With any other spelling, such as with
--   blanks or with "batch" elsewhere, the task gets a record that names its batch.
-- - No argument of a task is mistaken for a batch. The last brace closes the whole object, so a
--   nested member would be followed by a second bracket. Within a string, the quotes would have
--   backslashes before them, which the pattern does not allow.
function payloads.batch_of(task)
    local at = find(task, '"batch":"', -BATCH_LEN - 11, true)
    return at and match(task, '[{,]"batch":"([%w_.:-]+)"}$', at > 1 and at - 1 or 1)
end

-- Returns the number of the key that encrypts the JSON object at text[from], or nil if the
-- object is not encrypted. The format of encrypted JSON (docs/keys.md) demands that its first
-- member be "sealed":"KEY.BASE64", so this function reads only the start of that member. Blanks
-- may stand wherever JSON allows them. A user's data is never the first member itself, but is
-- nested in a member such as "args" or "signal". So it is never mistaken for encrypted data.
function payloads.seal_of(text, from)
    return match(text, '^%s*{%s*"sealed"%s*:%s*"([1-9]%d?%d?%d?%d?%d?%d?%d?%d?)%.', from)
end

-- Returns the JSON object `text` with one more member, whose value is a string without control
-- characters. The member comes last, so an encrypted object stays one. Any other text is returned
-- as it is.
function payloads.with_member(text, name, value)
    local head = match(text, '^(.*)}%s*$')
    return head and format('%s%s"%s":"%s"}', head, find(head, '"', 1, true) and ',' or '', name,
                           (gsub(value, '["\\]', '\\%0'))) or text
end

-- Returns an option of the task that is a string, or nil. The only JSON escape that is decoded
-- is \/, because the options that scripts read contain no other escapes.
function payloads.option(task, name)
    local value = json.string_member(task, name)
    return value and (gsub(value, '\\/', '/'))
end

-- Returns the first 44 bits of a SHA-1, as a number.
function payloads.digest_in(sha1)
    return tonumber(sub(sha1, 1, 11), 16)
end

-- Returns a digest of a payload: a number of 44 bits that is almost always different for
-- different payloads. For a payload of over 1 KiB, the digest covers only the length, the
-- beginning and the end.
function payloads.digest_of(task)
    if #task > 2 * DIGEST_BYTES then
        task = num(#task) .. ' ' .. sub(task, 1, DIGEST_BYTES) .. sub(task, -DIGEST_BYTES)
    end
    return payloads.digest_in(redis.sha1hex(task))
end

return payloads
