-- Puts values into the sentences of schema/reasons.toml, which explains their placeholders.
local SENTENCES = require('explaining.sentences').BY_NAME
local times = require 'public.times'

local sentence = {}

local function formatted(value, form)
    local one, many = string.match(form, '^(.*)|(.*)$')
    if one then
        return string.format('%s %s', value, value == '1' and one or many)
    elseif form == 'span' then
        return times.span(math.max(tonumber(value), 0))
    elseif form == 'time' then
        return times.write(tonumber(value))
    end
    return form == 'phrase' and SENTENCES[value] or value
end

-- All values are texts.
function sentence.of(name, values)
    return (string.gsub(SENTENCES[name], '{([%l_]+):?([^}]*)}', function(key, form)
        return values[key] and formatted(values[key], form) or ''
    end))
end

-- Returns GROUP/ID for PART/ID.
function sentence.task(ref)
    return (string.gsub(ref, '^([^~/]*)~%d+', '%1'))
end

return sentence
