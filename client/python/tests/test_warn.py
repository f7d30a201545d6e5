# SPDX-License-Identifier: MIT
"""The warnings of a workflow reach a test, which shows no output."""
import asyncio
import unittest
import warnings

from stint import Again
from workflow_case import Case


class Warn(Case):
    def shown(self, workflow):
        with warnings.catch_warnings(record=True) as caught:
            self.queue(workflow).get()
        return "\n".join(str(one.message) for one in caught)

    def test_again_without_a_new_step(self):
        def poll(run):
            run.step("poll", int)
            if (run.state or 0) < 3:
                raise Again(state=(run.state or 0) + 1)

        self.assertEqual(self.shown(poll).count("Again keeps the steps"), 1)

    def test_a_refused_step_whose_error_is_hidden(self):
        async def crawl(run):
            async def fetch(url):
                await run.step(url, int)

            await asyncio.gather(fetch("a#top"), return_exceptions=True)

        self.assertIn("a step was refused", self.shown(crawl))

    def test_a_lost_value_without_its_data(self):
        def look(run):
            run.step("look", lambda: {"Müller": object()})

        shown = self.shown(look)
        self.assertIn("a value could not be stored whole", shown)
        self.assertNotIn("Müller", shown)


if __name__ == "__main__":
    unittest.main()
