// SPDX-License-Identifier: MIT
// The audit log, at a second broker that has a base path.
import {execFileSync, spawn} from 'node:child_process';
import {once} from 'node:events';
import {check} from './a11y.mjs';
import {api, clean, contains, open, shot} from './browser.mjs';

export async function audit(browser) {
    execFileSync(process.env.STINT, ['queue-task', '--file', '-'],
        {input: '{"function":"f","group_name":"main","tags":["audited"],"start_time":"+1d"}\n'
            .repeat(2500)});
    let cursor = null;
    do {
        ({cursor} = await api('POST', '/tasks/actions',
            {action: 'delete', filter: {group_name: 'main', tag: 'audited'}, cursor}));
    } while (cursor);
    const broker = spawn(process.env.STINT, ['broker', '--listen', '127.0.0.1:0',
        '--base-path', '/stint'], {stdio: ['ignore', 'pipe', 'ignore']});
    try {
        const url = String(await once(broker.stdout, 'data')).trim();
        const page = await open(browser, '#/', {home: url});
        await page.goto(`${url}#/audit`);
        const row = page.locator('tbody tr', {hasText: 'tag=audited'});
        contains('the steps of a change are one row', '2,500', await row.innerText());
        for (const [width, colorScheme] of [[1280, 'light'], [390, 'dark']]) {
            await page.setViewportSize({width, height: 800});
            await page.emulateMedia({colorScheme});
            await check(page, `audit, ${width}`);
            await shot(page, `audit-${width}`);
        }
        await Promise.all([page.goto(`${url}/#/events`),
            page.waitForResponse((r) => r.url().includes('/events/newest') && r.ok())]);
        await clean(page, 'audit');
        await page.context().close();
    } finally {
        broker.kill();
    }
}
