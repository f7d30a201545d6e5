// SPDX-License-Identifier: MIT
// A client against a real redis-server, with each library that is here: what it
// queues, the program shows the same, and the other way round.
import assert from 'node:assert/strict';
import {writeFileSync} from 'node:fs';
import net from 'node:net';
import path from 'node:path';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {Client, Refused, StintError} from '../index.js';
import {Caller} from '../lib/connection/scripts.js';
import {Watches} from '../lib/control/wait.js';
import {Proxy, Server, libraries} from './server.mjs';

const server = await new Server().start();
const {found} = await libraries(server);
test.after(() => server.stop());

// Checks how a task fails that must get somewhere and then time out. A busy machine may
// need a second try with more time.
function timesOut(target, seconds, options, wanted) {
    const attempt = (timeout) => {
        const client = new Client(target, {timeout});
        return assert.rejects(client.queueTask('f', [], options), wanted)
            .finally(() => client.close());
    };
    return attempt(seconds).catch(() => attempt(8));
}

// The same fields and values but for what the clock moves.
function same(own, other, what) {
    assert.deepEqual(Object.keys(own), Object.keys(other), what);
    const still = ({reason, ...rest}) => ({...rest,
        reason: reason.replace(/\d+\.\d s|\d+ (min|h|d) \d+ \w+/, 'T')});
    assert.deepEqual(still(own), still(other), what);
}

for (const [name, connect] of Object.entries(found))
test(`with ${name}`, async (t) => {
    await server.cli('FLUSHALL');
    const [conn, disconnect] = await connect();
    const client = new Client(conn);
    t.after(async () => {
        await client.close();
        await disconnect();
    });

    await t.test('the functions are loaded when they are missing', async () => {
        await server.cli('FUNCTION', 'FLUSH');
        const id = await client.queueTask('f');
        assert.match(id, /^[0-9a-z]{26}$/);
        assert.match(await server.cli('FUNCTION', 'LIST'), /stint_queue_task/);
        await server.cli('FUNCTION', 'FLUSH'); // while it is connected
        await server.cli('CONFIG', 'RESETSTAT');
        for (const one of await Promise.all([1, 2, 3].map(() => client.taskStatus(id))))
            assert.equal(one.status, 'QUEUED');
        assert.match(await server.cli('INFO', 'commandstats'), /function\|load:calls=1,/);
        const library = (version) => '#!lua name=stint\n' +
            'redis.register_function{function_name=\'stint_fleet_list\', ' +
            `callback=function() return {'1', '', '${version} x', '0'} end, ` +
            'flags={\'no-writes\'}}';
        await server.cli('FUNCTION', 'LOAD', 'REPLACE', library(0));
        assert.equal((await new Client(conn).taskStatus(id)).status, 'QUEUED',
                     'an older library is replaced');
        await client.deleteTask(id);
        for (const version of [8, 9]) {
            await server.cli('FUNCTION', 'LOAD', 'REPLACE', library(version));
            assert.deepEqual(await new Client(conn).stats(), []);
            assert.doesNotMatch(await server.cli('FUNCTION', 'LIST'),
                                /stint_queue_task/, 'ours or newer: it stays');
        }
        await server.cli('FUNCTION', 'FLUSH');
    });

    await t.test('what is queued here, the program shows', async () => {
        const options = {
            id: 'all', vars: {size: '2x', ratio: 0.1, big: 2n ** 62n},
            task_name: 'a näme', start_time: '+1h', stop_time: '+2h',
            timeout: 2.5, repeats: 3, period: 7, retry_failed: 2,
            retry_backoff: 1.5, priority: -5, immediate: true, disabled: true,
            result_ttl: 60, max_crashes: 1, sync_output: 1};
        const id = await client.queueTask('resize', ['a "b" \n', 1, null],
                                          options);
        assert.equal(id, 'all');
        const own = await client.taskStatus(id, {output: true, runs: true});
        assert.equal(own.vars.big, 2n ** 62n);
        own.vars.big = Number(own.vars.big);
        same(own, await server.stintJson('task-status', id, '--output',
                                         '--runs'));
        assert.equal(own.reason, 'disabled');
        for (const [name, value] of Object.entries(options))
            if (!['vars', 'start_time', 'stop_time'].includes(name))
                assert.deepEqual(own[name], value, name);
        assert.deepEqual(own.args, ['a "b" \n', 1, null]);
        assert.equal(await server.cli('HGET', '{stint:main}:task', 'all'),
            'resize {"args":["a \\"b\\" \\n",1,null],"vars":{"size":"2x",' +
            '"ratio":0.1,"big":4611686018427387904},' +
            '"task_name":"a näme","timeout":2.5,"sync_output":1.0}\n');
        const record = await server.cli('HGET', '{stint:main}:state', 'all');
        assert.match(record, new RegExp('^QUEUED 0 - - \\d+ 0 0 begin=\\d+ ' +
            'expire=\\d+ queued=\\d+ repeats=3 period=7000 retry=2 backoff=1.5 level=-4.5 ' +
            'disabled=1 ttl=60000 crashes=1'));
        await client.deleteTask('all');
    });

    await t.test('what the program queues is shown here', async () => {
        await server.stint('queue-task', 'f', '--id', 'c1', '--args',
                           '[1, {"a": [true]}]', '--start-time', '+1h',
                           '--cronline', '*/10 8 * * *', '--timezone',
                           'Europe/Rome');
        same(await client.taskStatus('c1', {runs: true, output: true}),
             await server.stintJson('task-status', 'c1', '--runs', '--output'));
        const own = await client.queueTask('f', [], {
            cronline: '*/10 8 * * *', timezone: 'Europe/Rome', id: 'c2',
            start_time: (await client.taskStatus('c1')).start_time});
        assert.equal((await client.taskStatus(own)).next_run_time,
                     (await client.taskStatus('c1')).next_run_time);
        await client.deleteTask('c1');
        await client.deleteTask('c2', {group_name: 'main'});
    });

    await t.test('refusals', async () => {
        await assert.rejects(client.queueTask('a b', {}, {timeout: 0, wat: 1}),
            (err) => {
                assert.ok(err instanceof Refused && err instanceof StintError);
                assert.equal(err.code, 'INVALID');
                assert.deepEqual(err.errors, {
                    timeout: 'must be a number of seconds > 0, at most ten ' +
                        'years',
                    wat: 'unknown option',
                    function: 'must be 1 to 128 of A-Za-z0-9_.:/-',
                    args: 'must be a JSON array'});
                return true;
            });
        await assert.rejects(client.queueTask('f', [NaN]), (err) =>
            err.errors.args === 'holds NaN');
        await client.queueTask('f', [], {id: 'twice'});
        await assert.rejects(client.queueTask('f', [], {id: 'twice'}), (err) =>
            err instanceof Refused && err.code === 'EXISTS' &&
            err.errors.id === 'is there already in this group');
        await assert.rejects(client.queueTasks([
            {function: 'f', id: 'x1'}, {function: 'f', id: 'twice'},
            {function: 'f', id: 'x2'}]), (err) =>
            err.code === 'EXISTS' && err.index === 1 && err.id === 'twice');
        await assert.rejects(client.taskStatus('x1'), {code: 'NOTFOUND'},
                             'all or none of a batch');
        await assert.rejects(client.queueTask('f', [], {
            timezone: 'Europe/Rom', cronline: '* * *'}), (err) =>
            Object.keys(err.errors).join() === 'timezone,cronline');
        await client.deleteTask('twice');
    });

    await t.test('limits', async () => {
        await client.setLimit('gpu', {running: 1, rate: 10, per: 1.5});
        await client.setLimit('gpu', {waiting: 1});
        const ids = await client.queueTasks(
            Array(2).fill({function: 'f', limits: ['gpu']}));
        const row = {limit: 'gpu', running: 1, rate: 10, per: 1.5, burst: null,
                     waiting: 1, tasks_running: 0, tasks_ready: 0,
                     tasks_waiting: 2, tasks_started: 0, weight: null};
        assert.deepEqual(JSON.parse(await server.stint('limits', '--json')), row);
        for (const wrong of [{}, {runing: 1}, {running: -1}, {running: 1.5},
                             {rate: 1e10}, {running: 1, group_name: 'a b'}])
            await assert.rejects(client.setLimit('gpu', wrong), {code: 'INVALID'});
        assert.deepEqual(await client.limits(), [row]);
        await client.pauseLimit('gpu');
        assert.deepEqual(await client.limits(), [{...row, paused: true}]);
        await client.resumeLimit('gpu');
        assert.deepEqual(await client.limits(), [row]);
        await client.deleteLimit('gpu');
        assert.deepEqual(await client.limits(), []);
        assert.equal((await client.limits({limit: 'gpu'}))[0].tasks_waiting, 2);
        for (const id of ids)
            await client.deleteTask(id);
    });

    await t.test('many limits take several calls', async () => {
        const tasks = Array.from({length: 41}, (_, i) =>
            ({function: 'f', id: `key${i}`, limits: [`api/${i}`]}));
        await client.queueTask('g', [], {id: 'key40'});
        await assert.rejects(client.queueTasks(tasks), Refused);
        assert.equal((await client.taskStatus('key0')).status, 'QUEUED');
        await Promise.allSettled(tasks.map(({id}) => client.deleteTask(id)));
    });

    await t.test('batches', async () => {
        const queue = (options) => client.queueTask('member', ['B'], options);
        const first = await queue({batch: 'other'});
        await queue({batch: 'B', depends_on: [first]});
        await queue({batch: 'B'});
        const then = await queue({after_batch: 'B'});
        await client.closeBatch('B');
        await assert.rejects(queue({batch: 'B'}), {errors: {batch: 'is closed'}});
        await client.deleteBatch('other');
        assert.equal((await client.batch('B')).failed, 1);
        await client.requeueBatch('B');
        await client.stopBatch('B');
        const {status, stopped} = await client.batch('B');
        assert.deepEqual([status, stopped], ['ended', 2]);
        await client.deleteBatch('B');
        assert.equal((await client.taskStatus(then)).status, 'FAILED');
        await assert.rejects(client.batch('B'), {code: 'NOTFOUND'});
        await assert.rejects(client.taskStatus(first), {code: 'NOTFOUND'});
        await client.deleteTask(then);
    });

    await t.test('declared schedules', async () => {
        const declare = (cronline, more) =>
            client.schedule('leap', 'f', {args: [1], cronline, ...more});
        assert.equal(await declare('0 3 29 2 *'), 'created');
        assert.equal(await declare('0 3 29 2 *'), 'unchanged');
        assert.equal(await declare('0 4 29 2 *'), 'changed');
        await assert.rejects(client.schedule('leap', 'f', [1]), TypeError);
        assert.match((await client.taskStatus('leap')).next_run_time, /02-29T04:00/);
        await assert.rejects(declare('@daily', {unique: true}), {code: 'INVALID'});
        await client.deleteTask('leap');
    });

    await t.test('unique tasks', async () => {
        const told = [];
        const queue = (n, on_duplicate) => client.queueTask('f', [n],
            {unique: 'k=1', start_time: '+1h', on_duplicate},
            {onDuplicate: (...what) => told.push(what)});
        const first = await queue(1);
        assert.equal(await queue(2), first);
        assert.equal(await queue(3, 'replace'), first);
        assert.deepEqual(told, [['kept', first, 0], ['replaced', first, 0]]);
        const {args, unique, on_duplicate} = await client.taskStatus(first);
        assert.deepEqual([args, unique, on_duplicate], [[3], 'k=1', 'replace']);
        await assert.rejects(queue(4, 'refuse'), {code: 'EXISTS'});
        await client.deleteTask(first);
    });

    await t.test('many, of several groups', async () => {
        const tasks = Array.from({length: 3000}, (_, i) => ({
            function: 'f', args: [i], id: `m-${i}`,
            group_name: i % 3 === 0 ? 'other' : 'main'}));
        const seen = [];
        const ids = await client.queueTasks(tasks, {
            onProgress: (n, all) => seen.push([n, all])});
        assert.deepEqual(ids, tasks.map((task) => task.id));
        assert.deepEqual(seen.at(-1), [3000, 3000]);
        const stats = await client.stats();
        const queued = Object.fromEntries(stats.map((row) => [row.group,
                                                              row.queued]));
        assert.deepEqual(queued, {main: 2000, other: 1000});
        const lines = (await server.stint('stats', '--json')).trim().split('\n')
            .map((line) => JSON.parse(line));
        for (const [i, row] of stats.entries()) {
            row.oldest_due_ms = lines[i].oldest_due_ms = 0;
            assert.deepEqual(row, {...row, ...lines[i]});
            assert.deepEqual(Object.keys(row).sort(),
                             Object.keys(lines[i]).sort());
        }
        assert.equal((await client.list({limit: 0})).length, 3000);
        assert.equal((await client.list({group_name: 'other', limit: 7}))
            .length, 7);
        await server.stint('fsck');
        await server.cli('FLUSHALL');
    });

    await t.test('large tasks go in batches of their own', async () => {
        const text = 'x'.repeat(300000);
        const fresh = new Client(conn);
        const ids = await fresh.queueTasks(Array.from({length: 9}, () =>
            ({function: 'f', args: [text]})));
        assert.equal((await fresh.taskStatus(ids[8])).args[0].length, 300000);
        await assert.rejects(fresh.queueTask('f', ['x'.repeat(1 << 20)]),
            (err) => err.errors.args ===
                'too big: with vars more than 1048432 bytes');
        await server.cli('FLUSHALL');
    });

    await t.test('tasks change', async (t) => {
        const c = new Client(conn);
        const id = await c.queueTask('f', [], {group_name: 'g'});
        assert.equal(await c.signalTask(id, [1], {key: 'k'}), 'KEPT');
        assert.equal(await c.signalTask(id, [2], {key: 'k'}), 'AGAIN');
        assert.equal(await c.signalTask(id), 'KEPT');
        await assert.rejects(c.signalTask(id, NaN), {code: 'INVALID'});
        await c.disableTask(id);
        assert.equal((await c.taskStatus(id)).reason, 'disabled');
        await c.enableTask(id);
        assert.equal((await c.taskStatus(id)).reason, 'waiting for a worker');
        await server.stintJson('limit', 'one', '--running', '1', '--group', 'limited');
        const limited = {group: 'limited', limits: ['one']};
        await c.queueTask('f', [], limited);
        assert.equal((await c.taskStatus(await c.queueTask('f', [], limited))).reason,
                     'waiting for its limits');
        assert.equal(await c.stopTask(id), true);
        same(await c.taskStatus(id, {output: true}),
             await server.stintJson('task-status', id, '--output'));
        assert.deepEqual(await c.wait([id]), ['STOPPED']);
        await assert.rejects(c.stopTask(id), {code: 'STATE'});
        assert.equal(await c.requeueTask(id, {reset: true}), false);
        await assert.rejects(c.wait(id, {timeout: 0.05}), {code: 'TIMEOUT'});
        await c.deleteTask(id);
        for (const look of [() => c.deleteTask(id), () => c.taskStatus(id),
                            () => c.wait(id),
                            () => c.stopTask(id, {group_name: 'a b'})])
            await assert.rejects(look, {code: 'NOTFOUND'});
        await c.queueTask('f', [], {id: 'gone'});
        const real = Watches.prototype.sleep;
        t.mock.method(Watches.prototype, 'sleep', function (...args) { // wait has seen it
            setTimeout(() => server.stint('delete-task', 'gone'), 200);
            return real.apply(this, args);
        }, {times: 1});
        assert.deepEqual(await c.wait('gone', {timeout: 120}), ['GONE']);
    });

    await t.test('tasks that depend on others', async () => {
        const c = new Client(conn);
        await server.cli('FLUSHALL');
        await c.queueTask('f', [], {id: 'p'});
        await c.queueTask('f', [], {id: 'far1', group_name: 'far'});
        await c.queueTasks([
            {function: 'f', id: 'child', depends_on: ['mid', 'p']},
            {function: 'f', id: 'mid', group_name: 'far',
             depends_on: ['main/p']}]);
        assert.equal((await c.taskStatus('child')).reason, 'waits for 2 tasks');
        assert.equal(await server.cli('SMEMBERS', '{stint:far}:parents:mid'),
                     'main/p\n');
        assert.match(await server.cli('ZRANGE', '{stint:main}:children:p', '0',
                                      '-1'), /far\/mid/, 'the link is there');
        await c.stopTask('p');
        assert.deepEqual(await c.wait(['p', 'child'], {timeout: 120}),
                         ['STOPPED', 'FAILED']);
        assert.match((await c.taskStatus('child')).reason,
                     /it depends on main\/p, which ended STOPPED/);
        await assert.rejects(c.queueTask('f', [], {depends_on: ['nosuch']}),
            (err) => err.code === 'NOTFOUND' &&
                err.errors.depends_on === 'there is no task nosuch');
        await assert.rejects(c.queueTasks([
            {function: 'f', id: 'a', depends_on: ['b']},
            {function: 'f', id: 'b', depends_on: ['a']}]),
            (err) => err.errors.depends_on === 'a cycle: a -> b -> a');
        await c.queueTask('f', ['"depends_on":["far1"]'], {id: 'alone',
            depends_on: ['far1', 'child']});
        assert.equal(await server.cli('HGET', '{stint:main}:task', 'alone'),
            'f {"args":["\\"depends_on\\":[\\"far1\\"]"],' +
            '"depends_on":["far/far1","child"]}\n');
        await server.stint('fsck');
    });

    await t.test('no receipt after an interruption', async (t) => {
        const c = new Client(conn);
        await server.cli('FLUSHALL');
        await c.queueTask('f', [], {id: 'p', group_name: 'far'});
        const send = Caller.prototype.command;
        let receipts = 0;
        t.mock.method(Caller.prototype, 'command', function (key, argv) {
            if (`${argv.at(-1)}`.startsWith('link far p ') && ++receipts === 1)
                throw new StintError('UNKNOWN', 'no reply');
            return send.call(this, key, argv);
        });
        await c.queueTask('f', [], {depends_on: ['far/p']});
        assert.equal(receipts, 1);
        assert.equal(await server.cli('ZCARD', '{stint:main}:messages'), '1\n');
    });

    await t.test('many runs come in pages', async () => {
        const c = new Client(conn);
        await server.cli('FLUSHALL');
        await c.queueTask('f', [], {id: 'b'});
        await server.cli('EVAL', `local g = '{stint:main}'
            redis.call('HSET', g .. ':state', 'b',
                       'COMPLETED 5 t * 1 1 1 cast=1')
            for i = 1, 30 do
                redis.call('LPUSH', g .. ':run:b', 'COMPLETED ' .. i .. ' w' ..
                    i .. ' 1 1 {"result":"' .. ('x'):rep(50000) .. '"}')
            end`, '0');
        const b = await c.taskStatus('b', {runs: true, output: true});
        same(b, await server.stintJson('task-status', 'b', '--output',
                                       '--runs'));
        assert.deepEqual(b.runs.map((run) => run.run_id),
            Array.from({length: 30}, (_, i) => `b@${30 - i}`));
    });

    await t.test('an id in two groups', async () => {
        await server.cli('FLUSHALL');
        const c = new Client(conn);
        for (const group of ['a', 'b'])
            await c.queueTask('f', [], {id: 'x', group_name: group});
        await c.queueTask('f', [], {id: 'y', group_name: 'b'});
        const refusal = {code: 'INVALID', message: /groups a and b have/};
        await assert.rejects(c.stopTask('x'), refusal);
        await assert.rejects(c.taskStatus('x'), refusal);
        await assert.rejects(c.wait('x', {timeout: 0}), refusal);
        await assert.rejects(c.queueTask('f', [], {depends_on: ['x']}),
                             refusal);
        await c.stopTask('x', {group_name: 'a'});
        assert.equal((await c.taskStatus('x', {group_name: 'b'})).status,
                     'QUEUED');
        await c.stopTask('y');
    });

    await t.test('runs and their results', async () => {
        const c = new Client(conn);
        await server.cli('FLUSHALL');
        const config = path.join(server.folder, 'worker.json');
        writeFileSync(config, JSON.stringify({tasks: {
            good: {exec: ['sh', '-c', 'echo "$0 é"; echo "[1, null]" ' +
                '>&"$STINT_RESULT_FD"', '{args.0}']},
            bad: {exec: ['sh', '-c', 'echo out; echo err >&2; exit 3']},
            slow: {exec: ['sleep', '100']}}}));
        const worker = server.worker('--config', config, '--name', 'w');
        const ids = await c.queueTasks([
            {function: 'good', args: ['x y'], id: 'good', repeats: 2,
             period: 0.2},
            {function: 'bad', id: 'bad', retry_failed: 1, retry_delay: 0.1},
            {function: 'slow', id: 'slow', timeout: 0.5},
            {function: 'good', args: ['y'], id: 'all', broadcast: true},
            {function: 'slow', id: 'run'}]);
        assert.deepEqual(await c.wait(ids.slice(0, 4), {timeout: 120}),
                         ['COMPLETED', 'FAILED', 'TIMEOUT', 'COMPLETED']);
        while (['QUEUED', 'ASSIGNED'].includes((await c.taskStatus('run')).status))
            await sleep(20);
        for (const id of ids)
            same(await c.taskStatus(id, {output: true, runs: true}),
                 await server.stintJson('task-status', id, '--output',
                                        '--runs'));
        const good = await c.taskStatus('good', {output: true, runs: true});
        assert.deepEqual(good.result, [1, null]);
        assert.equal(good.output, 'x y é\n');
        assert.equal(good.runs.length, 2);
        const bad = await c.taskStatus('bad', {runs: true});
        assert.equal(bad.times_failed, 2);
        assert.equal(bad.runs[0].evidence.exit_status, 3);
        assert.equal((await c.taskStatus('run')).status, 'RUNNING');
        const listed = (await server.stint('list', '--json')).trim().split('\n')
            .map((line) => JSON.parse(line));
        const own = await c.list();
        for (const [i, task] of own.entries()) {
            same(task, listed[i].error ? {...listed[i], reason: task.reason} : listed[i]);
        }
        const [fleet] = await c.workers();
        const shown = JSON.parse(await server.stint('workers', '--json'));
        for (const key of ['heartbeat_age_ms', 'load', 'skew_ms', 'running', 'busy',
                           'calls', 'calls_us', 'reaper_calls', 'rss_kb',
                           'outbox', 'runs'])
            fleet[key] = shown[key] = typeof fleet[key];
        assert.deepEqual(fleet, shown);
        assert.equal(await c.stopTask('run'), false, 'its worker is told');
        assert.deepEqual(await c.wait('run', {timeout: 120}), ['STOPPED']);
        const gone = new Promise((resolve) => worker.once('exit', resolve));
        worker.kill('SIGTERM');
        await gone;
    });

    await t.test('a group in parts', async () => {
        const c = new Client(conn);
        await server.cli('FLUSHALL');
        await c.queueTask('f', [], {id: 'first', group_name: 'wide'});
        await c.deleteTask('first');
        await server.cli('DEL', '{stint:wide}:ids');
        await server.stint('group', 'wide', '--parts', '4');
        const ids = await c.queueTasks(Array.from({length: 500}, (_, i) =>
            ({function: 'f', group_name: 'wide', id: `w-${i}`})));
        for (const part of ['wide', 'wide~1', 'wide~2', 'wide~3']) {
            const n = Number(await server.cli('HLEN', `{stint:${part}}:task`));
            assert.ok(n > 60, `${part} has ${n}`);
        }
        const other = new Client(conn); // has not heard of parts
        assert.equal((await other.taskStatus(ids[17])).group_name, 'wide');
        assert.equal((await other.stats({group_name: 'wide'}))[0].queued, 500);
        assert.equal((await other.list({limit: 0})).length, 500);
        same(await other.taskStatus('w-3', {group_name: 'wide'}),
             await server.stintJson('task-status', 'w-3'));
        await server.stint('fsck');
    });

    await t.test('durability', async () => {
        const c = new Client(conn);
        await assert.rejects(c.queueTask('f', [], {durability: 2}), (err) =>
            /appendfsync is everysec, not always/.test(err.errors.durability));
        await server.cli('CONFIG', 'SET', 'appendfsync', 'always');
        await c.queueTask('f', [], {durability: 2});
        await assert.rejects(c.queueTask('f', [], {durability: 3}), (err) =>
            /min-replicas-to-write is 0/.test(err.errors.durability));
        await timesOut(conn, 2, {durability: 'replicas=1'}, (err) =>
            err.code === 'UNKNOWN' &&
            err.message === 'queued, but only 0 of 1 replicas have ' +
                'confirmed it');
        await server.cli('CONFIG', 'SET', 'appendfsync', 'everysec');
    });

    await t.test('a namespace of its own', async () => {
        const c = new Client(conn, {namespace: 'mine'});
        await c.queueTask('f', [], {id: 'n'});
        assert.equal(await server.cli('HGET', '{mine:main}:task', 'n'),
                     'f {}\n');
        assert.throws(() => new Client(conn, {namespace: 'a b'}),
                      {code: 'INVALID'});
    });

    await t.test('answers that get lost', async () => {
        await server.cli('FLUSHALL');
        const proxy = await new Proxy(server).start();
        const [lossy, end] = await connect(proxy.socket);
        const c = new Client(lossy);
        await c.stats();
        proxy.drop = 'stint_queue_task';
        assert.equal(await c.queueTask('f', [], {id: 'once'}), 'once');
        proxy.drop = 'stint_queue_task';
        const ids = await c.queueTasks(Array.from({length: 600}, (_, i) =>
            ({function: 'f', id: `l-${i}`})));
        assert.equal(ids.length, 600);
        proxy.drop = 'stint_stop_task';
        assert.equal(await c.stopTask('once'), true);
        proxy.drop = 'stint_delete_task';
        await c.deleteTask('once');
        assert.equal(proxy.dropped, 4);
        await assert.rejects(c.queueTask('f', [], {id: 'l-7'}),
                             {code: 'EXISTS'}, 'but not of others');
        assert.equal((await c.stats({group_name: 'main'}))[0].queued, 600);
        await end();
        await proxy.stop();
    });

    await t.test('a Redis that goes and comes back', async () => {
        const c = new Client(conn, {timeout: 20});
        await server.cli('FLUSHALL');
        // With everysec a Redis that is killed may lose what it has answered.
        await server.cli('CONFIG', 'SET', 'appendfsync', 'always');
        const tasks = (from) => Array.from({length: 2000}, (_, i) =>
            ({function: 'f', id: `r-${from + i}`}));
        await c.queueTasks(tasks(0));
        const queueing = c.queueTasks(tasks(2000));
        const stopped = server.kill();
        await stopped;
        await server.start();
        assert.equal((await queueing).length, 2000);
        assert.equal((await c.stats({group_name: 'main'}))[0].queued, 4000);
        await server.stint('fsck');
    });
});

test('a URL', async () => {
    const client = new Client(server.url);
    const id = await client.queueTask('f');
    assert.equal((await client.taskStatus(id)).status, 'QUEUED');
    await client.close();
    await timesOut('redis://127.0.0.1:1', 0.5, {}, {code: 'UNREACHABLE'});
});

test('all that a URL says', async (t) => {
    const own = await new Server().start();
    t.after(() => own.stop());
    const file = path.join(own.folder, 'password');
    const url = `${own.url}?db=2&namespace=other&password_file=${file}`;
    writeFileSync(file, '\ufeffone\r\nnot this\r\n');
    await own.cli('CONFIG', 'SET', 'requirepass', 'one');
    const client = new Client(url);
    await client.queueTask('f', [], {id: 'a'});
    const keys = await own.cli('-a', 'one', '--no-auth-warning', '-n', '2',
                               'KEYS', '{other:main}*');
    assert.notEqual(keys.trim(), '');
    // Another password, when the connection is lost.
    writeFileSync(file, 'two');
    await own.cli('-a', 'one', '--no-auth-warning', 'CONFIG', 'SET',
                  'requirepass', 'two');
    await own.cli('-a', 'two', '--no-auth-warning', 'CLIENT', 'KILL', 'TYPE',
                  'normal');
    assert.equal((await client.taskStatus('a')).status, 'QUEUED');
    await client.close();
    process.env.STINT_PASSWORD_FILE = file;
    const fromFile = new Client(`${own.url}?db=2&namespace=other`);
    delete process.env.STINT_PASSWORD_FILE;
    assert.equal((await fromFile.taskStatus('a')).status, 'QUEUED');
    await fromFile.close();
    const third = new Client(url, {namespace: 'third'});
    await assert.rejects(third.taskStatus('a'), {code: 'NOTFOUND'});
    await third.close();
    assert.throws(() => new Client(`${own.url}?password_file=/nope`),
                  /password file/);
    writeFileSync(file, '\ufefftwo\r\n', 'utf16le');
    assert.throws(() => new Client(url), /is UTF-16: save it as UTF-8/);
});

// A server that is none: what it does with each connection. Its port.
async function mock(t, serve) {
    const server = net.createServer((socket) => {
        socket.on('error', () => {});
        serve(socket);
    });
    await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
    t.after(() => server.close());
    return server.address().port;
}

test('who is away is named', async () => {
    for (const [url, shown, cause] of [
        ['redis://:secret@127.0.0.1:1', 'redis://:***@127.0.0.1:1/0',
         /ECONNREFUSED/],
        ['unix://:secret@/nowhere', 'unix://:***@/nowhere', /ENOENT/],
        ['redis+sentinel://127.0.0.1:1/orders',
         'redis+sentinel://127.0.0.1:1/orders', /sentinel at 127.0.0.1:1/],
        ['redis+cluster://:secret@127.0.0.1:1',
         'redis+cluster://:***@127.0.0.1:1', /./]]) {
        await timesOut(url, 0.4, {}, (err) => {
            assert.ok(['UNREACHABLE', 'UNKNOWN'].includes(err.code), err);
            assert.ok(err.message.includes(shown), err.message);
            assert.match(err.message, cause);
            assert.doesNotMatch(err.message, /secret/);
            return true;
        });
    }
});

test('protected mode says what it is', async (t) => {
    const text = 'DENIED Redis is running in protected mode because';
    const port = await mock(t, (socket) => socket.end(`-${text}\r\n`));
    const client = new Client(`redis://127.0.0.1:${port}`, {timeout: 10});
    t.after(() => client.close());
    await assert.rejects(client.queueTask('f'), (err) =>
        err.message.includes(text) || assert.fail(err.message));
});

test('the timeout is that of the whole call', async (t) => {
    const port = await mock(t, (socket) => socket.resume());
    const client = new Client(`redis://127.0.0.1:${port}`, {timeout: 1});
    let tookMs = Infinity;
    for (let i = 0; i < 5 && tookMs >= 5000; i++) { // A machine does not stall in each try.
        const began = performance.now();
        await assert.rejects(client.queueTask('f'), StintError);
        tookMs = performance.now() - began;
    }
    assert.ok(tookMs < 5000);
    await client.close();
    await client.close(); // twice is no fault
});

test('replicas that come back', async () => {
    const needs = (n) => server.cli('CONFIG', 'SET', 'min-replicas-to-write', n);
    await needs('1');
    await timesOut(server.url, 1, {}, (err) =>
        err.code === 'UNREACHABLE' && /NOREPLICAS/.test(err.message));
    const client = new Client(server.url);
    const queued = client.queueTask('f');
    await sleep(300);
    await needs('0');
    await queued;
    await client.close();
});

test('inside a run without access', (t) => {
    Object.assign(process.env, {STINT_WORKER: 'w', STINT_FUNCTION: 'f'});
    t.after(() => {
        delete process.env.STINT_WORKER;
        delete process.env.STINT_FUNCTION;
    });
    assert.throws(() => new Client(), /"may_queue": true for f/);
});

test('what is no Redis', () => {
    assert.throws(() => new Client('redis+other://a'), /URL of Redis must start with/);
    assert.throws(() => new Client({}), /a connected client/);
    assert.throws(() => new Client(undefined), {code: 'INVALID'});
});

for (const [name, connect] of Object.entries(found))
test(`a circuit breaker, with ${name}`, async (t) => {
    await server.cli('FLUSHALL');
    const [conn, disconnect] = await connect();
    const client = new Client(conn);
    t.after(disconnect);
    await assert.rejects(client.setBreaker(1001), {code: 'INVALID'});
    await client.setBreaker(20, 2.5);
    await server.cli('HSET', '{stint:main}:breakers', 'f', 'open 5 5 0 aa x');
    const {failures, window, functions: [held]} = await client.breakers();
    assert.deepEqual([failures, window, held.function, held.state, held.task_id],
                     [20, 2.5, 'f', 'open', 'x']);
    await client.closeBreaker('f');
    assert.equal((await client.breakers()).functions[0].state, 'closing');
});
