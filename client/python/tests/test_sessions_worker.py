# SPDX-License-Identifier: MIT
"""Python and Node.js share a session, in an encrypted group with parts."""
import asyncio
import json
import os
import subprocess
import unittest
from unittest import mock

import stint
from session_tasks import chats
from worker_case import HERE, WithWorker

NODE_TASKS = """
import {session, task} from '%s';
export const chats = session('chat', {ttl: '1h'});
task('in_node', async (run, word) =>
    chats.store(run, [...await chats.load(run, []), word]));
""" % (HERE.parents[1] / "node" / "index.js").as_uri()
NODE_READS = """
const {chats} = await import('./tasks.mjs');
console.log(JSON.stringify(await Promise.all([...'012345'].map(
    (key) => chats.get(key)))));
"""


class Shared(WithWorker):
    def test_each_language_gets_what_the_other_has_stored(self):
        self.enterContext(mock.patch.dict(
            os.environ, STINT_KEY_FILE=str(self.folder / "keys"),
            STINT_URL=self.server.url, NODE_PATH=os.environ["NODE_MODULES"]))
        self.server.stint("key", "add")
        self.server.stint("group", "main", "--parts", "3")
        (self.folder / "tasks.mjs").write_text(NODE_TASKS)
        self.worker("--concurrency", "6", serves=("--python", "session_tasks"))
        self.worker("--concurrency", "6",
                    serves=("--node", str(self.folder / "tasks.mjs")))
        wanted = [[f"{key}ü{n}" for n in range(4)] for key in range(6)]
        for job in [self.job("in_node" if n % 2 else "in_python", word,
                             limits=[f"chat/{key}"])
                    for key, words in enumerate(wanted)
                    for n, word in enumerate(words)]:
            self.result(job)

        async def read():
            return [await chats.aget(key) for key in range(6)]

        self.addCleanup(stint.set_default_client, None)
        for get in lambda: [*map(chats.get, range(6))], lambda: asyncio.run(
                read()):  # A new client does not know the parts.
            stint.set_default_client(client := stint.Client())
            self.addCleanup(client.close)
            self.assertEqual(get(), wanted)
        self.assertEqual(json.loads(subprocess.check_output(
            ["node", "--input-type=module", "-e", NODE_READS],
            cwd=self.folder)), wanted)
        del os.environ["STINT_KEY_FILE"]
        self.assertRaisesRegex(stint.Error, "chat/0 is encrypted", chats.get, 0)


if __name__ == "__main__":
    unittest.main()
