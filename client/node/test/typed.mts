// SPDX-License-Identifier: MIT
// A user's program. tests/lint/node fails if tsc accepts a marked line, or
// rejects another.
import {around, onQueue, remote, Run, Schema, session, startWorker, task} from 'stint';
import {tasksOf} from 'stint/nestjs';

const add = task('add', {retry_failed: 3}, (run, a: number, b: number) => a + b);
const who = task('who', async (run) => run.id);
const nothing = task('nothing', () => {});
const loose = task('loose', {}, (run, a, b) => a + b);
const many = task('many', {collect: true}, (runs) => runs.map((run) => run.id));
task('more', (runs) => runs.forEach((run) => run.answer()), {collect: true});

const job = await add.options({priority: 5, group: 'fast'}).delay(1, 2);
export const sum: number = await job.result({timeout: 5}) + add.direct(1, 2);
export const id: string = await (await who.delay()).result();
export const nested = (run: Run): number => add(run, 1, 2);
await loose.delay('a', 1);
await many.delay(1);

// @ts-expect-error
add.delay('x', 2);
// @ts-expect-error
add.options({}).delay(1);
// @ts-expect-error
who.delay(1);
// @ts-expect-error
nothing.delay(1);
// @ts-expect-error
task('typo', {retry_faild: 3}, () => 1);
// @ts-expect-error
add.options({priority: 'high'});
// @ts-expect-error
export const text: string = await job.result();

declare const day: Schema<string, Date>, flag: Schema<boolean | undefined, boolean>;
const one = task('one', {schema: day, retry_on: RangeError}, (run, when) => when.getDay());
const two = task('two', {schema: [day, flag], result: day, max_rss: '1G', keep_warm: '5m',
                         retry_on: [TypeError, (err) => err.code === 'EPIPE']},
                 async (run, when, isFull) => isFull ? when.toJSON() : '');
const dated = task('dated', {result: day}, (run, n: number) => String(n));
task('some', {collect: {tasks: 10}, schema: day}, (runs) => runs.map((run) => run.args[0]));
export const weekday: number = await (await one.delay('')).result() + await one.direct('');
export const dates: Date[] = [await (await two.delay('')).result(),
                              await (await two.delay('', true)).result(),
                              await (await dated.delay(1)).result()];
around(async (run, next) => run.context.tenant && next());
onQueue(({args}) => args.length > 0 ? {n: args.length} : undefined);
await (await startWorker({concurrency: 10, group: ['a', 'b']})).close();
declare class Mail { send(run: Run, to: string): Promise<number>; }
export const sent: number = await (await tasksOf(Mail).send.delay('a')).result();

task('flow', async (run): Promise<[number, string, Date, number, number[], string | null]> => {
    const {n, at} = await run.step('a', async ({key}) => ({n: key.length, at: new Date()}));
    await run.sleep('b', new Date());
    await run.call('c', {function: 'resize', group: 'images'}, 1);
    // @ts-expect-error
    await run.call('c', add, 'x', 2);
    // @ts-expect-error
    await run.map('c', dated, ['x']);
    (await run.waitAny<{by: string}>(['yes', 'no']))?.data.by.trim();
    return [n, at, await run.step('d', () => '', {result: day}),
            await run.call('e', add.options({priority: 1}), 1, 2), await run.map('f', one, ['']),
            await run.waitFor<string>('g', {timeout: 1})];
});

type UserId = string & {brand: 'user'};
type Json = string | number | null | Json[] | {[key: string]: Json};
interface User { id: UserId; data: Json; at: Date }
declare const user: User;
task('plain', async (run): Promise<{id: UserId, data: Json, at: string}> =>
    run.step('a', () => user));

// @ts-expect-error
one.delay(new Date());
// @ts-expect-error
two.delay();
// @ts-expect-error
task('wrong', {schema: day}, (run, when: string) => when);
// @ts-expect-error
task('wrong', {result: day}, () => 1);
// @ts-expect-error
one.options({retry_on: RangeError});
// @ts-expect-error
onQueue(async () => ({}));
// @ts-expect-error
tasksOf(Mail).send.delay(1);

// Arguments and results travel as JSON.
const remind = task('remind', (run, due: Date, note?: string) => ({due, note}));
const greet = task('greet', (run, who: {id: UserId, data: Json}, ...more: number[]) => new Date());
const maybe = task('maybe', (run, a: number[], b?: {c?: string}, d?: unknown) => {});
export const stamp: string = await (await greet.delay(user, 1, 2)).result();
export const none = async (): Promise<void> => (await maybe.delay([1], {}, user)).result();
export const direct: Date = remind.direct(new Date()).due;
// @ts-expect-error
remind.delay(new Date());
// @ts-expect-error
remind.delay('2030-01-01');
// @ts-expect-error
task('nested', (run, who: User) => 1).delay(user);
// @ts-expect-error
export const wrong: Date = await (await greet.delay(user)).result();

const summarize = remote<[text: string, words?: number], {text: string, at: Date}>('summarize');
const parsed = remote('parsed', {group: 'ml', schema: day, result: day});
export const summary: {text: string, at: string} = await (await summarize.delay('a')).result();
export const when: Date = await (await parsed.options({priority: 1}).delay('')).result();
await remote('any', {retry_failed: 1}).delay(1, 'a');
task('calls', async (run): Promise<string> => (await run.call('a', summarize, 'text', 5)).at);
// @ts-expect-error
summarize.delay(1);
// @ts-expect-error
summarize.direct('a');
// @ts-expect-error
parsed.delay(1);

declare class Dates { shift(run: Run, due: Date): Date; now(run: Run): Date; }
// @ts-expect-error
tasksOf(Dates).shift.delay(new Date());
export const now: string = await (await tasksOf(Dates).now.delay()).result();
export const shifted: Date = await (await tasksOf<Dates, 'shift'>(Dates).shift.delay(new Date())).result();
// @ts-expect-error
task('small', (run, n: bigint) => n).delay(1n);
const big = await task('big', (run, n: number | bigint) => BigInt(n)).delay(1n);
// @ts-expect-error
export const exact: bigint = await big.result();

const chats = session<string[]>('chat', {ttl: '30d'});
task('turn', async (run, text: string) => chats.store(run, [...await chats.load(run, []), text]));
// @ts-expect-error
task('wrong_turn', (run) => chats.store(run, 1));
// @ts-expect-error
export const history: string[] = await chats.get(42);
// @ts-expect-error
session('cart', {});
