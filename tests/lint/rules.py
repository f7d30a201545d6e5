#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""What no test can see because it would have to meet the one number, the one
name: habits of the sources that keep data as they are. Run: rules.py SOURCE.

- Redis's clock is read once in a call, by enter().
- enter() gets the base, by which it refuses a client that follows ASK; but for
  what workers alone call.
- What `..` joins is text: of a number it would keep 14 digits. So each operand
  is a literal, num(...), a key, a field of a record, or a name in lua_texts.
- No error reply carries what a client sent: its first word is a code, and a
  line feed would end it.
- lua/base requires only itself, and lua/task only these two: no feature.
- Only base/keys.lua spells the names of keys.
- schema/writer.toml declares each field of the writer. Only its owner sets it.
- Nothing walks through a whole key that may be large.
- C gives Redis commands as arguments with lengths, never as a format.

What a script may not use at all (clocks, chance, tostring) is in .luacheckrc.
"""
import pathlib
import re
import sys

import tomllib

HERE = pathlib.Path(__file__).parent
# Operands of `..` that are text. A decoded record has its fields as text.
TEXT = set(re.findall(r'(?m)^[^#\n]+', (HERE / 'lua_texts').read_text()))
TEXT |= {f'r.{name}' for name in tomllib.loads(
    (HERE / '../../schema/record.toml').read_text())}
# Of these, what an error reply may hold. The rest of it is ours, and of key,
# kind and is only what a key is made of.
IN_ERRORS = {'LITERAL', 'num@', 'PROTOCOL', 'r.status', 'key', 'kind', 'is',
             'string.gsub@', 'string.match@'}
WORKERS_CALL = set('''close_offer offer offer_modules stand_back
    assign awaited expire heartbeat progress prune recover
    release report rewind sample settle start wake load_state
    save_state complete_step fail_step sleep_step await_signal open_call
    store_part await_children take_slots give_slots emit'''.split())
WHOLE = ('KEYS', 'SMEMBERS', 'LREM', 'FLUSHDB', 'FLUSHALL', 'SORT')
# HGETALL: of the groups in parts; LRANGE: with a limit.


def lua_bare(text):
    """Without comments; string literals as a word."""
    text = re.sub(r'--\[\[.*?\]\]', '', text, flags=re.S)
    text = re.sub(r"'(?:\\.|[^'\\\n])*'|\"(?:\\.|[^\"\\\n])*\"|--[^\n]*",
                  lambda m: '' if m[0].startswith('--') else ' LITERAL ', text)
    text = re.sub(r'\bkeys\.[A-Z_]+', 'LITERAL', text)
    return re.sub(r'\s+', ' ', text.replace('...', ' ')).strip()


def lua_operands(text):
    """Of `..`. Calls come as name@, indexed tables as name%."""
    found, bare = set(), lua_bare(text)
    word = r'([\w.@%#]+)(?![\w.@%#])'
    while True:
        bare = re.sub(r'(?<!\w)\( ?([\w.@%]+) or [\w.]+ ?\)', r' \1 ', bare)
        bare = re.sub(r'\([^()]* and LITERAL or LITERAL ?\)', ' LITERAL ', bare)
        for m in re.finditer(r'([\w@%#][\w.@%#]*?) ?\.\. ?(?=' + word +
                             r'( ?[(\[])?)', bare):
            found.add(m[1])
            if not m[3]:
                found.add(m[2])
        less = re.sub(r' ?\[[^\[\]()]*\]', '%', bare)
        less = re.sub(r'(?<!\w)\( ?([\w.@%]+) or [\w.]+ ?\)', r' \1 ', less)
        less = re.sub(r'([\w.]*) ?\([^()]*\)', r'\1@', less)
        if less == bare:
            return found - {'LITERAL'}
        bare = less


def lua_until_closed(text):
    depth = 0
    for i, c in enumerate(text):
        depth += (c in '({') - (c in ')}')
        if depth < 0:
            return text[:i].strip()
    return text


def lua_faults(name, text):
    bare = lua_bare(text)
    # A verb. In a procedure, procedure.open() calls enter() with the base.
    if '\n-- FLAGS:' in text and 'procedure.open(KEYS' not in bare:
        if len(re.findall(r'\benter ?\(', bare)) != 1:
            yield 'enter() is called once, and tells the time'
        if name[:-4] not in WORKERS_CALL and 'request.new(' not in bare and \
                not re.search(r'(routing|request)\.enter\(KEYS', bare) and \
                not re.search(r'\benter ?\(ARGV, (base|KEYS\[1\])\)', bare):
            yield 'enter() gets the base: clients may follow ASK'
    if "'TIME'" in text and (name != 'protocol.lua' or
                             text.count("'TIME'") != 1):
        yield 'TIME is for enter() only'
    for operand in sorted(lua_operands(text) - TEXT):
        yield f'".. {operand}": is it text? see tests/lint/lua_texts'
    code = re.sub(r'--[^\n]*', '', text) if name != 'keys.lua' else ''
    for key in re.findall(r"':[a-z]{2,}:?'", code):
        yield f'{key}: only base/keys.lua spells keys'
    for command in WHOLE:
        if f"'{command}'" in text:
            yield f'{command} takes as long as the key is big'
    for m in re.finditer(r'error_reply ?\(|\{ ?err =', bare):
        said = lua_until_closed(bare[m.end():])
        if 'ARGV' in said or lua_operands(said) - IN_ERRORS:
            yield f'an error reply tells what a client sent: {said}'


def layer_faults(folder, text):
    allowed = {'base': {'base'}, 'task': {'base', 'task'}}.get(folder)
    for other in re.findall(r"= require[ (]'(\w+)", text) if allowed else ():
        if other not in allowed:
            yield f'{folder}/ may not require {other}/: use features/hooks.lua'


# What follows an assigned field is the rest of a list of names, and "=".
FIELD = re.compile(
    r'\b(w|noted)\.(\w+)(?=((?:, [\w.]+(?:\[[^\]]*\])?)* = )?)')


def writer_faults(declared, modules):
    """`declared` is schema/writer.toml. `modules` maps a module to its text."""
    owners = {(table, field): (module, about.endswith('Shared'))
              for table, by_module in declared.items()
              for module, fields in by_module.items()
              for field, about in fields.items()}
    unused = set(owners)
    for module, text in modules.items():
        code = re.sub(r'\bw\.limits\.', 'w.limits noted.', lua_bare(text))
        for m in FIELD.finditer(code):
            owner, is_shared = owners.get((m[1], m[2]), (None, False))
            at = m.start()
            in_constructor = code.count('{', 0, at) > code.count('}', 0, at)
            if not owner:
                yield f'{module}: declare {m[0]} in schema/writer.toml'
            elif owner == module:
                unused.discard((m[1], m[2]))
            elif m[3] and not is_shared and not in_constructor:
                yield (f'{module}: only {owner} may set {m[0]}: '
                       'see schema/writer.toml')
    for table, field in sorted(unused):
        owner = owners[table, field][0]
        if not re.search(rf'[{{,] ?{field} = ',
                         lua_bare(modules.get(owner, ''))):
            yield f'schema/writer.toml: {owner} does not use {table}.{field}'


def c_faults(name, text):
    text = re.sub(r'/\*.*?\*/', '', text, flags=re.S)
    for m in re.finditer(r'\bredis\w*(?:Command|AppendCommand)\s*\(\s*[^,]+,'
                         r'([^;]*);', text):
        # A connection's first words have no argument: the text is a constant.
        if name == 'embedded.c' and m[1].strip() == 'command)':
            continue
        yield f'a command made of a format: {m[1].strip()}'
    for m in re.finditer(r'\bembedded_ask\s*\([^;"]*("[^"]*%[^"]*")', text):
        yield f'a command made of a format: {m[1]}'


GOOD = """-- a verb
-- FLAGS:
local base = KEYS[1]
local now, now_us = enter(ARGV, base)
if not base then
    return redis.error_reply('STATE it is ' .. r.status)
end
return {num(now_us), base .. keys.RUN .. ':x:' .. num(now) ..
        ' ' .. (r.batch or '')}
"""
BAD = (
    ("enter(ARGV, base)", "enter(ARGV, base) enter(ARGV, base)"),
    ("enter(ARGV, base)", "enter(ARGV)"),
    ("-- a verb\n", "local t = redis.call('TIME')\n"),
    ("num(now) ..", "now .."),
    ("num(now) ..", "(now + 1) .. now .. "),
    ("':x:' .. num(now)", "':x:' .. tonumber(x)"),
    ("':x:' .. num(now)", "':x:' .. 5"),
    ("':x:' .. num(now)", "':x:' .. #ids"),
    ("'STATE it is ' .. r.status", "'STATE it is ' .. ARGV[3]"),
    ("'STATE it is ' .. r.status", "'STATE it is ' .. id"),
    ("return redis.error_reply('STATE it is ' .. r.status)",
     "error({err = 'STATE ' .. sub(ref, 1, 9)})"),
    ("-- a verb\n", "redis.call('SMEMBERS', base)\n"),
    ("keys.RUN", "':run'"),
)
BAD_C = (
    'redisCommand(c, "GET %s", key);',
    'r = redisAsyncCommand(c, fn, arg, "GET %b", key, len);',
    'redisAppendCommand(c, "PING");',
    'embedded_ask(e, "CONFIG SET dir %s", &pid);',
)


def check_itself():
    """Each fault is seen, and nothing else."""
    assert list(lua_faults('verb.lua', GOOD)) == [], \
        list(lua_faults('verb.lua', GOOD))
    for old, new in BAD:
        assert old in GOOD
        bad = GOOD.replace(old, new, 1)
        assert list(lua_faults('verb.lua', bad)), f'not seen: {new}'
    assert list(layer_faults('task', "local a = require 'features.hooks'"))
    assert list(layer_faults('base', "local a = require('task.moves').save"))
    declared = {'w': {'a': {'own': 'a count'}}}
    assert not list(writer_faults(declared,
                                  {'a': 'w.own = 1', 'b': 'x = w.own'}))
    for a, b in (('', ''), ('w.own = 1', 'w.own, x = 1'),
                 ('w.own = 1', 'x = c.w.other')):
        assert list(writer_faults(declared, {'a': a, 'b': b})), f'not seen: {b}'
    for bad in BAD_C:
        assert list(c_faults('x.c', bad)), f'not seen: {bad}'
    assert not list(c_faults('embedded.c', 'r = redisCommand(c, command);'))


def main():
    root, bad = pathlib.Path(sys.argv[1]), 0
    check_itself()
    files = sorted((root / 'lua').rglob('*.lua'))
    sources = [f for d in ('core', 'client', 'worker', 'broker',
                           'reaper', 'testing')
               for f in sorted((root / d).rglob('*.c'))]
    assert len(files) > 30 and len(sources) > 100, 'where are the sources?'
    for faults, paths in ((lua_faults, files), (c_faults, sources)):
        for path in paths:
            for fault in faults(path.name, path.read_text()):
                print(f'{path.relative_to(root)}: {fault}')
                bad += 1
    for path in files:
        for fault in layer_faults(path.parent.name, path.read_text()):
            print(f'{path.relative_to(root)}: {fault}')
            bad += 1
    for fault in writer_faults(
            tomllib.loads((root / 'schema/writer.toml').read_text()),
            {str(f.relative_to(root / 'lua'))[:-4]: f.read_text()
             for f in files}):
        print(fault)
        bad += 1
    n_clocks = sum(f.read_text().count("'TIME'") for f in files)
    if n_clocks != 1:
        print(f'TIME is read at {n_clocks} places')
        bad += 1
    print(f'{len(files)} files of Lua, {len(sources)} of C: {bad} faults')
    return bad > 0


if __name__ == '__main__':
    sys.exit(main())
