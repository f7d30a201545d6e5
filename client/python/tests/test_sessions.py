# SPDX-License-Identifier: MIT
"""Runs the recipe of docs/guides/sessions.md, as it stands there."""
import re
import unittest
from pathlib import Path

import stint

PAGE = Path(__file__).resolve().parents[3] / "docs/guides/sessions.md"
recipe = {"__name__": __name__, "stint": stint}
exec(re.search(r"recipe -->\n```python\n(.*?)```", PAGE.read_text(), re.S)[1],
     recipe)


def tell(text):
    return recipe["tell"].options(limits=["chat/a"]).delay("a", text)


class Sessions(unittest.TestCase):
    def setUp(self):
        testing = stint.testing(replay=True)
        self.t = testing.__enter__()
        self.addCleanup(testing.__exit__, None, None, None)
        recipe.update(respond=lambda history: "+".join(history[::2]),
                      archive=lambda key, history: None)

    def test_messages_keep_their_order(self):
        jobs = [tell(text) for text in "abc"]
        self.assertEqual([job.get() for job in jobs], ["a", "a+b", "a+b+c"])

    def test_a_message_at_the_end_gets_a_new_session(self):
        def archive(key, history):
            if not late:  # The session reads no more signals.
                late.append(tell("b"))
                raise stint.Retry(after=10)

        late = []
        recipe["archive"] = archive
        self.assertEqual(tell("a").get(), "a")
        self.t.advance(1900)
        self.assertEqual(late[0].get(), "b")

    def test_a_slow_reply_takes_few_steps(self):
        def respond(history):
            if stint.current_run().attempt == 1:
                raise stint.Retry(after=600)
            return ""

        recipe["respond"] = respond
        job = tell("a")
        self.assertEqual(job.get(), "")
        self.assertLess(len(self.t.client.task_steps(job.id)), 40)

    def test_it_gives_up_after_three_sessions(self):
        def respond(history):
            raise stint.NoRetry("a bug")

        recipe["respond"] = respond
        self.assertRaisesRegex(stint.TaskFailed, "three sessions",
                               tell("a").get)


if __name__ == "__main__":
    unittest.main()
