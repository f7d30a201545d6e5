-- Finds a schedule or a declared task that has the id of a declaration, but another group. An id is
-- unique only within its group, so both would run. The caller reads the groups page by page.
local keys = require 'base.keys'
local records = require 'base.records'
local recent = require 'task.recent'
local partition = require 'features.parts.partition'
local registry = require 'features.fleet.registry'

local format = string.format

local PAGE = 200 -- groups

local namesakes = {}

-- Returns the calls that look for the id in the next groups, and notes those in job.asked. After the
-- last page, job.cursor is nil. `base` is that of the fleet.
function namesakes.next_calls(base, job)
    local cursor, asks, is_skipped = job.cursor, {}, {[job.group] = true}
    job.asked, job.cursor = {}, nil
    if not cursor then
        return asks
    end
    for _, group in ipairs(job.old) do
        is_skipped[group] = true
    end
    local page, parts = registry.page_of(base .. keys.GROUPS, cursor, PAGE), registry.parts_of_groups(base)
    for i = 1, #page, 2 do
        local group = page[i]
        if not is_skipped[group] then
            job.asked[#asks + 1] = group
            asks[#asks + 1] = {'task_status', partition.part_of(group, tonumber(parts[group] or 1), job.id),
                               'there', job.id}
        end
    end
    cursor = registry.page_end(page, cursor, #page / 2, PAGE)
    job.cursor = cursor ~= '' and cursor or nil
    return asks
end

-- Two owners may use one id on purpose. A stopped schedule counts, because it may be resumed.
local function is_in_the_way(r, owner)
    local is_schedule = recent.is_schedule(r)
    return (is_schedule or r.declared_start) and not r.leaves_for
        and not (owner and r.owner and r.owner ~= owner)
        and (not records.ENDED[r.status] or is_schedule and r.status == 'STOPPED')
end

-- Reads the answers to those calls. Returns why the declaration is refused, or nil. A group that the
-- caller's user of Redis may not read belongs to somebody else.
function namesakes.find(answers, job, owner)
    for i, answer in ipairs(answers) do
        local group, code = job.asked[i], answer[1]
        if code ~= 'OK' and code ~= 'NOAUTH' then
            return format('may be in use in the group %s, which does not answer: %s', group, answer[2])
        elseif answer[3] == '+' and is_in_the_way(records.decode(answer[2]), owner) then
            return format('is in use in the group %s, and both would run; to remove that one: '
                          .. 'stint delete-task %s --group %s', group, job.id, group)
        end
    end
end

return namesakes
