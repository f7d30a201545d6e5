# SPDX-License-Identifier: MIT
"""The source uses exactly the keys that schema/keys.toml declares, and a new
key reaches all that follows from the declaration."""
import pathlib
import re
import sys
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / 'tools/generate'))

import keys  # noqa: E402
from source import SchemaError, Source  # noqa: E402

# The Lua spells no key outside of base/keys.lua: see tests/lint/rules.py.
FOLDERS = ('broker', 'client/cli', 'client/go', 'client/lib', 'client/node/lib',
           'client/python/stint', 'core', 'reaper', 'worker')
# A key follows the brace of its base, or a base that is joined with it.
SPELLED = re.compile(r'''(?:(?:%s|base\w*|\))\}|\+ ?["'])(:[a-z_]{3,}:?)''')
NEW = '''
[tasks.MADE_UP_OF]
key = ":madeup:ID"
type = "zset"
owner = "task"
lifetime = "stored"
only_with = ["emitted"]
size = "references"
about = "It is made up."
'''


def source_with(addition: str) -> Source:
    text = (ROOT / 'schema/keys.toml').read_text('utf-8') + addition
    return Source(ROOT, drafts={'schema/keys.toml': text})


class Keys(unittest.TestCase):
    def test_the_lua_uses_exactly_the_declared_keys(self) -> None:
        used = {name for path in (ROOT / 'lua').rglob('*.lua')
                if path.name not in ('keys.lua', 'known_keys.lua')
                for name in re.findall(r'''\bkeys(?:\.|'\)\.)([A-Z][A-Z_]*)''',
                                       path.read_text('utf-8'))}
        self.assertEqual(used - {'NONE'},
                         {k.name for k in keys.load(Source(ROOT))})

    def test_the_clients_spell_only_declared_keys(self) -> None:
        declared = {k.prefix.rstrip(':') for k in keys.load(Source(ROOT))}
        spelled = {key.rstrip(':'): path for folder in FOLDERS
                   for path in (ROOT / folder).rglob('*')
                   if path.suffix in ('.c', '.go', '.js', '.py')
                   and 'web' not in path.relative_to(ROOT).parts
                   and not path.stem.endswith('_test')
                   for key in SPELLED.findall(path.read_text('utf-8'))}
        self.assertLessEqual({':inbox', ':written', ':wake'}, set(spelled))
        self.assertEqual({key: path for key, path in spelled.items()
                          if key not in declared}, {})

    def test_a_new_key_reaches_everything(self) -> None:
        for write, text in (
                (keys.names, "keys.MADE_UP_OF = ':madeup:'"),
                (keys.deletion, "'UNLINK', base .. keys.MADE_UP_OF .. id"),
                (keys.size, 'sizes.references(base .. keys.MADE_UP_OF .. id'),
                (keys.for_fsck, "madeup = {type = 'zset', owner = 'task'"),
                (keys.for_checkers, '"{stint:*}:madeup:*"'),
                (keys.group_tables, '`:madeup:ID`')):
            self.assertIn(text, write(source_with(NEW)))

    def test_a_wrong_declaration_is_refused(self) -> None:
        for right, wrong in (('size = "references"', ''),
                             ('lifetime = "stored"', ''),
                             ('"stored"', '"long"'),
                             ('"emitted"', '"no_field"'),
                             (':madeup:ID', ':stream:ID'),
                             (':madeup:ID', ':madeup:ID@LIFE')):
            with self.subTest(wrong), self.assertRaises(SchemaError):
                keys.load(source_with(NEW.replace(right, wrong)))


if __name__ == '__main__':
    unittest.main()
