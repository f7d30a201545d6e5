-- Do batches have their keys? fsck_batches checks the counts.

-- A member that has not ended. New counts get their life when the home asks.
local function check_batch_member(f, id, name)
    local key = f.base .. ':batched'
    if check_type(f, key, 'hash') and redis.call('HSTRLEN', key, name) == 0 then
        fault(f, id .. ': is of batch ' .. name .. ', which is not in ' .. key)
        if f.w then
            batches.counts(f.w, name, 0)
            batches.move(f.w, name, nil, 'pending', 1)
        end
    end
end

-- key: the hash of a batch, or its callbacks.
local function check_batch_key(f, key, name)
    if not batches.load(f.base, name) then
        orphan(f, key, 'is of a batch that is not there')
    elseif not score_in(f, f.base .. ':batches', name) then
        fault(f, key .. ': is not in ' .. f.base .. ':batches')
        if f.w then
            put(f.w, 'ZADD', f.base .. ':batches', num(f.now + DAY), name)
        end
    end
end
