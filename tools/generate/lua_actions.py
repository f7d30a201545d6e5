# SPDX-License-Identifier: MIT
"""The Lua modules with the actions and with the words of filters, for the verbs
that speak the public JSON."""
from collections.abc import Iterable

import actions
import pattern
import queued
import verbs
from lua_options import literal, wrapped
from source import Source


def lua_set(words: Iterable[str], first: str, end: str) -> str:
    return wrapped([f'[{literal(word)}] = true' for word in words],
                   first + '{', ' ' * 12, '}' + end)


def row(action: actions.Action, verb: verbs.Verb) -> str:
    names = [word.name for word in pattern.words(verb.arguments[0])]
    members = [f'verb = {action.verb}']
    if action.postpones:
        members.append(f'postpones = {literal(action.postpones)}')
    if 'disabled' in action.skips:
        members.append(
            f'skips_disabled = {str(action.skips["disabled"]).lower()}')
    if action.takes_mark != (names == ['id', 'mark']):
        action.refuse('takes_mark must say whether its verb takes id and mark')
    if action.takes_mark:
        members.append('takes_mark = true')
    return (f"    ['{action.name}'] = {{\n        {', '.join(members)},\n"
            + lua_set(action.states, '        states = ', ',')
            + lua_set(action.states + action.busy, '        tried = ', '},'))


def table(source: Source) -> str:
    every = actions.load(source)
    by_name = {verb.name: verb for verb in verbs.load(source)}
    return ('-- The actions by name. schema/actions.toml explains their '
            'members. `tried` has the `states` and `busy`.\n'
            + ''.join(f"local {a.verb} = require 'verbs.change.{a.verb}'\n"
                      for a in every)
            + '\nlocal actions = {}\n\n'
            f"actions.NAMES = '{', '.join(a.name for a in every)}'\n\n"
            'actions.BY_NAME = {\n'
            + ''.join(row(a, by_name[a.verb]) for a in every)
            + '}\n\nreturn actions\n')


def words(source: Source) -> str:
    return ('-- The words that filters take.\nlocal names = {}\n\n'
            + lua_set([*actions.LIVE, *actions.ENDED], 'names.STATUSES = ', '')
            + lua_set(queued.names(source), 'names.KINDS = ', '')
            + lua_set(source.toml('calls')['choices']['waits_for'],
                      'names.WAITS = ', '')
            + '\nreturn names\n')
