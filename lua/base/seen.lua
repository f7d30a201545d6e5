-- Orders declarations by the time at which Redis first saw them. A list of what Redis has seen is a
-- text of identities, the newest first. Each identity is a blank and a digest.
local find, sub = string.find, string.sub

local DIGITS = 12

local seen = {}

function seen.identity_of(text)
    return ' ' .. sub(redis.sha1hex(text), 1, DIGITS)
end

-- Returns the list with `identity` at its front, and nowhere else. It keeps `most` identities.
function seen.with_first(identity, list, most)
    return sub(identity .. string.gsub(list, identity, ''), 1, most * #identity)
end

-- Returns true if the list has both identities, and `identity` in front of `other`.
function seen.is_newer(identity, other, list)
    return (find(list, identity, 1, true) or #list) < (find(list, other, 1, true) or 0)
end

return seen
