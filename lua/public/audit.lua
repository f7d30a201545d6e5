-- Writes the entry of the audit log for an action of the verb act. A script does not know who has
-- called it. In a cluster it cannot reach the log, which is in another hash slot.
local num = require('base.numbers').num
local protocol = require 'base.protocol'
local request = require 'public.request'
local syntax = require 'public.syntax'
local fleet_add_audit = require 'verbs.fleet.fleet_add_audit'

local FILTER_MAX = 1500 -- bytes

local audit = {}

-- `order` is as for public/change_one.lua. `continues` says that an earlier entry has its first tasks.
function audit.record(here, order, n_tasks, continues)
    local fleet = string.format('{%s}', here.prefix)
    local details = request.object({
        'action', syntax.quote(order.name_of_action), 'group_name', here.group ~= 'main' and syntax.quote(here.group),
        'filter', order.filter and #order.filter <= FILTER_MAX and order.filter or false})
    local path = order.batch and string.format('/batches/%s/close', order.batch)
        or order.id and string.format('/tasks/%s', string.match(order.id, '[^/]*$')) or '/tasks'
    local entry = request.object({
        'id', syntax.quote(string.sub(redis.sha1hex(string.format('%s %s', num(here.now_us), details)), 1, 16)),
        'user', '"unknown"', 'address', '"unknown"', 'method', '"FCALL"',
        'path', syntax.quote(path),
        'details', details, 'status', '200', 'tasks', num(n_tasks), 'continues', continues and 'true' or 'false'})
    if request.reaches(fleet) then -- The change is done, and not every user of Redis may write the log.
        pcall(fleet_add_audit, {fleet}, {protocol.VERSION, '0', entry}) -- luacheck: read globals pcall
    end
end

return audit
