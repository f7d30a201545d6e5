// SPDX-License-Identifier: MIT
// delay() and its jobs, in programs that must end by themselves.
import assert from 'node:assert/strict';
import {execFile} from 'node:child_process';
import {mkdirSync, symlinkSync, writeFileSync} from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import {fileURLToPath} from 'node:url';
import {promisify} from 'node:util';

import {Client, Retry, setDefaultClient, task} from '../index.js';
import {Server} from './server.mjs';

const TASKS = `
const add = stint.task('add', {retry_failed: 3}, (run, a, b = 10) => a + b);
const bug = stint.task('bug', () => null.x);
const many = stint.task('many', {collect: true}, (runs) => runs.map(() => 'one'));`;
const HEADS = {
    mjs: `import * as stint from 'stint'; import assert from 'node:assert/strict';`,
    cjs: `const stint = require('stint'), assert = require('node:assert/strict');`};

const server = await new Server().start();
test.after(() => server.stop());
const at = (name) => path.join(server.folder, name);
mkdirSync(at('node_modules'));
symlinkSync(fileURLToPath(new URL('..', import.meta.url)), at('node_modules/stint'));
writeFileSync(at('tasks.cjs'), `${HEADS.cjs}${TASKS} stint.serve();`);
const entry = {child: [process.execPath, at('tasks.cjs')]};
writeFileSync(at('worker.json'),
              JSON.stringify({tasks: {add: entry, bug: entry, many: entry}}));

async function program(kind, body, env = {}) {
    writeFileSync(at(`main.${kind}`),
        `${HEADS[kind]}${TASKS} (async () => { ${body}; console.log('end'); })();`);
    const {stdout} = await promisify(execFile)(process.execPath, [at(`main.${kind}`)],
        {env: {...process.env, STINT_URL: server.url, ...env}, timeout: 60000});
    assert.equal(stdout, 'end\n');
}

test('results, by import and by require', async () => {
    server.worker('--config', at('worker.json'));
    for (const kind of Object.keys(HEADS))
        await program(kind, `
        const job = await add.delay(1, 2);
        assert.equal(await job.result({timeout: 50}), 3);
        assert.equal(await add.job(job.id).result(), 3);
        assert.equal(await (await add.delay(1, undefined)).result(), 11);
        assert.equal(await (await many.delay()).result(), 'one');
        await assert.rejects((await bug.delay()).result(), {name: 'TaskFailed',
            status: 'FAILED', error: /^TypeError/, traceback: /at .*tasks.cjs/});

        assert.equal(await add.schedule('${kind}', '@yearly', 1), 'created');
        const yearly = await add.job('${kind}').status();
        assert.deepEqual([yearly.cronline, yearly.args, yearly.retry_failed],
                         ['@yearly', [1], 3]);
        await assert.rejects(add.schedule('never'), TypeError);

        const held = await add.options({group_name: 'a', priority: 5})
            .options({group: 'b', retry_failed: undefined}).delay(1, 2);
        const {group_name, priority, retry_failed} = await held.status();
        assert.deepEqual([group_name, priority, retry_failed], ['b', 5, 3]);
        await assert.rejects(held.result({timeout: 0.01}), {code: 'TIMEOUT'});
        await assert.rejects(held.result(5), TypeError);
        await held.stop();
        await assert.rejects(held.result(), {status: 'STOPPED'});
        const late = await add.options({start_time: '+1h'}).delay(1, 2);
        await assert.rejects(late.result({signal: AbortSignal.timeout(50)}),
                             {name: 'TimeoutError'});
        await assert.rejects(add.options({priorty: 1}).delay(), stint.Refused)`);
});

test('without STINT_URL, the embedded Redis; but not in a run, nor if it is empty', () => {
    symlinkSync('.', at('redis'));
    return program('cjs', `
        await assert.rejects(add.delay(1), {code: 'NOAUTH'});
        delete process.env.STINT_WORKER;
        await assert.rejects(add.delay(1), {code: 'INVALID', message: /STINT_URL is empty/});
        delete process.env.STINT_URL;
        await add.delay(1)`,
        {STINT_URL: '', STINT_HOME: server.folder, STINT_WORKER: 'w'});
});

test('a program outlives a lost connection, and ends without Redis', () =>
    program('mjs', `
        const job = await add.delay(1);
        (await import('node:child_process')).execFileSync('redis-cli',
            ['-s', '${server.socket}', 'CLIENT', 'KILL', 'TYPE', 'normal']);
        await new Promise((resolve) => setTimeout(resolve, 150));
        assert.equal((await job.status()).id, job.id);
        stint.setDefaultClient(new stint.Client('unix://${at('none')}',
                                                {unref: true, timeout: 0.2}));
        await assert.rejects(add.delay(1), {code: 'UNREACHABLE'})`));

test('the result of a task that is requeued, or partly locked', async (t) => {
    const seen = [{status: 'QUEUED'}, {status: 'COMPLETED', result: 1},
                  {status: 'COMPLETED', result: 2, locked: 'no key'},
                  {status: 'COMPLETED', result: null, locked: 'no key'}];
    setDefaultClient({queueTask() {}, wait() {}, taskStatus: () => seen.shift()});
    t.after(() => setDefaultClient(null));
    const job = task('seen', () => {}).job('a');
    assert.deepEqual([await job.result(), await job.result()], [1, 2]);
    await assert.rejects(job.result(), /no key/);
});

test('a duration that looks like milliseconds', (t) => {
    const {mock} = t.mock.method(process, 'emitWarning', () => {});
    task('days', {timeout: 90, result_ttl: 2592000, retry_delay: 0}, () => {});
    task('milliseconds', {retryMaxDelay: 30000}, () => {});
    task('day', {result_ttl: 86400000}, () => {});
    assert.deepEqual(mock.calls.map((call) => call.arguments[0]),
                     ['retry_max_delay', 'result_ttl'].map((name) =>
                         `${name} is in seconds, but its value looks like milliseconds`));
});

test('Retry takes both forms of the header Retry-After', (t) => {
    t.mock.method(Date, 'now', () => Date.UTC(1994, 10, 6, 8, 49, 7));
    for (const after of ['30', ' 30 ', 'Sun, 06 Nov 1994 08:49:37 GMT', 'Sunday, 06-Nov-94 08:49:37 GMT',
                         'Sun Nov  6 08:49:37 1994'])
        assert.equal(new Retry({after}).after, 30, after);
    for (const after of [null, 'Sat, 05 Nov 1994 08:49:37 GMT'])
        assert.equal(new Retry({after}).after, 0);
    for (const after of ['', '-1', 'in 5'])
        assert.throws(() => new Retry({after}), /Retry-After/);
});

test('definitions', () => {
    const handler = (run, a) => [run.function, a];
    const one = task('one', handler), two = task('two', {timezone: 'UTC'}, handler);
    assert.deepEqual([one.direct(1), two.direct(2), one({function: 'own'}, 3)],
                     [['one', 1], ['two', 2], ['own', 3]]);
    assert.throws(() => task('typo', {retry_faild: 3}, handler),
                  {errors: {retry_faild: 'unknown option; the nearest is retry_failed'}});
    assert.throws(() => task('typo', {concurent: false}, handler),
                  {errors: {concurent: 'unknown option; the nearest is concurrent'}});
    assert.throws(() => one.options({group: 'a', group_name: 'b'}), /differ/);
    const client = new Client({sendCommand() {}});
    assert.equal(setDefaultClient(client), null);
    assert.equal(setDefaultClient(null), client);
    assert.throws(() => setDefaultClient('a URL'), TypeError);
});
