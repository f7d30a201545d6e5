# SPDX-License-Identifier: MIT
"""What the generator makes of a changed schema of options."""
import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / 'tools/generate'))

import options  # noqa: E402
from outputs import OUTPUTS  # noqa: E402
from source import SchemaError, Source  # noqa: E402

OPTION = '''
[made_up]
kind = "count"
default = 0
most = 9
stored = "record"
field = "made_up"
topic = "Failures"
about = "It is made up."
'''
FIELD = '''
[made_up]
key = "madeup"
kind = "number"
topic = "options"
about = "The option `made_up`."
rule = true
changed_by = "declaration"
'''


class NewOption(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(
            tempfile.TemporaryDirectory()))
        shutil.copytree(ROOT / 'schema', self.root / 'schema')
        for entry in ROOT.iterdir():
            if entry.name not in ('schema', 'tools'):
                (self.root / entry.name).symlink_to(entry)

    def add(self, option=OPTION, field=FIELD):
        for name, text in ('options', option), ('record', field):
            path = f'schema/{name}.toml'
            (self.root / path).write_text((ROOT / path).read_text() + text)

    def test_check_fails_until_it_is_generated(self):
        shutil.copytree(ROOT / 'tools/generate', self.root / 'tools/generate',
                        ignore=shutil.ignore_patterns('__pycache__'))
        self.add()
        checked = subprocess.run(
            [sys.executable, '-B', self.root / 'tools/generate', '--check'],
            capture_output=True, text=True)
        self.assertEqual(checked.returncode, 1, checked.stderr)
        self.assertIn('core/task/option_table.c is stale', checked.stdout)

    def test_it_reaches_every_interface(self):
        self.add()
        for path, text in {
                'lua/base/fields.lua': "madeup = 'made_up'",
                'core/task/option_table.c': '.rule = "madeup"',
                'core/task/task_fields.h': 'int64_t made_up;',
                'client/cli/commands/tasks/task_options_help.h': '--made-up N',
                'client/python/stint/_base/generated.py': "rule='madeup'",
                'client/python/stint/_queueing/option_types.py':
                    'made_up: int | None',
                'client/node/lib/base/generated.js': 'rule: "madeup"',
                'client/node/index.d.cts': 'made_up?: number;',
                'broker/api/openapi.json': '"made_up"',
                'docs/stint.1': '.It Fl -made-up Ar n',
                'docs/reference/options.md': '| `made_up` |'}.items():
            written = ''.join(output.write(Source(self.root))
                              for output in OUTPUTS if output.path == path)
            self.assertIn(text, written, path)

    def test_it_keeps_the_batch_last(self):
        self.add(OPTION.replace('"record"\nfield = "made_up"', '"json"'))
        self.assertEqual(options.json_order(Source(self.root))[-3:],
                         ['made_up', 'after_batch', 'batch'])

    def test_a_mistake_is_refused_by_name(self):
        for old, new, message in [
                ('kind = "count"', 'kind = "colour"', 'no kind colour'),
                ('most = 9', 'mots = 9', 'mots'),
                ('most = 9', '', 'needs `most`'),
                ('most = 9', 'most = "HUGE"', 'has no HUGE'),
                ('default = 0', '', 'needs a default'),
                ('default = 0', 'default = 10', 'out of its range'),
                ('"Failures"', '"Other"', 'topic must be'),
                ('field = "made_up"', 'field = "other"', 'record.toml has'),
                ('most = 9', 'most = 9\nneeds = ["other"]', 'unknown option'),
                ('most = 9', 'most = 9\neditable = true', 'changed_by'),
                ('rule = true', '', 'needs rule = true'),
                ('changed_by = "declaration"', '', 'changed_by must be'),
                ('"madeup"', '"made_up"', 'only lower-case letters'),
                ('"madeup"', '"retry"', 'the same key')]:
            with self.subTest(message):
                self.add(OPTION.replace(old, new), FIELD.replace(old, new))
                with self.assertRaisesRegex(SchemaError, message):
                    options.load(Source(self.root))


if __name__ == '__main__':
    unittest.main()
