// SPDX-License-Identifier: MIT
// Schedules are listed and synchronized.
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {writeFileSync} from 'node:fs';
import path from 'node:path';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {Client, setDefaultClient, syncSchedules, task} from '../index.js';
import {syncAgain} from '../lib/client/declared_schedules.js';
import {STINT, Server} from './server.mjs';

const INDEX = new URL('../index.js', import.meta.url);
const LEAP = '0 3 29 2 *';

const server = await new Server().start();
test.after(() => server.stop());
const changes = (result) => result.changes.map((c) => `${c.id}:${c.change}`).join(' ');

test('an old worker undoes nothing, but a rollback does', async (t) => {
    const client = new Client(server.url, {namespace: 'moves'});
    t.after(() => client.close());
    const sync = (wanted, options) => client.syncSchedules('shop', Object.entries(wanted).map(
        ([id, group]) => ({id, function: 'f', cronline: LEAP, group})), options);
    const places = async () => Object.fromEntries((await client.schedules())
        .filter((one) => !one.disabled).map((one) => [one.id, one.group_name]));
    const old = {a: 'main', b: 'main'}, young = {a: 'other'};
    assert.equal(changes(await sync(old)), 'a:created b:created');
    assert.equal(changes(await sync(young, {dryRun: true})), 'a:moved b:removed');
    assert.deepEqual(await places(), old);
    assert.equal(changes(await sync(young)), 'a:moved b:removed');
    assert.deepEqual(await sync(old), {superseded: true, changes: []});
    assert.deepEqual(await places(), young);
    await sync(old, {rollback: true});
    await assert.rejects(sync({}), {code: 'INVALID'});
    await assert.rejects(client.syncSchedules('blog', [{id: 'a', function: 'f', period: 5}]),
                         {code: 'STATE'});
    await assert.rejects(client.syncSchedules('shop', [{id: 'a', function: 'f'}]),
                         {code: 'INVALID'});
    assert.deepEqual(await places(), old);
    await client.forgetOwner('shop');
    assert.equal(changes(await sync(young)), 'a:moved b:removed');
    assert.equal(changes(await sync({}, {allowEmpty: true})), 'a:removed');
});

test('declarations are in the audit log', async (t) => {
    const client = new Client(server.url, {namespace: 'audit'});
    t.after(() => client.close());
    const one = (id, group) => ({id, function: 'f', cronline: LEAP, group});
    await client.schedule('d', 'f', {cronline: LEAP, args: ['secret']});
    for (let i = 0; i < 2; i++)
        await client.schedule('d', 'f', {cronline: '0 4 29 2 *', args: ['private']});
    await client.syncSchedules('shop', [one('a', 'main'), one('b', 'main')]);
    await client.syncSchedules('shop', [one('a', 'far')], {dryRun: true});
    await client.syncSchedules('shop', [one('a', 'other')]);
    const log = execFileSync(STINT, ['audit', '--json', '--url', server.url, '--namespace', 'audit'],
                             {encoding: 'utf8'});
    const entries = log.trim().split('\n').reverse().map((line) => JSON.parse(line));
    assert.deepEqual(entries.map((e) => e.details.action),
                     ['declare', 'declare', 'sync', 'sync', 'sync-move', 'sync-remove']);
    assert.deepEqual(entries[1].changes.cronline, {old: LEAP, new: '0 4 29 2 *'});
    assert.equal(entries[1].changes.args.old, '(hidden)');
    assert.deepEqual(entries[4].changes.group_name, {old: 'main', new: 'other'});
    assert.deepEqual(entries[5].changes.cronline, {old: LEAP, new: null});
    assert.doesNotMatch(log, /secret|private/);

    await assert.rejects(client.schedule('d', 'f', {cronline: LEAP, group: 'other'}),
                         {name: 'Refused', code: 'STATE', message: /in use in the group main/});
});

test('a declared period repeats, and goes on after a failure', async (t) => {
    const client = new Client(server.url, {namespace: 'periods'});
    t.after(() => client.close());
    for (const [options, wanted] of [[{period: 60}, [0, 'next']], [{period: 5, onFailure: 'end'}, [0, 'end']],
                                     [{period: 5, retryFailed: 2, repeats: 1}, [1, 'end']]]) {
        await client.schedule('a', 'f', options);
        const status = await client.taskStatus('a');
        assert.deepEqual([status.repeats, status.on_failure], wanted);
    }
    await assert.rejects(client.schedule('a', 'f', {period: 5, retryFailed: 2}), /name repeats/);
});

test('functions declare schedules', async (t) => {
    const client = new Client(server.url);
    setDefaultClient(client);
    t.after(() => client.close());
    const leap = task('leap', {cronline: LEAP, timezone: 'Europe/Rome'}, () => {});
    const when = task('when', {period: 3600, id: 'hourly', start_time: '2020-01-01T00:00:00Z'},
                      () => {});
    task('plain', {retry_failed: 2}, () => {});
    for (const one of [leap, when, leap.options({group: 'far', id: 'extra'})]) {
        const {cronline, repeats} = await (await one.delay()).status();
        assert.deepEqual([cronline, repeats], [null, 1]);
    }
    for (const options of [{dryRun: true}, {dry_run: true}]) {
        assert.equal(changes(await syncSchedules('shop', options)), 'hourly:created leap:created');
        await syncAgain(); // as when its worker asks for that
        assert.deepEqual(await client.schedules(), []);
    }
    assert.equal(changes(await syncSchedules('shop')), 'hourly:created leap:created');

    const tasks = path.join(server.folder, 'tasks.mjs');
    writeFileSync(tasks, `import {task} from '${INDEX}';
        task('when', (run) => { throw new Error(run.scheduledTime?.toISOString()); });`);
    server.worker('--node', tasks, '--processes', '1');
    while ((await client.taskStatus('hourly')).times_failed === 0)
        await sleep(50);
    const listed = await client.schedules();
    assert.deepEqual(listed.map((one) => one.trouble), ['failing', null]);
    assert.match(listed[0].error, /2020-01-01T00:00:00.000Z/);
    assert.equal(listed[0].recent_runs[0].status, 'FAILED');
    assert.equal((await client.schedules({trouble: true})).length, 1);

    await client.stopTask('leap');
    assert.equal(changes(await syncSchedules('shop')), 'hourly:unchanged leap:stopped');
    task('unclear', {period: 5, retry_failed: 2}, () => {});
    await assert.rejects(syncSchedules('shop'), /retry_delay/);
});
