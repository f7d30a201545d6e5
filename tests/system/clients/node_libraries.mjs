// SPDX-License-Identifier: MIT
// For test_node_libraries.sh: the installed package with zod, valibot, pino, Sentry,
// tsx and esbuild, and a real worker.
import assert from 'node:assert/strict';
import {execFileSync, spawn} from 'node:child_process';
import {once} from 'node:events';
import {mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import test from 'node:test';

import {buildSync} from 'esbuild';
import {Client, task, testing} from 'stint';
import * as v from 'valibot';
import {z} from 'zod';

const {STINT} = process.env;
let nWorkers = 0;

// Serves a file in one process. stop() returns all that the worker has printed.
function serving(t, file, source, ...flags) {
    const namespace = `n${++nWorkers}`, client = new Client(undefined, {namespace});
    if (source !== null)
        writeFileSync(file, source);
    const worker = spawn(STINT, ['worker', '--node', file, '--namespace', namespace,
                                 '--processes', '1', '--concurrency', '20', ...flags]);
    const printed = {stdout: '', stderr: ''}, closed = once(worker, 'close');
    for (const name of Object.keys(printed))
        worker[name].on('data', (text) => { printed[name] += text; });
    const stop = () => { worker.kill(); return closed.then(() => printed); };
    t.after(() => Promise.all([client.close(), stop()]));
    const end = (name, args = [], options = {}) => Promise.race([
        client.queueAndWait(name, args, options, {timeout: 120}),
        closed.then(() => assert.fail('the worker has ended'))])
        .catch((err) => assert.fail(`${err.message}: ${printed.stderr}`));
    return {client, end, stop, closed, printed};
}

test('the copy of an error of zod is an instance of its class', async (t) => {
    const queue = await testing();
    t.after(() => queue.close());
    const checks = task('checks', (run) => run.step('parse', () => z.string().parse(1)).catch(
        ({cause}) => [cause instanceof z.ZodError, cause instanceof z.ZodString, cause.issues[0].code]));
    assert.deepEqual(await (await checks.delay()).result(), [true, false, 'invalid_type']);
});

const LIBRARIES = {
    zod: [z.object({at: z.date(), n: z.bigint(), bytes: z.instanceof(Buffer), text: z.string(),
                    more: z.object({full: z.boolean().default(false)}).optional()}),
          z.number().min(1).default(5), z.array(z.date()), z.map(z.string(), z.string())],
    valibot: [v.object({at: v.date(), n: v.bigint(), bytes: v.instance(Buffer), text: v.string(),
                        more: v.optional(v.object({full: v.optional(v.boolean(), false)}))}),
              v.optional(v.pipe(v.number(), v.minValue(1)), 5), v.array(v.date()),
              v.map(v.string(), v.string())]};

for (const [library, [Order, Count, Dates, Pairs]] of Object.entries(LIBRARIES))
test(`schemas of ${library}`, async (t) => {
    const queue = await testing(), seen = [];
    t.after(() => queue.close());
    const f = task('f', {schema: [Order, Count], result: Dates, retry_failed: 2},
                   (run, ...args) => { seen.push(args); return args[1] === 9 ? [9] : [args[0].at]; });
    const order = {at: new Date(5), n: 7n, bytes: Buffer.from([251, 255]),
                   text: '2030-01-01T00:00:00Z'};

    const job = await f.delay(order);
    assert.deepEqual(await job.result(), [new Date(5)]);
    assert.deepEqual(seen.splice(0), [[order, 5]]);
    const json = {at: '1970-01-01T00:00:00.005Z', n: 7, bytes: '-_8=', text: order.text};
    assert.deepEqual((await job.status()).args, [json], 'other languages can read it');
    assert.deepEqual(await f.direct(order, 2), [new Date(5)]);

    for (const [args, text] of [[[{...order, at: json.at}], /argument 1\.at: /],
                                [[order, 0], /argument 2: /], [[], /argument 1: /],
                                [[order, 1, 2], /takes 2 arguments, not 3/]])
        await assert.rejects(f.delay(...args), {name: 'Refused', message: text});
    await assert.rejects(f.schedule('s', '@daily', order, 0), {name: 'Refused'});
    await assert.rejects(task('g', {schema: Pairs}, () => {}).delay(new Map()), /holds a Map/);

    seen.length = 0;
    for (const [args, text] of [[[{...json, at: 'soon'}], /^TypeError: argument 1\.at: /],
                                [[json, 9], /^TypeError: the result\.0: /]]) {
        const {status, error, times_failed} = await queue.client.queueAndWait(
            'f', args, {retry_failed: 2});
        assert.deepEqual([status, times_failed], ['FAILED', 1]);
        assert.match(error, text);
    }
    assert.equal(seen.length, 1, 'wrong arguments reach no handler');

    const idOf = async (...args) => (await f.options({unique: true}).delay(...args)).id;
    const short = {...order, more: {}}, id = await idOf(short);
    assert.equal(await idOf(short, 5), id);
    assert.equal(await idOf({...order, more: {full: false}}, undefined), id);
    assert.notEqual(await idOf({...order, more: {full: true}}), id);
    assert.notEqual(await idOf(short, 6), id);

    const many = task('many', {collect: true, schema: Dates},
                      (runs) => runs.map((run) => run.args[0][0].getTime()));
    const bad = await queue.client.queueTask('many', [[1]]);
    assert.equal(await (await many.delay([new Date(3)])).result(), 3);
    assert.equal((await queue.client.taskStatus(bad)).status, 'FAILED');
});

test('a value that its schema would not bring back is refused', async (t) => {
    const queue = await testing(), at = new Date(5);
    t.after(() => queue.close());
    const echo = (name, one) => task(name, {schema: z.object({at: one})},
                                     (run, arg) => typeof arg.at);
    for (const [i, one] of [z.date().catch(new Date(0)), z.any(), z.unknown(),
                            z.union([z.string(), z.date()])].entries())
        await assert.rejects(echo(`lost${i}`, one).delay({at}),
                             {name: 'Refused', message: /argument 1\.at: would arrive as/});
    await assert.rejects(echo('big', z.any()).delay({at: [1n]}), /1\.at\.0: would arrive/);
    assert.equal(await (await echo('coerced', z.coerce.date()).delay({at})).result(), 'object');
});

test('the lines of pino reach the worker unchanged, and their own runs', async (t) => {
    writeFileSync('loggers.mjs', `import pino from 'pino';
        const bare = {base: null, timestamp: false};
        export const loggers = [pino(bare), pino(bare, pino.destination({dest: 1, sync: true})),
                                pino(bare, pino.destination({dest: 2, sync: false}))];`);
    const {end, stop} = serving(t, 'pino.mjs', `import {loggers} from './loggers.mjs';
        import {task} from 'stint';
        let met = 0, open;
        const all = new Promise((resolve) => { open = resolve; });
        task('meet', async (run, n) => {
            if (++met === 20)
                open();
            await all;
            loggers.forEach((log, k) => log.info({n, k}));
        });`);
    const linesOf = (n) => [0, 1, 2].map((k) => `{"level":30,"n":${n},"k":${k}}\n`);
    const ended = await Promise.all(Array.from({length: 20}, (_, n) => end('meet', [n])));
    ended.forEach(({output}, n) => assert.equal(output, linesOf(n).join('')));
    assert.deepEqual((await stop()).stdout.split(/(?<=\n)/).sort(),
                     ended.flatMap((_, n) => linesOf(n)).sort());
});

test('Sentry gets one event for a failed run, in a scope of its own', async (t) => {
    const {client, end, stop} = serving(t, 'sentry.mjs', `
        import {appendFileSync} from 'node:fs';
        import {setTimeout as sleep} from 'node:timers/promises';
        import * as Sentry from '@sentry/node';
        import {Retry, task, useSentry} from 'stint';
        Sentry.init({dsn: 'http://key@127.0.0.1/1', transport: () => ({
            async send([, items]) {
                for (const [{type}, event] of items.filter(([head]) => head.type === 'event'))
                    appendFileSync('events', JSON.stringify({type, ...event}) + '\\n');
                return {};
            },
            flush: async () => true})});
        useSentry(Sentry);
        task('f', async (run, how) => {
            Sentry.setTag(how, 'mine');
            Sentry.addBreadcrumb({message: how});
            await sleep(20);
            return {fine: () => 1, throws: () => null.x, nan: () => NaN,
                    retries: () => Promise.reject(new Retry()),
                    stray: () => { setImmediate(decodeURI, '%'); return sleep(1e5, null, run); },
                    late: () => sleep(1e5, null, {signal: run.signal})}[how]();
        });
        const many = task('many', {collect: true}, () => [new RangeError('one of many')]);
        task('queues', async () => {
            await many.options({id: 'many'}).delay();
            return Sentry.getTraceData()['sentry-trace'];
        });`);
    const {result: trace} = await end('queues');
    await Promise.all([client.wait('many'),
        ...['fine', 'throws', 'nan', 'retries', 'late'].map((how) =>
            end('f', [how], {id: how, retry_failed: 0, timeout: how === 'late' ? 0.5 : 60}))]);
    await end('f', ['stray'], {id: 'stray'}); // beside later runs it would run again
    await stop();
    const events = readFileSync('events', 'utf8').trim().split('\n').map(JSON.parse)
        .sort((a, b) => a.tags['stint.task_id'].localeCompare(b.tags['stint.task_id']));
    assert.deepEqual(events.map(({tags, transaction, exception, breadcrumbs = []}) => [
        tags['stint.task_id'], transaction, exception.values.at(-1).type,
        Object.keys(tags).filter((tag) => tags[tag] === 'mine'),
        breadcrumbs.map((crumb) => crumb.message)]), [
        ['late', 'f', 'Cancelled', ['late'], ['late']], ['many', 'many', 'RangeError', [], []],
        ['nan', 'f', 'TypeError', ['nan'], ['nan']],
        ['retries', 'f', 'Retry', ['retries'], ['retries']],
        ['stray', 'f', 'URIError', ['stray'], ['stray']],
        ['throws', 'f', 'TypeError', ['throws'], ['throws']]]);
    assert.equal(new Set(events.map((event) => event.contexts.trace.trace_id)).size, 6);
    assert.equal(events[1].contexts.trace.trace_id, trace.split('-')[0]);
});

const TYPED = `import {task} from 'stint';
    let loads: number = (globalThis as any).loads = ((globalThis as any).loads ?? 0) + 1;
    task('add', (run, a: number, b: number): number[] => [a + b, loads]);`;

for (const file of ['typed.ts', 'typed.mts'])
test(`--node ${file} with the project's tsx`, async (t) => {
    const {end} = serving(t, file, `${TYPED} enum OnlyTsx {A}`);
    assert.deepEqual((await end('add', [1, 2])).result, [3, 1]);
});

test('without tsx, Node.js strips the types, or the worker says what to do', async (t) => {
    const folder = mkdtempSync(`${tmpdir()}/stint-typed.`);
    t.after(() => rmSync(folder, {recursive: true}));
    mkdirSync(`${folder}/node_modules`);
    execFileSync('ln', ['-s', `${process.cwd()}/node_modules/stint`, `${folder}/node_modules`]);
    const {closed, printed} = serving(t, `${folder}/typed.tsx`, TYPED);
    assert.equal((await closed)[0], 2);
    assert.match(printed.stderr, /typed\.tsx: npm install tsx/);
    const {end} = serving(t, `${folder}/typed.mts`, TYPED);
    assert.deepEqual((await end('add', [1, 2])).result, [3, 1]);
});

for (const [format, ending] of [['cjs', 'cjs'], ['esm', 'mjs']])
test(`hooks and schemas in a bundle: ${format}`, async (t) => {
    const outfile = `bundle.${ending}`;
    buildSync({stdin: {resolveDir: '.', contents: `
        import {around, onStart, task} from 'stint';
        import * as v from 'valibot';
        onStart(() => task('year', {schema: v.date()}, (run, at) => at.getUTCFullYear()));
        around(async (run, next) => [await next()]);`},
               bundle: true, platform: 'node', format, outfile, logLevel: 'error'});
    assert.deepEqual((await serving(t, outfile, null).end('year', ['2030-05-05'])).result, [2030]);
});

for (const target of ['es2016', 'es2020'])
test(`a workflow in a bundle for ${target}`, async (t) => {
    const outfile = `${target}.cjs`;
    buildSync({stdin: {resolveDir: '.', contents: `
        import {task} from 'stint';
        task('flow', async (run, given) => given ?? run.startOver([
            await Promise.all([run.step('a', () => 1), run.step('b', () => 2)]),
            await run.step('c', () => JSON.parse('')).catch((err) => err.errorClass),
            await Promise.race([run.waitFor('go'), run.sleep('nap', 0.01).then(() => 'late')])]));`},
               bundle: true, platform: 'node', target, outfile, logLevel: 'error'});
    assert.deepEqual((await serving(t, outfile, null).end('flow')).result, [[1, 2], 'SyntaxError', 'late']);
});

test('the manual\'s hooks and schema', async (t) => {
    const page = readFileSync('node_modules/stint/manual/docs/packages/node-applications.md', 'utf8');
    const [hooks, , schemas] = [...page.matchAll(/```js\n(.*?)```/gs)].map((m) => m[1]);
    writeFileSync('manual.mjs', `
        import {AsyncLocalStorage} from 'node:async_hooks';
        import {task} from 'stint';
        import {z} from 'zod';
        const tenants = new AsyncLocalStorage(), seen = [];
        const durations = {observe: (name) => seen.push(name, tenants.getStore())};
        const connect = () => seen.push('connect') && {end: () => seen.push('end')};
        ${hooks}
        tenants.enterWith('acme');
        ${schemas}
        export {seen, when};`);
    const queue = await testing();
    t.after(() => queue.close());
    const {seen, when} = await import(`${process.cwd()}/manual.mjs`);
    await queue.close();
    assert.deepEqual([seen, when instanceof Date], [['connect', 'remind', 'acme', 'end'], true]);
});
