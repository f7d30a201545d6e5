// SPDX-License-Identifier: MIT
// A user's program. tests/lint/node fails if tsc accepts a marked line, or
// rejects another.
import {Run, task} from 'stint';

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
