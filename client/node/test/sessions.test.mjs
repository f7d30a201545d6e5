// SPDX-License-Identifier: MIT
// Runs the recipe of docs/guides/sessions.md, as it stands there.
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import test from 'node:test';

import {currentRun, defaultClient, limit, NoRetry, Retry, task, testing} from '../index.js';

const page = readFileSync(new URL('../../../docs/guides/sessions.md', import.meta.url), 'utf8');
let t, respond, archive;
const given = {defaultClient, limit, NoRetry, task, respond: (history) => respond(history), archive: () => archive()};
const recipe = new Function(...Object.keys(given), `${/recipe -->\n```js\n(.*?)```/s.exec(page)[1]}return tell;`)(
    ...Object.values(given));
const tell = (text) => recipe.options({limits: ['chat/a']}).delay('a', text);

function scenario(name, fn) {
    test(name, async () => {
        t = await testing({replay: true});
        respond = (history) => history.filter((_, i) => i % 2 === 0).join('+');
        archive = () => null;
        await fn().finally(t.close);
    });
}

scenario('messages keep their order', async () => {
    const jobs = [await tell('a'), await tell('b'), await tell('c')];
    for (const reply of ['a', 'a+b', 'a+b+c'])
        assert.equal(await jobs.shift().result(), reply);
});

scenario('a message at the end gets a new session', async () => {
    let late;
    archive = async () => {
        if (late === undefined) { // The session reads no more signals.
            late = await tell('b');
            throw new Retry({after: 10});
        }
    };
    assert.equal(await (await tell('a')).result(), 'a');
    await t.advance(1900);
    assert.equal(await late.result(), 'b');
});

scenario('a slow reply takes few steps', async () => {
    respond = () => currentRun().attempt === 1 ? Promise.reject(new Retry({after: 600})) : '';
    const job = await tell('a');
    assert.equal(await job.result(), '');
    assert.ok((await t.client.taskSteps(job.id)).length < 40);
});

scenario('it gives up after three sessions', async () => {
    respond = () => Promise.reject(new NoRetry('a bug'));
    await assert.rejects((await tell('a')).result(), /three sessions/);
});
