// SPDX-License-Identifier: MIT
// The page of a workflow: its steps, its children, and the buttons that steer it.
import {mkdtempSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {fileURLToPath} from 'node:url';
import {check} from './a11y.mjs';
import {api, contains, equal, go, open, press, reaches, rows, toast, until, use} from './browser.mjs';
import {broker, start, stop} from './servers.mjs';

export async function workflow() {
    const dir = mkdtempSync(join(tmpdir(), 'workflow-'));
    const child = fileURLToPath(new URL('../system/workflow_child.py', import.meta.url));
    writeFileSync(join(dir, 'worker.json'), JSON.stringify({concurrency: 1,
        tasks: {'*': {child: ['python3', child]}}}));
    writeFileSync(join(dir, 'broken-ship#2'), '');
    const worker = start(process.env.STINT, 'worker', '--config', join(dir, 'worker.json'),
        '--directory', dir, '--heartbeat', '10', '--log-level', 'error');
    await api('POST', '/tasks', {function: 'order', id: 'order-1', args: ['a']});

    const page = await open('#/tasks/main/order-1', (await broker('--hide', 'password')).url);
    const row = (name) => page.locator('.steps tbody tr')
        .filter({has: page.locator('th').getByText(name, {exact: true})});
    await row('approval').getByText('WAITING').waitFor();
    contains('a step shows its value', '{"paid":7,"password":"(hidden)"}',
        await row('charge').innerText());
    await page.getByText('it waits for the signal approval').waitFor();
    const own = page.url();
    await page.goto(own.replace(/#.*/, '#/tasks?function=order'));
    await page.locator('tbody input[type=checkbox]').first().check();
    await page.getByRole('button', {name: 'Run now'}).first().click();
    await press(page.locator('dialog'), 'Run now');
    await page.getByText('Go on without the signal?').waitFor();
    await page.keyboard.press('Escape');
    await page.goto(own);
    await press(row('approval'), 'Send signal (approval)');
    equal('the dialog has the name', 'approval', await page.getByLabel('Name, if').inputValue());
    await page.getByLabel('Data as JSON').fill('"by hand"');
    await press(page.locator('dialog'), 'Signal');
    await toast(page, 'has the signal');
    await row('ship#2').getByText('ship#2 is <broken>').waitFor();
    contains('a wait shows the data of its signal', '"by hand"', await row('approval').innerText());
    await row('ship').getByRole('button', {name: 'Retry from here (ship)'}).waitFor();
    await check(page, 'workflow');

    await use(page.locator('.steps .child').getByRole('link', {name: 'label'}));
    await row('print').getByText('"A"').waitFor();
    await use(page.locator('.facts').getByRole('link', {name: 'order-1'}));

    rmSync(join(dir, 'broken-ship#2'));
    await press(row('ship'), 'Retry from here (ship)');
    await press(page.locator('dialog'), 'Retry');
    await toast(page, 'was requeued');
    await reaches('order-1', 'COMPLETED');
    await row('ship#2').getByText('COMPLETED').waitFor();
    equal('it ran again from that step', ['charge', 'ship', 'ship#2', 'ship', 'ship#2'],
        readFileSync(join(dir, 'did'), 'utf8').split('\n')
            .filter((line) => line.startsWith('order-1 ')).map((line) => line.split(' ')[1]));

    await api('POST', '/tasks', {function: 'decide', id: 'decide-1'});
    const other = await open('#/tasks/main/decide-1');
    await other.getByText('it waits for the signal no|yes').waitFor();
    await row('decision').getByText('WAITING').waitFor();
    await press(other, 'Run now');
    await other.getByText('The wait ends as if it had timed out').waitFor();
    await other.keyboard.press('Escape');
    await press(other, 'Edit…');
    await other.getByLabel('Hold it until').fill('2020-01-01T00:00');
    await press(other, 'Save');
    await other.getByText('This would change nothing').waitFor();
    await check(other, 'edit of a workflow');
    await other.keyboard.press('Escape');
    await press(other, 'Signal…');
    const choice = other.getByLabel('Name, if');
    equal('a wait offers its signals, and not its own name', ['', 'no', 'yes'],
        await choice.waitFor().then(() => choice.locator('option').allTextContents()));
    await choice.selectOption('yes');
    await press(other.locator('dialog'), 'Signal');
    await reaches('decide-1', 'COMPLETED');

    await api('POST', '/tasks', {function: 'decide', id: 'decide-daily', repeats: 2, period: 86400});
    await until('a schedule waits for a signal', async () =>
        (await api('GET', '/tasks/decide-daily/why')).reason.includes('waits for the signal'));
    await go(other, '#/schedules', 'Schedules');
    const daily = rows(other).filter({hasText: 'decide-daily'});
    await use(daily.locator('summary'));
    await daily.getByText('used up its repeats').waitFor();
    equal('the end of its wait is no next run', 1, await daily.locator('li').count());
    await press(daily, 'Run now decide-daily');
    await other.getByText('The wait ends as if it had timed out').waitFor();
    await other.keyboard.press('Escape');
    await api('DELETE', '/tasks/decide-daily');

    await api('POST', '/tasks', {function: 'decide', id: 'decide-held'});
    await until('a workflow waits for a signal', async () =>
        (await api('GET', '/tasks/decide-held/why')).reason.includes('waits for the signal'));
    await api('PATCH', '/tasks/decide-held', {start_time: '+1h'});
    const all = await api('POST', '/tasks/actions',
        {action: 'run-now', filter: {group_name: 'main', id: 'decide-held'}});
    equal('Run now by a filter leaves that wait, also if an edit holds it', [0, 1], [all.done, all.skipped]);
    await api('DELETE', '/tasks/decide-held');
    await stop(worker, 'SIGTERM');
}
