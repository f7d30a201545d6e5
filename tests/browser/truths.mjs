// SPDX-License-Identifier: MIT
// Pages say what is true: of schedules, of what is not there, and of a cluster that lacks a shard.
import {execFileSync} from 'node:child_process';
import {once} from 'node:events';
import {existsSync, mkdtempSync} from 'node:fs';
import {createServer} from 'node:net';
import {tmpdir} from 'node:os';
import {check} from './a11y.mjs';
import {api, contains, equal, expect, go, ok, open, press, rows, toast, until, use}
    from './browser.mjs';
import {broker, queue, start, stop} from './servers.mjs';

const add = (task) => api('POST', '/tasks', {function: 'f', group_name: 'truths', ...task});
const clear = () => api('POST', '/tasks/actions', {action: 'delete', filter: {group_name: 'truths'}});

export async function nextTimes() {
    const begin = {start_time: '2090-01-01T00:00:00Z'};
    await add({id: 'thrice', ...begin, cronline: '0 6 * * *', repeats: 3});
    await add({id: 'until-3rd', ...begin, period: 86400, repeats: 0, stop_time: '2090-01-02T12:00:00Z'});
    const page = await open('#/schedules');
    const row = (id) => rows(page).filter({hasText: id});
    const times = async (id, end) => {
        await use(row(id).locator('summary'));
        await row(id).getByText(end).waitFor();
        return (await row(id).locator('li').allInnerTexts()).map((text) => text.slice(0, 13));
    };
    equal('the next times follow start and repeats', ['2090-01-01 06', '2090-01-02 06', '2090-01-03 06'],
        await times('thrice', 'used up its repeats'));
    equal('and the stop', ['2090-01-01 00', '2090-01-02 00'], await times('until-3rd', 'It stops at'));
    await check(page, 'next times');
    await press(row('thrice'), 'Stop thrice');
    await press(page.locator('dialog'), 'Stop');
    await toast(page, 'until you resume it');
    equal('a schedule can be stopped', 'STOPPED', (await api('GET', '/tasks/thrice')).status);

    await go(page, '#/tasks/truths/thrice', 'f');
    await api('POST', '/tasks/thrice/resume', {});
    await until('the title follows the status', async () => (await page.title()).includes('QUEUED'));
    await go(page, '#/audit', 'Audit log');
    await rows(page).filter({hasText: 'resume: tasks/thrice'}).waitFor();
    await page.mouse.move(0, 0);
    await api('POST', '/tasks/thrice/disable', {});
    await rows(page).first().filter({hasText: 'disable: tasks/thrice'}).waitFor();
    ok('the audit log refreshes');
    await clear();
}

export async function absences() {
    await add({vars: {name: 'Müller', text: 'x'.repeat(5000)}, disabled: true});
    const page = await open('#/tasks?group_name=truths&text=MÜLLER');
    await rows(page).getByText('(large named arguments)').waitFor();
    ok('a search ignores the case of Ü, and large arguments are not taken for none');
    for (const [path, heading] of [['tasks', 'Tasks'], ['events', 'Events']]) {
        await go(page, `#/${path}?group_name=mian-${path}`, heading);
        await page.getByText(`There is no group mian-${path}.`).waitFor();
    }
    await check(page, 'misspelt filter');
    expect(/status of 404.*mian/);
    await go(page, '#/groups/mian', 'mian');
    await page.getByText('there is no group mian', {exact: true}).waitFor();
    equal('a misspelt group has no charts and buttons', 0,
        await page.locator('main :is(button, figure):visible').count());
    await check(page, 'misspelt group');
    await go(page, '#/events?group_name=main', 'Events');
    await rows(page).first().waitFor();
    await page.getByLabel('Only those that contain').fill('no such word');
    await page.getByText(/None of the newest .* contains this text/).waitFor();
    ok('a filter without a match is not taken for a lack of events');
    await clear();
}

async function freePorts(n) {
    const servers = Array.from({length: n}, () => createServer().listen(0, '127.0.0.1'));
    await Promise.all(servers.map((server) => once(server, 'listening')));
    const ports = servers.map((server) => String(server.address().port));
    await Promise.all(servers.map((server) => once(server.close(), 'close')));
    return ports;
}

/* Starts a node of a cluster. It does not notice the loss of another within the test. */
async function node(port, bus) {
    const dir = mkdtempSync(`${tmpdir()}/c`);
    const child = start('redis-server', '--bind', '127.0.0.1', '--port', port, '--cluster-port', bus,
        '--cluster-enabled', 'yes', '--cluster-node-timeout', '600000', '--save', '',
        '--unixsocket', `${dir}/s`, '--dir', dir, '--logfile', 'log');
    await until('a node listens', () => existsSync(`${dir}/s`));
    return {child, cluster: (...words) =>
        String(execFileSync('redis-cli', ['-s', `${dir}/s`, 'CLUSTER', ...words.map(String)]))};
}

export async function missingShard() {
    const [port, bus, farPort, farBus] = await freePorts(4);
    const [near, far] = [await node(port, bus), await node(farPort, farBus)];
    const slot = Number(near.cluster('KEYSLOT', '{stint:far}'));
    near.cluster('ADDSLOTSRANGE', 0, slot - 1, slot + 1, 16383);
    far.cluster('ADDSLOTS', slot);
    near.cluster('MEET', '127.0.0.1', farPort, farBus);
    await until('the cluster is whole', () =>
        [near, far].every((one) => one.cluster('INFO').includes('cluster_state:ok')));
    const url = `redis+cluster://127.0.0.1:${port}`;
    queue({function: 'f', group_name: 'near'}, 3, '--url', url);
    queue({function: 'f', group_name: 'far'}, 2, '--url', url);
    const page = await open('#/', (await broker('--url', url)).url);
    await page.getByText('5 queued in total').waitFor();

    expect(/status of 503/);
    await stop(far.child, 'SIGKILL');
    const notice = page.getByText('Counts and lists are not complete');
    await page.getByText('3 queued in total').waitFor();
    contains('the overview names the group that it lacks', 'far', await notice.innerText());
    await check(page, 'missing shard');
    await go(page, '#/tasks', 'Tasks');
    await page.getByText('Page 1: 3 tasks').waitFor();
    equal('so does a list', true, await notice.isVisible());
    await go(page, '#/tasks?group_name=far', 'Tasks');
    await page.locator('main [aria-busy]').waitFor({state: 'detached'});
    equal('the group is not taken for empty or misspelt', 0,
        await page.getByText(/No task matches|There is no group/).count());
    equal('and its tabs have no counts', 0, await page.locator('.tabs.states .number').count());
    await check(page, 'missing group');
}
