-- Delivers the messages about batches that a call has sent to its own part.
local writer = require 'base.writer'
local batch_home = require 'features.batch_home'
local batches = require 'features.batches'

local batch_mail = {}

-- The function that receives each kind of message.
local RECEIVERS = {
    ask = batches.on_ask, adopt = batches.on_adopt, drop = batches.on_drop,
    counted = batch_home.on_counted, link = batch_home.on_link, again = batch_home.on_again,
    look = batch_home.on_look,
}

-- For flush: applies the messages to the own part, so that a batch of the home group
-- ends in the same step as its last member. The reaper delivers what is too much.
function batch_mail.settle(w, now)
    local work, room, i = w.batches, batches.MAIL_STEP, 1
    batches.save(w, now)
    w.ended, w.parts = {}, {}
    while work.mail[i] and room > 0 do
        local kind, name, from, word = unpack(work.mail[i])
        local receive = RECEIVERS[kind]
        writer.write(w)
        room = room - (receive and receive(w, now, name, from, word) or 1)
        i = i + 1
    end
    work.is_full = true
    for k = i, #work.mail do
        local kind, name, from, word = unpack(work.mail[k])
        batches.send(w, now, kind, work.own, name, word, from)
    end
    writer.write(w)
    if w.ended[1] and not w.family then -- otherwise it has told enough children
        w.family = true
        w.hooks.settle(w, now)
        batches.save(w, now) -- a callback that fails may be a member, too
        writer.write(w)
    end
    w.batches = nil
end

return batch_mail
