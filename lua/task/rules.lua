-- Parses the rules that a client passes to queue_task, as far as they are fields of the record:
-- "retry=3 ttl=60000". schema/record.toml says which fields a client may pass.
local fields = require 'base.fields'
local memo = require 'base.memo'
local records = require 'base.records'

local rules = {}

-- Returns the value of the rule caller=PART/ID@LIFE[.CALL], or a false value for any other rule.
local function read_caller(rule)
    local caller, part, id, life, call = string.match(
        rule, '^caller=(([%w_.~-]+)/([%w_.:-]+)@(%d+)(%.?%d*))$')
    return caller and #part <= 132 and #id <= 128 and #life <= 16 and #call <= 8 and call ~= '.'
        and caller
end

rules.IN_VAIN = 'next has no meaning for a task that does not repeat: see retry_failed'

-- Returns a true value if a task has on_failure=next, but no next run.
function rules.goes_on_in_vain(r)
    return r.continue_after_failure and not r.has_cronline and (r.repeats or '1') == '1'
end

local function parse(text)
    local parsed = {is_handed = true, is_ordinary = true}
    for rule in string.gmatch(text, '%S+') do
        local key, value = string.match(rule, '^(%l+)=(-?%d[%d.]*)$')
        if fields.RULES[key or ''] and tonumber(value) then
            parsed[fields.RULES[key]] = value
            -- A task that is handed to a worker that has just died counts as lost with it. That
            -- costs the task nothing if it may be lost any number of times.
            parsed.is_handed = parsed.is_handed and (fields.HANDED[key] or rule == 'crashes=-1')
            parsed.is_ordinary = parsed.is_ordinary and (fields.HANDED[key] or fields.SIMPLE[key])
        else
            parsed.caller, parsed.is_handed, parsed.is_ordinary = read_caller(rule), false, false
            if not parsed.caller then
                return false
            end
        end
    end
    if rules.goes_on_in_vain(parsed) then
        parsed.is_handed, parsed.is_ordinary = false, false
    end
    parsed.text = records.encode_pairs(parsed)
    return parsed
end

-- Returns false unless each rule is a known KEY=NUMBER, or names a caller. Otherwise returns a
-- table that must not be changed. It has each rule under its name in a decoded record, and:
--   text         the rules as they stand in a record: in order, each with a blank before it
--   is_handed    true if the task may be handed straight to a worker (features/fleet/offers.lua)
--   is_ordinary  true if the task needs only its record and a place in the queue of its priority
rules.parse = memo.of(parse)

return rules
