// SPDX-License-Identifier: MIT
// The package under `require`, under `import`, and twice in one process.
import assert from 'node:assert/strict';
import {cpSync} from 'node:fs';
import {createRequire} from 'node:module';
import test from 'node:test';

import * as imported from '../index.js';
import {Driver} from './driver.mjs';
import {Server} from './server.mjs';

const required = createRequire(import.meta.url)('..');
delete process.env.STINT_URL;

test('require and import have the same objects', () => {
    assert.deepEqual(Object.keys(required).sort(), Object.keys(imported).sort());
    assert.deepEqual(Object.keys(imported).filter((name) => imported[name] !== required[name]),
                     ['Client', 'defaultClient']);
    assert.equal(required.Client.prototype, imported.Client.prototype);
});

test('under require, each call of a client tells why it cannot be opened', async () => {
    assert.throws(() => new imported.Client(), /set STINT_URL/);
    const client = new (class extends required.Client {})();
    await assert.rejects(client.queueTask('f'), /set STINT_URL/);
    await assert.rejects(client.search({}).next(), /set STINT_URL/);
    await assert.rejects(client.follow('a').next(), /set STINT_URL/);
    for (const name of Object.getOwnPropertyNames(required.Client.prototype))
        if (!['constructor', 'close', 'search', 'events', 'follow'].includes(name))
            await assert.rejects(client[name]('main').then(() => {}), Error, name);
    await client.close().then(() => {});
});

test('under require, a client may be made before STINT_URL is set', async (t) => {
    const client = new required.Client(), server = await new Server().start();
    t.after(() => client.close().then(() => server.stop()));
    process.env.STINT_URL = server.url;
    assert.equal((await client.taskStatus(await client.queueTask('f'))).status, 'QUEUED');
});

test('a module may define tasks and hooks below its call of serve()', async () => {
    const d = new Driver('import "./main.cjs";', {files: {'main.cjs': `
        const {onStart, serve, task} = require('stint');
        let n = 0;
        serve();
        onStart(() => { n++; });
        task('count', () => n);`}});
    await d.next();
    assert.equal((await d.result('count')).result, 1);
    await d.end();
});

test('two copies of the package share the registry, the current run and the errors', async () => {
    const d = new Driver(`import {currentRun, StepFailed, task} from 'stint';
        import copy from './copy/index.cjs';
        task('errors', () => new copy.StepFailed('a', 'no') instanceof StepFailed);
        task('own', (run) => copy.currentRun() === run);
        await new Promise((resolve) => setTimeout(resolve, 20));
        copy.task('other', (run) => currentRun() === run);`, {
        env: {STINT_CHILD_SERVE: '1'},
        prepare: (folder) => ['index.cjs', 'lib'].forEach((name) => cpSync(
            new URL(`../${name}`, import.meta.url), `${folder}/copy/${name}`, {recursive: true}))});
    await d.next();
    for (const name of ['own', 'other', 'errors'])
        assert.equal((await d.result(name)).result, true, name);
    await d.end();
});
