-- Reads the options of a task, given as public JSON, into their *form*: all that follows from them, whatever the call.
--
-- Tasks in bulk often differ only in their ids, unique keys, tags and the keys of their limits. A *template* is the form
-- of such a text with a dummy in each of these *holes*, so that the rest is read only once.
--
-- The rule that must not break: a hole takes only words that are valid there and are their own stored form. So a text
-- gets the same rules and payload with a template as without one.
local memo = require 'base.memo'
local durability = require 'public.durability'
local encode = require 'public.encode'
local request = require 'public.request'
local values = require 'public.values'

local find, format, gsub, match = string.find, string.format, string.gsub, string.match

local ADVICE = 'pass the arguments as a body'
local DUMMY, HOLES_MAX, TEXT_MAX = '_:%d:_', 9, 1024 -- DUMMY is both a format and a pattern.
-- Without these, a name before a colon is that of an option, and nothing later reads the lists of the task.
local UNFIT = {'\\', '_:', '"args"', '"vars"', '"context"', '"depends_on"'}
-- The `value` of an option has a hole wherever a `word` of at `most` so many bytes stands behind its `front`.
local HOLES = {
    {name = 'id', value = '"[^"]*"', front = '"', word = '[0-9a-zA-Z_.:-]+', most = 120},
    {name = 'id', value = '[1-9]%d*', word = '[1-9]%d*', most = 18},
    {name = 'unique', value = '"[^"]*"', front = '"', word = '[0-9a-zA-Z_.:@/-]+', most = 128},
    {name = 'tags', value = '%[[^]]*', front = '"', word = '[0-9a-zA-Z_.:/-]+', most = 64},
    {name = 'limits', value = '%[[^]]*', front = '"[0-9a-zA-Z_.-]+/', word = '[0-9a-zA-Z_.:@-]+', most = 128}}

local forms = {}

local function read(text)
    local refusal = request.check({text}, 'task', ADVICE)
    if refusal then
        return {refusal = refusal.err}
    end
    local task, given, faults = values.read(text)
    if faults[1] then
        return {refusal = request.invalid(table.concat(faults, '. ')).err}
    end
    local form = {task = task, given = given, opening = format('%s ', task['function']),
                  has_default_key = task.unique == true or not task.unique and (task.unique_for or 0) > 0}
    if form.has_default_key then
        task.unique = nil
    end
    form.rules, form.arguments, form.members = encode.rules(task), encode.arguments(task), encode.members(task, given)
    form.level, form.replicas = durability.read(task.durability)
    form.parents = task.depends_on and task.depends_on[1] and task.depends_on
    form.is_tied = form.parents or task.batch or task.after_batch
    return form
end

-- Returns the form of a JSON object. A wrong one has only `refusal`. Tasks share a form, so nobody may change it.
forms.of = memo.of(read)

-- Returns the text with the index of its kind in each hole, or nil if it can have no template.
local function with_dummies(text)
    for _, word in ipairs(UNFIT) do
        if #text > TEXT_MAX or find(text, word, 1, true) then
            return nil
        end
    end
    local outline = text
    for kind, hole in ipairs(HOLES) do
        if find(outline, format('"%s"', hole.name), 1, true) then
            outline = gsub(outline, format('("%s"%%s*:%%s*)(%s)', hole.name, hole.value), function(name, value)
                local dummy = format(DUMMY, kind)
                return format('%s%s', name, not hole.front and format('"%s"', dummy)
                              or gsub(value, format('(%s)%s"', hole.front, hole.word), format('%%1%s"', dummy)))
            end)
        end
    end
    return outline ~= text and outline or nil
end

-- Takes a text with numbered dummies. Returns a function that writes it with the words of the holes.
local function writer_of(text)
    local order = {}
    local layout = gsub(gsub(text, '%%', '%%%%'), '_:(%d):_', function(i)
        order[#order + 1] = i + 0
        return '%s'
    end)
    local a, b, c, d, e, f, g, h, i = unpack(order)
    return function(w)
        return a and format(layout, w[a], w[b], w[c], w[d], w[e], w[f], w[g], w[h], w[i]) or text
    end
end

local template_of = memo.of(function(outline)
    local t = {}
    local numbered = gsub(outline, '_:(%d):_', function(kind)
        t[#t + 1] = HOLES[kind + 0]
        return format(DUMMY, #t)
    end)
    t.form = #t <= HOLES_MAX and read(numbered)
    if not t.form or t.form.refusal then
        return nil
    end
    t.pattern = format('^%s$', (gsub(gsub(numbered, '[][^$()%%.*+?-]', '%%%0'), '("?)_:(%d):_"', function(quote, i)
        local hole = t[i + 0]
        return hole.front and format('%s(%s)"', quote, hole.word) or format('(%s)', hole.word)
    end)))
    t.rules, t.members = writer_of(t.form.rules), writer_of(t.form.members)
    return t
end)

-- Turns a form of forms.variable into that of another text. Returns false if the texts differ outside their holes.
function forms.vary(form, text)
    local t = form.template
    if not t then
        return false
    end
    local words = {match(text, t.pattern)}
    for i = 1, #t do
        local word = words[i]
        if not word or #word > t[i].most then
            return false
        elseif t[i].name == 'id' or t[i].name == 'unique' then
            form.task[t[i].name] = word
        end
    end
    form.rules, form.members = t.rules(words), t.members(words)
    return true
end

local function copy(given)
    local own = {}
    for name, value in pairs(given) do
        own[name] = value
    end
    return own
end

-- Like forms.of, but forms.vary may change the result. Its `given`, and the lists of its `task`, may have dummies.
function forms.variable(text)
    local outline = with_dummies(text)
    local template = outline and template_of(outline)
    local form = template and copy(template.form)
    if form then
        form.template, form.task = template, copy(form.task)
    end
    return form and forms.vary(form, text) and form or forms.of(text)
end

return forms
