// SPDX-License-Identifier: MIT
// Hooks, retry_on, names and settings, in children of our own worker (driver.mjs).
import assert from 'node:assert/strict';
import {cpSync, mkdirSync, writeFileSync} from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import {fileURLToPath} from 'node:url';

import {Driver} from './driver.mjs';

const HEAD = `import * as stint from 'stint';
import {setTimeout as sleep} from 'node:timers/promises';
const {around, onStart, onStop, task} = stint;`;
const child = (source, options) =>
    new Driver(HEAD + source, {env: {STINT_CHILD_SERVE: '1'}, ...options});

test('start hooks come before hello, and stop hooks after the last run', async () => {
    for (const end of [(d) => d.send({type: 'exit'}), (d) => d.socket.end()]) {
        const d = child(`
        onStart(async () => { await sleep(20); console.log('start 1');
                              task('late', () => console.log('run')); });
        onStart(() => console.log('start 2'));
        onStart(() => console.log('removed'))();
        onStop(async () => { await sleep(20); console.log('stop 1'); });
        onStop(() => { console.log('stop 2'); throw new Error('no harm'); });`);
        assert.deepEqual((await d.next()).functions, ['late']);
        await d.result('late');
        end(d);
        assert.equal(await d.exit, 0);
        assert.equal(d.stdout, 'start 1\nstart 2\nrun\nstop 2\nstop 1\n');
        assert.match(d.stderr, /^stint: onStop: Error: no harm/);
    }
});

test('a start hook that fails ends the child before hello', async () => {
    const d = child(`task('a', () => 1); onStart(async () => { throw new Error('no db'); });`);
    assert.equal(await d.next(), null);
    assert.equal(await d.exit, 1);
    assert.match(d.stderr, /^stint: onStart: Error: no db\n +at .*tasks\.mjs/);
});

test('hooks around a run see its outcome, and cannot drop it by mistake', async () => {
    const d = child(`
    around(async (run, next) => {
        try { return await next(); } catch (err) { console.log(err.message); throw err; } });
    around((run, next) => ({
        forgets: async () => { await next().catch(() => {}); },
        hurries: () => { next(); },
        replaces: () => next().then((n) => n + 1, () => 'instead'),
        skips: () => {},
        refuses: () => { throw new stint.NoRetry('who?'); }}[run.context.hook]()));
    task('f', async (run, n) => { await sleep(1); return n === 'NaN' ? NaN : n.valueOf(); });`);
    await d.next();
    const end = async (hook, arg) => {
        const frame = await d.result('f', [arg], {context: {hook}});
        return frame.result ?? frame.error.slice(0, 25);
    };
    for (const hook of ['forgets', 'hurries']) {
        assert.equal(await end(hook, 1), 1);
        assert.equal(await end(hook, null), 'TypeError: Cannot read pr');
    }
    assert.equal(await end('replaces', 1), 2);
    assert.equal(await end('replaces', null), 'instead');
    assert.equal(await end('skips', 1), 'Error: a hook of around()');
    assert.equal(await end('refuses', 1), 'who?');
    await end('forgets', 'NaN');
    assert.equal(await d.end(), 0);
    assert.match(d.stdout, /who\?\nthe result holds NaN\n$/);
});

test('what a run keeps in an AsyncLocalStorage stays with it', async () => {
    const d = child(`
    const tenants = new (await import('node:async_hooks')).AsyncLocalStorage();
    around((run, next) => {
        if (run.context.tenant)
            tenants.enterWith(run.context.tenant);
        return next(); });
    task('who', async () => { await sleep(1);
                              return [tenants.getStore() ?? null, stint.currentRun().id]; });`);
    await d.next();
    assert.deepEqual((await d.result('who', [], {context: {tenant: 'a'}})).result, ['a', 'who']);
    assert.deepEqual((await d.result('who')).result, [null, 'who']);
    await d.end();
});

test('retry_on makes other errors final', async () => {
    const d = child(`
    class Away extends RangeError {}
    const errors = {away: new Away(), reset: {code: 'ECONNRESET'}, bug: new TypeError(),
                    order: new stint.Retry({after: 3})};
    const retry_on = [RangeError, (err) => err.code === 'ECONNRESET'];
    task('f', {retry_on}, (run, name) => { throw errors[name]; });
    task('many', {retry_on: Away, collect: true}, () => [errors.bug]);
    task('slow', {retry_on}, (run) => { run.progress(0);
                                        return sleep(1e5, null, {signal: run.signal}); });`);
    await d.next();
    for (const [name, retry] of [['away'], ['reset'], ['bug', 'never'], ['order', 3]])
        assert.equal((await d.result('f', [name])).retry, retry, name);
    assert.equal((await d.result('many')).retry, 'never');
    const run = d.run('slow');
    await d.next();
    d.send({type: 'cancel', run, reason: 'timeout'});
    assert.equal((await d.next()).retry, undefined, 'a timeout keeps its tries');
    await d.end();
});

test('what cannot be stored fails once, and becomes no other value', async () => {
    const values = {
        'NaN': /holds NaN/, '"x".repeat(7e7)': /more than 67108864 bytes/,
        'run.again({state: NaN})': /state holds NaN/, 'run.save([NaN])': /state holds NaN/};
    const d = child(`task('f', (run, code) => eval(code));`);
    await d.next();
    for (const [code, text] of Object.entries(values)) {
        d.send({type: 'run', run: 'r', steps: true, task: {function: 'f', args: [code]}});
        const {error, retry} = await d.next();
        assert.match(error, text);
        assert.equal(retry, 'never', code);
    }
    assert.equal((await d.result('unheard')).unrun, true);
    await d.end();
});

test('hello has the module and the settings of each function', async () => {
    const files = {
        'package.json': '{"name": "@acme/billing"}',
        'dist/package.json': '{"type": "commonjs"}',
        'dist/jobs/mail.js': `require('stint').task('send', () => 1);`};
    const d = child(`
    stint.configure({names: 'module'});
    await import('./dist/jobs/mail.js');
    const f = task('send', {max_rss: '1G', max_tasks: 5, grace: 20, priority: 1,
                            collect: {tasks: 10, wait: 0.1}}, () => {});
    task('other.send', () => f.name);`, {files});
    const {settings} = await d.next(), sources = Object.values(settings).map((one) => one.source);
    assert.deepEqual(sources.map((n) => n > 0 && sources.indexOf(n)), [0, 1, 1]);
    Object.values(settings).forEach((one) => delete one.source);
    assert.deepEqual(settings, {
        'acme.billing.jobs.mail.send': {module: 'acme.billing.jobs.mail'},
        'acme.billing.tasks.send': {module: 'acme.billing.tasks', max_rss: '1G', max_tasks: 5,
                                    grace: 20, collect: {tasks: 10, wait: 0.1}},
        'other.send': {module: 'acme.billing.tasks'}});
    assert.equal((await d.result('other.send')).result, 'acme.billing.tasks.send');
    await d.end();
});

test('a module may load twice, late, or with its own copy of the package', async () => {
    const files = {'a.mjs': `import {task} from 'stint'; task('a', () => 1);`,
                   'late.mjs': `import {task} from 'stint'; task('late', () => 1);`};
    const d = child(`
    await import('./a.mjs');
    await import('./a.mjs?again');
    await import('./library/b.mjs');
    task('lazy', async () => { await import('./late.mjs'); return 1; });`, {files, prepare(folder) {
        const library = path.join(folder, 'library');
        mkdirSync(library);
        cpSync(fileURLToPath(new URL('..', import.meta.url)),
               path.join(library, 'node_modules/stint'),
               {recursive: true, filter: (file) => !/\/(test|program|node_modules)$/.test(file)});
        writeFileSync(path.join(library, 'b.mjs'), `import {NoRetry, task} from 'stint';
            task('b', () => { throw new NoRetry(); });`);
    }});
    assert.deepEqual((await d.next()).functions, ['a', 'b', 'lazy']);
    assert.equal((await d.result('b')).retry, 'never');
    assert.equal((await d.result('lazy')).result, 1);
    await d.end();
    assert.match(d.stderr, /task late of .*late\.mjs is not served: it is defined after/);
});

test('what cannot work says why', async () => {
    const files = {'a.mjs': `import {task} from 'stint'; task('a', () => 1);`};
    await Promise.all(Object.entries({
        [`await import('./a.mjs'); task('a', () => 1)`]:
            /one already, in .*a\.mjs; this one is in .*tasks\.mjs/,
        [`await import('./a.mjs'); stint.configure({names: 'module'})`]:
            /a\.mjs has defined a task already/,
        [`task('a', async function* () {})`]: /generator would never run/,
        [`task('a', {retry_on: ['EPIPE']}, () => 1)`]: /retry_on: must be classes of errors/,
        [`task('a', {schema: {}}, () => 1)`]: /must be a Standard Schema/,
        [`await stint.startWorker()`]: /a worker has started this process/,
    }).map(async ([source, text]) => {
        const d = child(source, {files});
        assert.equal(await d.exit, 1, source);
        assert.match(d.stderr, text);
    }));
});
