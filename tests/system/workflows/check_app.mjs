// SPDX-License-Identifier: MIT
// The two releases of check_app.py, for Node.js.
import {appendFileSync} from 'node:fs';
import {Client, around, limit, syncSchedules, task} from 'stint';

const NEW = process.env.CODE === 'new';
const note = (run, what) => appendFileSync('effects', `${run.id} ${what}\n`);
const step = (run, name) => run.step(name, () => note(run, name));
const schema = (fits) => ({'~standard': {version: 1, vendor: 'test', validate: (value) =>
    fits(value) ? {value} : {issues: [{message: 'it does not fit'}]}}});
const order = (name, middle) => task(name, async (run) => {
    await middle(run);
    await run.waitFor('approve');
    await step(run, 'ship');
});
const item = task('item', (run, n) => n);
const slowItem = task('slow_item', (run) => run.waitFor('approve'));

order('adds_step', (run) => step(run, 'pay').then(() => NEW && step(run, 'mail')));
order('adds_undo', async (run) => [NEW && run.undo('pay', item, 1), await step(run, 'pay')]);
order('adds_wait', (run) => step(run, 'pay').then(() => NEW && run.waitFor('review')));
order('adds_poll', async (run) => [NEW && await run.waitFor('news', {timeout: 0}), await step(run, 'pay')]);
order('removes_step', async (run) => [NEW || await step(run, 'hold'), await step(run, 'pay')]);
order('renames_step', (run) => step(run, NEW ? 'charge' : 'pay'));
order('other_kind', (run) => NEW ? run.sleep('pay', 0) : step(run, 'pay'));
order('other_items', (run) => run.map('items', item, NEW ? [0, 1, 2] : [0, 1]));
order('other_values', (run) => run.map('items', item, [0, NEW ? 2 : 1]));
order('owes_undo', async (run) => [NEW || run.undo('pay', 'refund'), await step(run, 'pay')]);
order('large', async (run) => (await run.step('text', () => 'x'.repeat(300000)))[299999].length);
order('other_branch', (run) => step(run, NEW ? 'refund' : 'pay'));
order('other_field', (run) => run.step('receipt', () => ({sum: 1}),
                                       {result: schema((one) => (NEW ? 'total' : 'sum') in one)}));
order('removes_signal', (run) => run.waitAny(['no', NEW ? 'never' : 'yes'], {step: 'vote'}));
order('patched', async (run) => {
    for (let i = 0; i < 2; i++) {
        if (NEW && await run.patched('mail', {before: 'pay'}))
            await step(run, 'mail');
        await step(run, 'pay');
    }
});
task('open_map', (run) => run.map('items', slowItem, NEW ? [0, 1] : [0]));
task('adds_signal', (run) => run.waitAny(['approve', 'deny', ...NEW ? ['more'] : []], {step: 'answer'}));
task('adds_timeout', (run) => run.waitFor('approve', NEW ? {timeout: '1h'} : {}));
task('removes_wait', (run) => step(run, 'pay').then(() => NEW || run.waitFor('approve')));
task('limited', (run) => Promise.all([
    run.waitFor('approve'), ...['a', 'b'].map((name) => run.step(name, () => {}, {limits: ['closed']}))]));
task('branches', (run) => Promise.all([...['a', 'b'].map(async (name) => {
    if (NEW && await run.patched(`mail ${name}`, {before: name}))
        await step(run, 'mail');
    await step(run, name);
}), run.waitFor('approve')]));
task('adds_parameter', {schema: [schema(Number.isInteger), ...NEW ? [schema(Boolean)] : []]},
     (run) => run.waitFor('approve'));
if (!NEW) {
    task('refund', () => {});
    task('removed', () => {});
    task('removed_schedule', {cronline: '0 3 29 2 *'}, () => {});
}
task('nightly', {cronline: '0 3 29 2 *'}, () => {});

limit('api', {running: NEW ? 2 : 1});
await syncSchedules('shop');
if (process.env.STINT_CHECK) {
    await item.delay(1);
    await item.delayIn({query: () => note({id: 'outbox'}, 'row')}, 1);
    await new Client().stopTask('adds_step');
    await new Client().pauseGroup('main');
    around((run, go) => (note(run, 'hook'), go()));
}
