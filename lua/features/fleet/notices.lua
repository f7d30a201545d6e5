-- Notices: problems that only a package can see. One process raises a notice, and another may cover
-- it: whoever inserts into an outbox raises its database, and a relay covers it. A notice is a problem
-- while it is raised and not covered.
local keys = require 'base.keys'

local notices = {}

notices.MOST = 200

function notices.decode(field, text)
    local kind, subject = string.match(field, '^(%l*) ?(.*)$')
    local ends, covered, detail = string.match(text, '^(%d+) (%d+) (.*)$')
    return {field = field, kind = kind, subject = subject, ends = tonumber(ends) or 0,
            covered = tonumber(covered) or 0, detail = detail or ''}
end

function notices.read(base)
    local entries, all = redis.pcall('HGETALL', base .. keys.NOTICES), {} -- An error has no elements.
    for i = 2, #entries, 2 do
        all[#all + 1] = notices.decode(entries[i - 1], entries[i])
    end
    return all
end

-- Appends the kind, the subject and the detail of each problem to a reply.
function notices.add_problems(reply, base, now)
    for _, one in ipairs(notices.read(base)) do
        if one.covered <= now and now < one.ends then
            local n = #reply
            reply[n + 1], reply[n + 2], reply[n + 3] = one.kind, one.subject, one.detail
        end
    end
end

return notices
