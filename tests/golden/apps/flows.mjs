// SPDX-License-Identifier: MIT
// The workflows of the golden data, as in flows.py. While ERA is "then", each kind of
// them gets stuck at a place of its own.
import {appendFileSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {StepFailed, task} from 'stint';

const ERA = process.env.ERA;
const FOR_EVER = 10000000000;
const NINE_YEARS = 9 * 365 * 86400;
const KEPT = {group: 'js', result_ttl: FOR_EVER, timeout: 600};

function note(id, what) {
    appendFileSync('noted', `${id} ${what}\n`);
    return `${what} ${ERA}`;
}

async function hang() {
    if (ERA === 'then')
        await sleep(1e9);
}

function flaky(id, key) {
    note(`${id}-key`, key);
    if (ERA === 'then')
        throw new Error('not yet');
    return note(id, 'flaky');
}

const child = task('js_child', KEPT, async (run, [id, item]) => {
    if (item !== 'a')
        await hang();
    return note(id, item);
});

async function middle(run, id, kind) {
    if (kind === 'between') {
        await hang();
    } else if (['asleep', 'rested', 'early'].includes(kind)) {
        await run.sleep('night', kind === 'asleep' ? NINE_YEARS : 60);
    } else if (['retried', 'failed'].includes(kind)) {
        return run.step('flaky', ({key}) => flaky(id, key));
    } else if (kind === 'map') {
        return run.map('children', child, [[id, 'a'], [id, 'b']]);
    } else if (kind === 'call') {
        return run.call('child', child.options({group: 'js-later'}), [id, 'b']);
    } else if (kind === 'caught') {
        try {
            await run.step('flaky', ({key}) => flaky(id, key));
        } catch (err) {
            if (!(err instanceof StepFailed))
                throw err;
            const isKnown = err.error.includes('not yet') && err.cause?.message === 'not yet';
            return [isKnown, await run.waitFor('approval')];
        }
    }
    return ['signal', 'early', 'sealed'].includes(kind) ? run.waitFor('approval') : null;
}

task('js_flow', async (run, id, kind) => [
    await run.step('page', () => note(id, 'one')),
    await run.step('page', () => note(id, 'twö')),
    await middle(run, id, kind),
    await run.step('last', () => note(id, 'last'))]);

task('js_report', {...KEPT, cronline: '0 3 29 2 *', timezone: 'Europe/Rome'},
     () => note('js_report', 'report'));
