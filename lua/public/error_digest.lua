-- The digest that tells whether two runs have failed with the same error. core/text/error_digest.c
-- makes the same, and tests/system/public_calls.py holds this file to its vectors.
local find, match = string.find, string.match

local WORDS_MAX = 4095 -- bytes of words that count
local DOMAINS = ' com net org edu gov biz info app dev xyz shop store cloud tech online site '
    .. 'example test invalid internal local localhost '
local FILES = ' py js ts rb go rs sh cc so md db id gz ' -- These are no countries.

local error_digest = {}

local function is_host(token)
    local last = match(token, '.%.(%l+)%.*$')
    return last and (find(DOMAINS, ' ' .. last .. ' ', 1, true)
                     or #last == 2 and not find(FILES, ' ' .. last .. ' ', 1, true))
end

-- The digest leaves out URLs, hosts, mail addresses, and words that look like ids.
function error_digest.of(text)
    local words, bytes = {}, 0
    local token, at = match(text, '([%w_\128-\255.+@-]+)()')
    while token do
        local after_url = not find(text, '^:///', at) and match(text, '^://[^ \t\r\n"\'<>]*()', at)
        local counts = not (after_url or find(token, '@', 1, true) or is_host(token))
        for word in string.gmatch(counts and token or '', '[%w_\128-\255-]+') do
            if not find(word, '%d') and not (#word >= 8 and find(word, '^[%x-]+$'))
                and bytes + #word <= WORDS_MAX then
                words[#words + 1], bytes = word .. ' ', bytes + #word + 1
            end
        end
        token, at = match(text, '([%w_\128-\255.+@-]+)()', after_url or at)
    end
    return string.sub(redis.sha1hex(table.concat(words)), 1, 12)
end

return error_digest
