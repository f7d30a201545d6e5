// SPDX-License-Identifier: MIT
// The client searches, explains and controls as the command line does.
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {writeFileSync} from 'node:fs';
import test from 'node:test';

import required from '../index.cjs';
import {commandSend} from '../lib/control/fleet.js';
import {Server} from './server.mjs';

const server = await new Server().start();
test.after(() => server.stop());
const client = new required.Client(server.url, {unref: true});

async function all(iterator) {
    const rows = [];
    for await (const row of iterator)
        rows.push(row);
    return rows;
}
const timeless = (rows) => rows.map((row) =>
    ({...row, reason: row.reason?.replace(/\d+\.\d s|\d+ (min|h|d) \d+ \w+/g, 'T')}));
async function same(rows, words, options = {}) {
    const text = await server.stint(...words, '--json', ...Object.entries(options)
        .flatMap(([key, value]) => value === true ? `--${key}` : [`--${key}`, value]));
    assert.notEqual(text, '', JSON.stringify(options));
    assert.deepEqual(timeless(rows),
                     timeless(text.trim().split('\n').map((line) => JSON.parse(line))));
}
const sameWhy = async (id) => same([await client.why(id)], ['why', id]);
const reached = async (id, status) => {
    for await (const event of client.events({id, after: 0, follow: true}))
        if (event.status === status)
            return;
};

test('groups, workers and why', async () => {
    await server.stint('group', 'wide', '--parts', '2');
    await client.keepEvents(5000);
    await client.keepEvents(5000, {group: 'wide'});
    await client.pauseGroup('wide');
    for (const parts of [5, 3])
        await client.setParts(parts, {group: 'wide'});
    const ids = await client.queueTasks([
        {id: 'a', function: 'fail', start_time: '+1h', tags: ['Red']},
        {id: 'ab', cronline: '0 3 1 1 *', start_time: '+2h', args: [{Deep: 'Needle'}]},
        {id: 'b', function: 'sleep'}, {id: 'c', depends_on: ['ab'], disabled: true},
        ...['w1', 'w2', 'w3'].map((id) => ({id, group: 'wide'})),
    ].map((one) => ({function: 'f', ...one})));
    await Promise.all(ids.map(sameWhy));
    for (const id of ids.slice(4))
        assert.match((await client.why(id)).reason, /paused/);
    await assert.rejects(client.setParts(4, {group: 'wide'}), {code: 'STATE'});
    assert.equal((await client.parts('wide')).parts, 3);
    await same([await client.parts('wide')], ['group', 'wide']);
    for (const id of ['ab', 'c', 'w1'])
        await same([await client.graph(id)], ['graph', id]);
    await client.resumeGroup('wide');
    assert.equal((await client.stats({group: 'wide'}))[0].paused, false);
    await client.setPriority('w1', 7);
    assert.equal((await client.taskStatus('w1')).priority, 7);

    const config = `${server.folder}/worker.json`;
    writeFileSync(config, JSON.stringify({concurrency: 2, tasks: {
        fail: {exec: ['false']}, sleep: {exec: ['sleep', '600']}}}));
    const gone = once(server.worker('--config', config, '--name', 'w'), 'exit');
    await Promise.all([reached('a', 'FAILED'), reached('b', 'RUNNING'), client.runNow('a')]);
    await Promise.all(['a', 'b', 'c'].map(sameWhy));
    await assert.rejects(client.command('kill', {}), /which workers/);
    await assert.rejects(client.command('kill', {group: 'wide'}), {code: 'NOTFOUND'});
    await same(await client.command('disable', {all: true}), ['disable', '--all']);
    await client.command('kill', {worker: 'w'});
    await gone;
});

test('a repeated command may have reached a worker that is gone', async () => {
    const workers = ['a', 'b'].map((name) => ({name, status: 'ACTIVE', groups: 'main'}));
    let calls = 0;
    const caller = {call(verb, group, args, seen) {
        seen.isRepeated = ++calls === 1;
        return ['0', 'GONE'];
    }};
    await assert.rejects(commandSend(caller, workers, 'disable', {limit: 1}), {code: 'UNKNOWN'});
    assert.equal(calls, 1);
    await assert.rejects(commandSend(caller, workers, 'disable', {limit: 1}), {code: 'NOTFOUND'});
});

test('search', async () => {
    for (const [n, group] of ['wide', 'main', 'wide', 'wide'].entries()) {
        await client.queueTasks([{id: `s${n}`, function: 'f', group}]);
        await client.stopTask(`s${n}`);
    }
    for (const filter of [{}, {id: 'a'}, {id: 'w'}, {tag: 'Red'}, {text: 'NEEDLE'},
        {scheduled: true}, {status: 'FAILED'}, {error: '1'}, {from: '-1h', until: 'now'}])
        await same(await all(client.search(filter)), ['list'], filter);
    await client.queueTasks([{id: 's4', function: 'f', args: ['Müller ŁΣЯ']}]);
    assert.deepEqual((await all(client.search({text: 'MÜLLER łςя'}))).map((t) => t.id), ['s4']);
    for (const id of ['s0', 's1', 's2', 's3', 's4'])
        await client.deleteTask(id);
});

test('events', async () => {
    await client.queueTasks(Array(1100).fill({function: 'f', group: 'wide'}));
    const events = await all(client.events());
    await same(events, ['events']);
    for (const options of [{group: 'main'}, {ended: true}, {id: 'w2', group: 'wide'},
                           {after: events.at(-9).cursor}])
        await same(await all(client.events(options)), ['events'], options);
    await assert.rejects(all(client.events({after: 'x'})), {code: 'INVALID'});
    await assert.rejects(all(client.events({follow: true, signal: AbortSignal.timeout(20)})),
                         {name: 'TimeoutError'});
});

const ENDED = ['FAILED', 'STOPPED'];

test('act', async () => {
    for (const filter of [{gruop: 'wide'}, {}, {tag: undefined}, {tag: ''}, {scheduled: false},
                          [], new Map([['tag', 'x']]), Promise.resolve({tag: 'x'}),
                          {status: 'RUNNING'}])
        await assert.rejects(client.act('delete', filter), {code: 'INVALID'});
    assert.equal((await client.act('delete', {group: 'wide'}, {dry_run: true})).matched, 1103);
    assert.equal((await client.act('priority', {id_prefix: 'w'}, {priority: 7})).done, 2);
    assert.equal((await client.act('enable', {group: 'main'})).done, 1);
    assert.equal((await client.act('stop', {group: 'main'})).done, 3);
    assert.equal((await client.taskStatus('c')).status, 'STOPPED');
    assert.equal((await client.act('requeue', {status: 'FAILED'})).done, 1);
    assert.equal((await client.act('delete', {id: 'a'})).done, 1);
    await server.stint('fsck');
});

test('the id of an action is exact', async () => {
    await client.queueTask('f', [], {id: 'order-10'});
    assert.equal((await client.act('delete', {id: 'order-1'})).matched, 0);
    assert.equal((await client.act('delete', {idPrefix: 'order-'})).done, 1);
});

test('requeued children wait', async () => {
    await server.stint('queue-task', 'kin', '--id', 'kin1', '--disabled');
    await server.stint('queue-task', 'kin', '--id', 'kin2', '--depends-on', 'kin1');
    await client.stopTask('kin1');
    assert.equal((await client.act('requeue', {function: 'kin', status: ENDED})).done, 2);
    assert.equal((await client.taskStatus('kin2')).reason, 'waits for 1 task');
    await client.stopTask('kin2');
    await client.requeueTask('kin2');
    assert.equal((await client.taskStatus('kin2')).reason, 'waits for 1 task');
});

test('dependents', async () => {
    const ids = ['dep1', 'dep2', 'dep3'];
    await client.queueTasks(ids.map((id, n) => ({function: 'dep', id, batch: 'D', unique: id,
        depends_on: ids.slice(0, n).slice(-1), disabled: n === 2, discard_results: n === 2})));
    await client.stopTask('dep1');
    await client.requeueTask('dep1', {dependents: true});
    assert.equal((await client.taskStatus('dep2')).reason, 'waits for 1 task');
    await client.stopTask('dep1');
    assert.equal((await client.act('requeue', {id: 'dep1', status: ENDED}, {dependents: true})).done, 3);
    await client.stopBatch('D');
    assert.equal((await client.taskStatus('dep3')).status, 'STOPPED');
    await client.queueTasks([{function: 'dep', unique: 'dep1'}]);
    assert.equal((await client.act('requeue', {function: 'dep', status: ENDED})).failed, 1);
    assert.equal((await client.taskStatus('dep2')).status, 'FAILED');
});

// Returns a field of a task's record as a number.
const stored = async (id, field) =>
    Number((await server.cli('HGET', '{stint:main}:state', id)).split(` ${field}=`)[1].split(' ')[0]);

test('dependents keep their order', async () => {
    const ids = ['open', 'debit', 'close'];
    await client.queueTasks([{function: 'heir', id: 'root'}]);
    for (const id of ids)
        await client.queueTasks([{function: 'heir', id, depends_on: ['root'], limits: ['k']}]);
    for (const requeue of [() => client.requeueTask('root', {dependents: true}),
        () => client.act('requeue', {id: 'root', status: ENDED}, {dependents: true})]) {
        await client.stopTask('root');
        await requeue();
        const marks = await Promise.all(ids.map((id) => stored(id, 'born')));
        assert.ok(marks[0] < marks[1] && marks[1] < marks[2], String(marks));
    }
});

test('a refused member fails the task behind its batch', async () => {
    await client.queueTasks([{function: 'part', id: 'member', unique: 'member', batch: 'R'},
        {function: 'part', id: 'behind', after_batch: 'R'}]);
    await client.stopTask('member');
    await client.closeBatch('R');
    await client.queueTasks([{function: 'owner', unique: 'member'}]);
    assert.equal((await client.act('requeue', {function: 'part', status: ENDED})).failed, 1);
    assert.equal((await client.taskStatus('behind')).status, 'FAILED');
});

test('an action is recorded', async () => {
    await client.queueTask('noted', [], {id: 'noted'});
    await client.act('delete', {function: 'noted'});
    const {method, details, tasks} = JSON.parse(await server.stint('audit', '--json', '--limit', '1'));
    assert.deepEqual([method, details, tasks], ['Node.js', {action: 'delete', filter: {function: 'noted'}}, 1]);
});

test('why at a limit', async () => {
    await server.stint('limit', 'solo', '--running', '1', '--group', 'gated');
    for (const [id, limits, text] of [
        ['l1', ['solo/a', 'unset'], /Its limit unset has no settings/],
        ['l2', ['solo/a', 'solo/b'], /Task l1 is ahead/],
        ['l3', ['solo/b'], /Task l2 is ahead/]]) {
        await client.queueTasks([{id, function: 'f', group: 'gated', limits}]);
        assert.match((await client.why(id)).reason, text);
        await sameWhy(id);
    }
});

test('a key keeps its order', async () => {
    await server.stint('limit', 'turn', '--running', '1', '--group', 'turns');
    await client.queueTasks(['o1', 'o2', 'o3'].map((id, n) =>
        ({id, function: 'f', group: 'turns', limits: ['turn', `turn/${id}`], start_time: 1700000000 + n})));
    await client.stopTask('o1');
    await client.requeueTask('o1');
    await client.act('disable', {group: 'turns'});
    await client.act('enable', {group: 'turns'});
    assert.match((await client.why('o1')).reason, /Task o2 is ahead/);
    await client.act('delete', {group: 'turns'});
});

test('why names troubles', async () => {
    const call = (verb, key, ...args) =>
        server.cli('FCALL', `stint_${verb}`, '1', key, '1', '0', ...args);
    await client.queueTask('f', [], {id: 'z', group: 'ill'});
    for (const name of ['y', 'x'])
        await call('fleet_heartbeat', '{stint}', name, JSON.stringify({
            status: 'ACTIVE', groups: ['ill'], functions: ['f'],
            troubles: [`it is ${name}`, 'it is ill']}), '600000');
    await call('heartbeat', '{stint:ill}', 'x', '600000', '0');
    const [, ticket] = /RUNNING (\d+ t)/.exec(
        await call('assign', '{stint:ill}', 'x', 't', '1', '0', 'f'));
    await call('release', '{stint:ill}', 'x', 'z', `${ticket} !zone`);
    assert.equal((await client.why('z')).reason,
        'It waits for a worker that has its time zone. Worker x has trouble: it is x; ' +
        'it is ill. In all, 2 workers of group ill have trouble.');
    await sameWhy('z');
});
