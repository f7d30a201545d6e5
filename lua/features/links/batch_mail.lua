-- Delivers the messages about batches that a call has sent to its own part. So if all members
-- of a batch are in the part that is its home (features/links/batch_home.lua), the batch ends in
-- the same call as its last member. The verb deliver also uses this module, for the messages that
-- arrive from other parts.
local writer = require 'base.writer'
local batch_home = require 'features.links.batch_home'
local batches = require 'features.links.batches'

local batch_mail = {}

-- The function that receives each kind of message. The function may return how much work it has
-- done, in units of one ordinary message. The default is 1.
local RECEIVERS = {
    ask = batches.on_ask, adopt = batches.on_adopt, drop = batches.on_drop,
    counted = batch_home.on_counted, link = batch_home.on_link, again = batch_home.on_again,
    look = batch_home.on_look,
}

-- Delivers about MAIL_STEP messages, including those that the receivers send, and moves the
-- rest to :messages. The flush calls this after the verb's own writes.
function batch_mail.deliver(w, now)
    local work, room, i = w.batches, batches.MAIL_STEP, 1
    batches.save(w, now)
    w.ended, w.ended_copies = {}, {}
    while work.mail[i] and room > 0 do
        local kind, name, from, word = unpack(work.mail[i])
        local receive = RECEIVERS[kind]
        writer.write(w) -- Each receiver must see what the previous receiver has written.
        room = room - (receive and receive(w, now, name, from, word) or 1)
        i = i + 1
    end
    work.is_full = true -- From here on, batches.send writes to :messages.
    for k = i, #work.mail do
        local kind, name, from, word = unpack(work.mail[k])
        batches.send(w, now, kind, work.own, name, word, from)
    end
    writer.write(w)
    -- Tell the tasks that wait for a batch that has just ended. A call does such work only once,
    -- and w.must_settle shows that it has already told other tasks about an end. In that case the
    -- batch stays in :endings, and a later call tells its waiting tasks.
    if w.ended[1] and not w.must_settle then
        w.must_settle = true
        w.hooks.settle(w, now)
        -- A task that waited may just have failed. If it is a member of another batch, that
        -- batch's counts have changed.
        batches.save(w, now)
        writer.write(w)
    end
    w.batches = nil
end

return batch_mail
