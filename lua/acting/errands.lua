-- Lets an action ask questions about tasks in other parts. A call sees only its own part. So the
-- state carries each question there, and the answer back. The code that has asked gives up on its
-- task meanwhile, and gets the answer when it asks again.
--
-- A question is answered by a function in c.answerers, which gets `c` and the question's words, and
-- returns a list of strings. It may also write, but it asks no further question.
local scope = require 'finding.scope'

local KNOWN_MAX = 50 -- how many answers are kept from one task to the next

local errands = {}

-- Returns the answer, or nil if it has to be fetched. The answer of a part that is away is empty.
function errands.ask(c, part, ...)
    local s, question = c.s, {...}
    if part == c.part then
        return c.answerers[question[1]](c, unpack(question, 2))
    elseif scope.is_away(c.parts, part) then
        return {}
    end
    local name = string.format('%s %s', part, table.concat(question, ' '))
    if s.known[name] == nil then
        s.known[name], s.n_known = false, s.n_known + 1
        s.errands[#s.errands + 1] = {part = part, name = name, ...}
    end
    return s.known[name] or nil
end

-- Forgets the answers, or with `if_many` only if they are many. Call it between two tasks.
function errands.forget(c, if_many)
    if not c.s.errands[1] and (not if_many or c.s.n_known > KNOWN_MAX) then
        c.s.known, c.s.n_known = {}, 0
    end
end

-- Answers the questions to this part. Returns the part of the next question, or nil.
function errands.run(c)
    local s, left = c.s, {}
    for _, errand in ipairs(s.errands) do
        if errand.part == c.part and not c.is_spent() then
            s.known[errand.name] = c.answerers[errand[1]](c, unpack(errand, 2))
        elseif scope.is_away(c.parts, errand.part) then
            s.known[errand.name] = {}
        else
            left[#left + 1] = errand
        end
    end
    s.errands = left
    return left[1] and left[1].part
end

return errands
