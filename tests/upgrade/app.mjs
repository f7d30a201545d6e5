// SPDX-License-Identifier: MIT
// The application of system/upgrade/test_upgrade.sh, as in app.py. Each run notes its id and its
// release. With ROUNDS in the environment, it queues rounds of tasks and waits for them.
import assert from 'node:assert/strict';
import {appendFileSync, existsSync} from 'node:fs';
import {defaultClient, syncSchedules, task} from 'stint';

const {ERA, ROUNDS} = process.env;
const group = 'js';

function note(id) {
    appendFileSync('../noted', `${id} ${ERA}\n`);
    return id;
}

const plain = task('js_plain', {group}, (run, id) => note(id));

const flaky = task('js_flaky', {group, retry_failed: 1, retry_delay: 0.05}, (run, id) => {
    if (run.attempt === 1)
        throw new Error('not yet');
    return note(id);
});

const flow = task('js_flow', {group}, async (run, id) => {
    const first = await run.step('first', () => note(`${id}-step`));
    await run.sleep('nap', 0.05);
    return [first, await run.call('child', plain, `${id}-child`),
            ...await run.map('children', plain, [`${id}-a`, `${id}-b`]),
            await run.waitFor('approval')];
});

task('js_tick', {group, period: 1, repeats: 0}, () => note('js-tick'));

async function roundOf(client, id) {
    const ids = [0, 1, 2, 3, 4].map(i => `${id}-plain${i}`);
    const jobs = await Promise.all([
        ...ids.map(one => plain.delay(one)), flaky.delay(`${id}-flaky`), flow.delay(id)]);
    await client.signalTask(jobs.at(-1).id, 'yes', {name: 'approval'});
    assert.deepEqual(await Promise.all(jobs.map(job => job.result())), [
        ...ids, `${id}-flaky`, [`${id}-step`, `${id}-child`, `${id}-a`, `${id}-b`, 'yes']]);
}

if (ROUNDS) {
    const client = defaultClient();
    for (let n = 1; !existsSync('../enough'); n++) {
        await roundOf(client, `js-${ERA}${n}`);
        console.log(n);
    }
    await client.close();
} else {
    await syncSchedules('js');
}
