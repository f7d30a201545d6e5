// SPDX-License-Identifier: MIT
// Runs the manual's recipes for sessions as they stand there, and tests what
// tests/vectors/workflows/sessions.json cannot say.
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';

import {defaultClient, limit, NoRetry, session, task} from '../index.js';
import {Run} from '../lib/worker/run.js';
import {done, failureOf, note, queue, resultOf, scenario, t} from './scenario.mjs';

const code = ['guides', 'reference'].map((folder) => /recipe -->\n```js\n(.*?)```/s.exec(
    readFileSync(new URL(`../../../docs/${folder}/sessions.md`, import.meta.url), 'utf8'))[1]).join('');
const given = {defaultClient, session, task, refund: (data) => note(`refund ${data}`),
               respond: (history) => history.filter((_, i) => i % 2 === 0).join('+')};
const {chats, onMessage, tell, leave} = new Function(
    ...Object.keys(given), `${code}return {chats, onMessage, tell, leave};`)(...Object.values(given));
const KEY = {limits: ['chat/42']};
const say = (text, key = 42) => onMessage.options({limits: [`chat/${key}`]}).delay(text);

scenario('each key has its history until the ttl', async () => {
    const jobs = [await say('a'), await say('x', 'ü b'), await say('b')];
    for (const reply of ['a', 'x', 'a+b'])
        assert.equal(await jobs.shift().result(), reply);
    assert.deepEqual(await chats.get('ü b'), ['x', 'x']);
    await t.advance('29d');
    assert.deepEqual(await chats.get(42), ['a', 'a', 'b', 'a+b']);
    await t.advance('2d');
    assert.equal(await chats.get(42, 'none'), 'none');
});

scenario('load and store copy', async () => {
    await say('a');
    assert.deepEqual(await resultOf(async (run) => {
        (await chats.load(run)).push('lost');
        const value = [...await chats.load(run), 'kept'];
        chats.store(run, value);
        value.push('lost');
        return chats.load(run);
    }, KEY), ['a', 'a', 'kept']);
    assert.deepEqual(await chats.get(42), ['a', 'a', 'kept']);
});

scenario('a load beside a wait', async () => {
    const job = await queue((run) => Promise.all([
        chats.load(run, 'new').then((value) => run.step('a', () => note(value)))
            .then((value) => chats.store(run, `${value}!`)),
        run.waitFor('go')]), KEY);
    await t.run();
    assert.deepEqual([done, await chats.get(42)], [['new'], null]);
    await t.client.signalTask(job.id, true, {name: 'go'});
    await job.result();
    assert.deepEqual([done, await chats.get(42)], [['new'], 'new!']);
});

scenario('refusals', async () => {
    for (const [handler, options, error] of [
        [(run) => [chats.store(run, 1), run.again({after: 1})], KEY, /before again/],
        [(run) => chats.store(run, undefined), KEY, /not JSON/],
        [(run) => chats.load(run).catch(() => 1), {}, /exactly one key/],
        [() => chats.load([]), KEY, /first argument/]])
        assert.match((await failureOf(await queue(handler, {...options, retry_failed: -1}))).message, error);
    assert.equal(await chats.get(42), null);
    await assert.rejects(onMessage.direct('a'), /queued task/);
    await assert.rejects(chats.get(''), {code: 'INVALID'});
    for (const wrong of [() => session('a/b', {ttl: 1}), () => session('a', {}), () => session('a', {ttl: 0}),
                         () => limit('chat', {running: 2}), () => limit('chat', {group: 'other'})])
        assert.throws(wrong, {code: 'INVALID'});
});

scenario('an old worker gets the task back', async () => {
    const run = new Run({run: '1', steps: true, task: {}}, assert.fail, assert.fail);
    assert.throws(() => chats.store(run, 1), /worker of 0.6/);
    assert.equal(Run.sessions(run).end({type: 'done'}).unrun, true);
});

const order = task('order', {result_ttl: '7d'}, async (run, reference) => {
    run.undo('tell', leave, reference);
    await run.step('tell', () => tell(reference, {workflow: run.id}));
    const payment = await run.waitFor('paid', {timeout: '1d'});
    if (payment === null)
        throw new NoRetry('nobody has paid');
    await run.step('ship', () => note(`ship ${payment}`));
});

scenario('no order loses the payment of a webhook', async () => {
    // q queues the workflow, h is the webhook, s a stop, t the timeout, and a dot runs what is due.
    for (const [n, events] of ['h.q', 'hhq', 'q.hh', 'q.h.h', 'q.sh', 'q.hs', 'q.s.h.h', 'q.hsh', 'q.th', 'q.t.h',
                               'q.ht', 'q.h.t'].entries()) {
        let job;
        done.length = 0;
        for (const event of `${events}.`)
            await {q: async () => { job = await order.delay(`ref-${n}`); }, h: () => tell(`ref-${n}`, {data: 7}),
                   s: () => t.client.stopTask(job.id), t: () => t.skip('25h'), '.': () => t.run()}[event]();
        assert.deepEqual(done, [(await job.status()).status === 'COMPLETED' ? 'ship 7' : 'refund 7'], events);
    }
});
