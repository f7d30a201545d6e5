// SPDX-License-Identifier: MIT
// The golden workflows with undos, patches and large values, as in sagas.py.
import {appendFileSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {task} from 'stint';

const ERA = process.env.ERA;
const LARGE = 263000;

function note(id, what) {
    appendFileSync('noted', `${id} ${what}\n`);
    return `${what} ${ERA}`;
}

const cancel = task('js_cancel', {timeout: 600}, async (run, id, what) => {
    if (what === 'charge' && id.endsWith('-undoing') && ERA === 'then')
        await sleep(1e9);
    if (what === 'charge' && id.endsWith('-stuck') && ERA === 'then')
        throw new Error('not yet');
    const value = what === 'file' ? (await run.undoneValue.get()).length : run.undoneValue;
    note(id, `${what}:${value}`);
});

task('js_saga', async (run, id, kind) => {
    if (kind === 'loop' || kind === 'some') {
        for (const item of 'abc') {
            if (kind === 'loop' || item !== 'b')
                run.undo('item', cancel, id, item);
            await run.step('item', () => note(id, item));
            if (item === 'b')
                await run.waitFor('next');
        }
        return run.waitFor('approval');
    }
    if (kind === 'patched') {
        const name = await run.patched('provider', {before: 'pay'}) ? 'pay2' : 'pay';
        return [await run.step(name, () => note(id, name)), await run.waitFor('approval')];
    }
    if (kind === 'large') {
        const text = await run.step('text', () => ERA[0].repeat(LARGE));
        await run.waitFor('approval');
        return [text[0], text.length];
    }
    if (kind === 'blob') {
        run.undo('file', cancel, id, 'file');
        await run.blob('file', () => ERA[0].repeat(LARGE));
        return run.waitFor('approval');
    }
    const done = [];
    for (const what of ['charge', 'hotel']) {
        run.undo(what, cancel, id, what);
        done.push(await run.step(what, () => note(id, what)));
    }
    if (kind === 'bug')
        throw new Error('a bug');
    return [...done, await run.waitFor('approval')];
});
