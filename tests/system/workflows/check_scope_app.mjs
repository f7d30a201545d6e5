// SPDX-License-Identifier: MIT
// The two releases of check_scope_app.py, for Node.js.
import {writeFileSync} from 'node:fs';
import {setTimeout} from 'node:timers/promises';
import {limit, task} from 'stint';

const NEW = process.env.CODE === 'new';
const nothing = () => {};
const forever = () => setTimeout(1e6);
const hang = (run) => () => (writeFileSync(`began/${run.id}`, ''), forever());
const branches = (last) => (run) => Promise.all([
    run.step('a', nothing).then(() => run.step('hang', forever)),
    setTimeout(100).then(() => run.step(last, nothing)).then(() => run.step('hang too', hang(run)))]);

task('same_branches', {timeout: 900}, branches('b'));
task('renames_in_branch', {timeout: 900}, branches(NEW ? 'c' : 'b'));
task('same_threads', {timeout: 900}, branches('b'));
task('skips_by_state', {timeout: 900}, async (run) => {
    if (!run.state?.isDone) {
        await run.step('first', nothing);
        await run.save({isDone: true});
    }
    await run.step('hang', hang(run));
});
task('removes_steps', {timeout: 900}, async (run) => {
    for (const name of NEW ? 'd' : 'abcd')
        await run.step(name, nothing);
    await run.step('hang', hang(run));
});
task('order', {group: 'shop'}, async (run) => {
    for (const undo of ['refund', 'credit', 'cancel']) {
        run.undo('pay', undo);
        await run.step('pay', nothing);
    }
    throw new Error('it has a bug');
});

limit('bank', {running: 1, group: 'main'});
limit('post', {running: 1});
task('refund', {limits: NEW ? ['bank/acme'] : []}, nothing);
task('credit', {limits: NEW ? ['post'] : []}, nothing);
if (!NEW)
    task('cancel', nothing);
