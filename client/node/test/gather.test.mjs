// SPDX-License-Identifier: MIT
// The short ways of queueing: options that are checked once, and calls of the same moment
// that go together.
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import net from 'node:net';
import test from 'node:test';
import {fileURLToPath} from 'node:url';

import {Client, onQueue, setDefaultClient, task} from '../index.js';
import {Caller} from '../lib/connection/scripts.js';
import {flightQueue} from '../lib/queueing/send.js';
import {Gatherer} from '../lib/queueing/send_together.js';
import {Groups} from '../lib/connection/routing.js';
import {idMake} from '../lib/base/ids.js';
import {taskMake} from '../lib/queueing/record.js';
import {Proxy, Server} from './server.mjs';

const vector = (name) => fileURLToPath(new URL(`../../../tests/vectors/${name}`, import.meta.url));
const server = await new Server().start();
test.after(() => server.stop());
const echo = task('echo', {retry_failed: 3}, (run, value) => value);
const range = (n) => [...Array(n).keys()];

let calls = [];
const {once} = Caller.prototype;
Caller.prototype.once = function (verb, part, args) {
    if (verb === 'queue_task')
        calls.push({part, args, size: (args.length - 1) / 6});
    // So Redis refuses this priority, as an old library does a new rule.
    return once.call(this, verb, part, args.map((w) => w === 'retry=3 level=13' ? 'new=1' : w));
};

function withClient(name, body) {
    test(name, async () => {
        await server.cli('FLUSHALL');
        const client = new Client(server.url, {timeout: 60});
        setDefaultClient(client);
        calls = [];
        const queued = async () => (await client.list({limit: 0})).map((one) => one.args[0])
            .sort((a, b) => a - b);
        await body(client, queued).finally(() => client.close());
    });
}

test('both ways send the same, with a new form and with a kept one', async () => {
    const sent = [];
    const groups = new Groups({
        connection: {}, deadline: {restart() {}}, call: async () => ['0'],
        async once(...call) {
            sent.push(call);
            return ['0'];
        }});
    groups.learn('main', 3, true);
    const all = JSON.parse(readFileSync(vector('queue_task.json'), 'utf8'));
    let n = 0;
    for (const {task: given} of all) {
        const options = {...given, id: undefined};
        let first;
        try {
            taskMake({function: options.function, task_name: 'another form'});
            first = taskMake(options);
        } catch {
            continue;
        }
        const second = {...taskMake(options), id: first.id};
        assert.deepEqual([second.rules, second.text], [first.rules, first.text]);
        if (!first.isSimple)
            continue;
        await flightQueue(groups.caller, groups, [first]);
        assert.equal(await new Gatherer().send(groups, second), undefined);
        assert.deepEqual(sent.pop(), sent.pop());
        n++;
    }
    assert.ok(n > 10);
});

test('options that only look the same', () => {
    const tags = ['a'], start = new Date(2e12), make = (o) => taskMake({function: 'f', ...o});
    make({tags});
    tags.push('b');
    assert.equal(make({tags}).text, 'f {"tags":["a","b"]}');
    make({start_time: start});
    start.setTime(3e12);
    assert.equal(make({start_time: start}).start, '3000000000000');
    make({retry_failed: 1, args: [1]});
    assert.throws(() => make({retry_failed: '1', args: [1]}), {name: 'Refused'});
    assert.throws(() => make({retry_failed: 1, args: [NaN]}), {errors: {args: 'holds NaN'}});
    assert.equal(make({retry_failed: 1, args: undefined}).text, 'f {}');
});

test('ids are UUIDs of version 7, with the time', () => {
    const before = Date.now(), ids = range(1000).map(idMake), after = Date.now();
    let ones = 0n, zeros = 0n;
    for (const id of ids) {
        const n = [...id].reduce((sum, digit) =>
            sum * 32n + BigInt('0123456789abcdefghjkmnpqrstvwxyz'.indexOf(digit)), 0n);
        assert.deepEqual([id.length, n >> 76n & 15n, n >> 62n & 3n], [26, 7n, 2n]);
        assert.ok(before <= n >> 80n && n >> 80n <= after);
        ones |= n;
        zeros |= ~n;
    }
    assert.equal(BigInt.asUintN(62, ones & zeros), 2n ** 62n - 1n); // each bit varies
    assert.equal(new Set(ids).size, ids.length);
});

withClient('calls of one moment go together', async (client, queued) => {
    const remove = onQueue(({args}) => ({of: args[0]}));
    const jobs = await Promise.all(range(310).map((n) => echo.delay(n))).finally(remove);
    assert.deepEqual(calls.map((call) => call.size), [50, 250, 10]);
    const words = calls.flatMap((call) => call.args.slice(1));
    jobs.forEach((job, n) => assert.deepEqual(
        [words[6 * n], words[6 * n + 5]],
        [job.id, `echo {"args":[${n}],"context":{"of":${n}},"module":"stint.test.gather.test"}`]));
    assert.deepEqual(await queued(), range(310));
    calls = [];
    await Promise.all(range(3).map(() => echo.delay('x'.repeat(200000))));
    assert.deepEqual(calls.map((call) => call.size), [2, 1]);
});

withClient('each fails alone', async (client, queued) => {
    await client.queueTask('f', [0], {id: 'taken'});
    await server.cli('SET', '{stint:broken}:task', 'of a wrong type');
    const got = await Promise.allSettled([
        echo.delay(1), echo.options({priority: 13}).delay(2),
        echo.options({id: 'taken'}).delay(3), echo.delay(NaN),
        echo.options({durability: 2}).delay(5), echo.options({group: 'broken'}).delay(6),
        echo.delay(7)]);
    await server.cli('DEL', '{stint:broken}:task');
    assert.deepEqual(got.slice(1, 5).map(({reason}) => [reason.index, ...Object.keys(reason.errors)]),
                     [[0, 'rules'], [0, 'id'], [0, 'args'], [0, 'durability']]);
    assert.equal(got[5].status, 'rejected');
    assert.deepEqual(await queued(), [0, 1, 7]);
});

withClient('a lost reply', async (_, queued) => {
    const proxy = await new Proxy(server).start();
    const client = new Client(`unix://${proxy.socket}`, {timeout: 60});
    try {
        await client.queueTask('f', [0]);
        proxy.drop = 'stint_queue_task';
        await Promise.all([1, 2, 3].map((n) => client.queueTask('f', [n])));
        assert.deepEqual([proxy.dropped, calls[1].size, await queued()], [1, 3, range(4)]);
    } finally {
        await client.close();
        await proxy.stop();
    }
});

withClient('a group in parts', async (client, queued) => {
    await server.stint('group', 'main', '--parts', '2');
    await Promise.all(range(5).map((n) => echo.delay(n))); // the client learns it
    calls = [];
    const jobs = await Promise.all(range(60).map((n) => echo.delay(n + 5)));
    assert.deepEqual(calls.map((call) => call.part).sort(), ['main', 'main~1']);
    for (const [n, job] of jobs.entries())
        assert.deepEqual((await job.status()).args, [n + 5]);
    assert.deepEqual(await queued(), range(65));
});

withClient('reads that learn of the parts together', async () => {
    await server.stint('group', 'main', '--parts', '4');
    const jobs = await Promise.all(range(24).map((n) => echo.delay(n)));
    const other = new Client(server.url);
    try {
        const tasks = await Promise.all(jobs.map((job) => other.taskStatus(`main/${job.id}`)));
        assert.deepEqual(tasks.map((one) => one.args[0]), range(24));
    } finally {
        await other.close();
    }
});

withClient('encrypted tasks', async () => {
    process.env.STINT_KEY_FILE = vector('seal.keys');
    try {
        const jobs = await Promise.all([echo.delay('secret'), echo.delay('other')]);
        assert.deepEqual(calls.map((call) => call.size), [2]);
        assert.doesNotMatch(JSON.stringify(calls), /secret/);
        assert.deepEqual((await jobs[0].status()).args, ['secret']);
    } finally {
        delete process.env.STINT_KEY_FILE;
    }
});

withClient('the wait for a young task ends by its time or its signal', async () => {
    await assert.rejects((await echo.delay(1)).result({timeout: 0.02}), {code: 'TIMEOUT'});
    const abort = new AbortController();
    const result = (await echo.delay(1)).result({signal: abort.signal});
    abort.abort(new Error('enough'));
    await assert.rejects(result, /enough/);
});

withClient('Redis hears of a waiter only while the program waits', async (client) => {
    const lone = echo.options({});
    const job = await lone.delay(1);
    // However busy the machine is, the job is young.
    performance.now = () => 0;
    const result = job.result();
    delete performance.now;
    await Promise.all([client.stopTask(job.id), assert.rejects(result, {status: 'STOPPED'})]);
    const next = await lone.delay(2);
    await lone.delay(3);
    assert.match(calls.map((call) => call.args[5]).join(), /^retry=3,retry=3 watch=\d+,retry=3$/);
    await client.stopTask(next.id);
    await assert.rejects(next.result(), {status: 'STOPPED'});
});

test('each caller gets its own error from a silent server', async () => {
    const silent = net.createServer((socket) => socket.resume().on('error', () => {}));
    await new Promise((resolve) => silent.listen(0, '127.0.0.1', resolve));
    const client = new Client(`redis://127.0.0.1:${silent.address().port}`, {timeout: 0.2});
    const [one, other] = await Promise.allSettled([client.queueTask('f'), client.queueTask('f')]);
    await client.close();
    silent.close();
    assert.match(`${one.reason.code} ${other.reason.code}`, /^(UNKNOWN|UNREACHABLE) \1$/);
    assert.notEqual(one.reason, other.reason);
});
