// SPDX-License-Identifier: MIT
// A workflow with drawn branches, each of whose runs notes the order in which it gets the outcomes.
// client/python/tests/branch_shapes.py has the same.
import assert from 'node:assert/strict';
import {appendFileSync, readFileSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';

import {task} from '../index.js';

const child = task('shapeChild', (run, fails) => assert.ok(!fails));
const KINDS = {
    s: (run, name) => run.step(name, () => 0),
    l: (run, name) => run.step(name, () => sleep(3)),
    F: (run, name) => run.step(name, () => assert.fail()),
    r: (run, name) => run.step(name, () => assert.ok(run.attempt > 1)),
    z: (run, name) => run.sleep(name, 0.02),
    w: (run, name) => run.waitFor('go', {timeout: 0.03, step: name}),
    c: (run, name) => run.call(name, child, false),
    C: (run, name) => run.call(name, child, true)};

const isRace = (branches) => branches.join('').length % 3 === 0;

const OPTIONS = {retry_failed: 1, retry_delay: 0.02, keep_warm: process.env.WARM ? 600 : 0};

export const shape = task('shape', OPTIONS, async (run, file, branches) => {
    let order = '';
    const branch = async (kinds, b) => {
        for (const [i, kind] of [...kinds].entries()) {
            await KINDS[kind](run, `${b}${kind}${i}`).catch(() => {});
            appendFileSync(file, `\n${order += `${b}${kind}${i} `}`);
        }
    };
    if (isRace(branches))
        await Promise.race(branches.map(branch)).then(() => branch(`s${branches[0]}`, 'after'));
    else
        await Promise.all(branches.map(branch));
    await run.sleep('end', 0.01);
    appendFileSync(file, `\n${order}`);
});

export function drawn(n, seed = 1) {
    const below = (end) => (seed = seed * 48271 % 2147483647) % end, kinds = Object.keys(KINDS);
    const some = (length, make) => Array.from({length}, make);
    return some(n, () => some(2 + below(3), () =>
        some(1 + below(3), () => kinds[below(kinds.length)]).join('')));
}

// The last run has got all. The others end early, as for a retry, but agree with it until then.
export function check(file, branches) {
    const runs = readFileSync(file, 'utf8').split('\n');
    for (const earlier of runs)
        assert.equal(runs.at(-1).slice(0, earlier.length), earlier, `${branches}`);
    if (isRace(branches))
        assert.ok(runs.at(-1).includes(`after${branches[0].at(-1)}${branches[0].length}`), `${branches}`);
    else
        assert.equal(runs.at(-1).trim().split(' ').length, branches.join('').length, `${branches}`);
}
