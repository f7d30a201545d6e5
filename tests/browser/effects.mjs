// SPDX-License-Identifier: MIT
// A dialog says what its action does to this task or limit, and the action then does that.
import {mkdtempSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join} from 'node:path';

import {check} from './a11y.mjs';
import {api, contains, equal, open, press, toast, until} from './browser.mjs';
import {start, stop} from './servers.mjs';

// Presses the button, checks that its dialog has each sentence, and returns that dialog.
async function asks(within, label, title, ...sentences) {
    await press(within, label);
    const question = within.page().getByRole('dialog', {name: title});
    for (const sentence of sentences)
        contains(`${label} says what will happen`, sentence, await question.innerText());
    await check(question.page(), `effects ${title.replace(/\W+/g, ' ').trim()}`);
    return question;
}

export async function limitDialogs() {
    const config = join(mkdtempSync(join(tmpdir(), 'effects-')), 'worker.json');
    writeFileSync(config, JSON.stringify({groups: ['caps'], tasks: {echo: {exec: ['true']}},
        limits: {tenant: {running: 2}}}));
    const worker = start(process.env.STINT, 'worker', '--config', config, '--log-level', 'error');
    const path = '/groups/caps/limits';
    const origin = async (limit) => (await api('GET', `${path}?limit=${limit}&origin=1`)).origin;
    await until('the limit is declared', async () => (await origin('tenant')).declared);
    await stop(worker, 'SIGTERM');
    await api('PUT', path, {limit: 'tenant', hold: 3600});
    await api('PUT', path, {limit: 'tenant/c05', running: 1, hold: 600});

    const page = await open('#/groups/caps');
    const row = (limit) => page.getByRole('table', {name: /^Limits/}).getByRole('row')
        .filter({has: page.getByText(limit, {exact: true})});
    const lift = (title, sentence) => asks(row('tenant/c05'), 'Lift the hold of tenant/c05', title, sentence);
    await press(await lift('Lift the hold of tenant/c05?', 'all of tenant is held, too'), 'Lift');
    await toast(page, 'The hold of tenant/c05 is lifted');
    equal('only the hold of the key has ended', {declared: false, own_hold: false, name_held: true},
        await origin('tenant/c05'));
    await press(await lift('Lift the hold of tenant?', 'tenant/c05 has no hold of its own'), 'Cancel');

    await press(await asks(row('tenant'), 'Delete', 'Delete the limit tenant?', 'all keys of tenant lose this cap',
        'a restart does not bring it back', 'Its hold stays'), 'Delete');
    await toast(page, 'The limit is deleted.');
    equal('the hold has stayed', true, (await origin('tenant')).own_hold);
    const question = await asks(row('tenant/c05'), 'Delete', 'Delete the limit tenant/c05?', 'settings of tenant');
    equal('nobody has declared the key', false, (await question.innerText()).includes('declared'));
    await press(question, 'Delete');
    await toast(page, 'The limit is deleted.');
    await api('PUT', path, {limit: 'tenant', hold: 0});
}
