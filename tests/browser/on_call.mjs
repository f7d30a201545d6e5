// SPDX-License-Identifier: MIT
// A night on call. One schedule fails, one is late, one customer floods a limit, and a
// deployment brings a new error. Each trouble raises an alert, and is explained within
// two clicks from the first page, and by one command. The fleet has its own namespace.
import {execFileSync} from 'node:child_process';
import {once} from 'node:events';
import {writeFileSync} from 'node:fs';
import {createServer} from 'node:http';
import {tmpdir} from 'node:os';
import {join} from 'node:path';
import {json} from 'node:stream/consumers';

import {check} from './a11y.mjs';
import {contains, equal, open, rows, shot, until, use} from './browser.mjs';
import {broker, queue, start, stop} from './servers.mjs';

const NAMESPACE = ['--namespace', 'on-call'];

const stint = (...words) => execFileSync(process.env.STINT, [...words, ...NAMESPACE],
    {encoding: 'utf8', timeout: 120000, stdio: ['ignore', 'pipe', 'pipe']}).replace(/ +/g, ' ');

const deploy = (release) => start(process.env.STINT, 'worker', '--release', release, '--config',
    process.env.WORKER_CONFIG, '--heartbeat', '10', '--log-level', 'error', ...NAMESPACE);

async function fails(fn, ...args) {
    const id = stint('queue-task', fn, '--args', JSON.stringify(args)).trim();
    await until(`${fn} has failed`, () => stint('task-status', id).includes('FAILED'));
}

function schedule(id, fn, ...options) {
    stint('queue-task', fn, '--id', id, '--period', '86400', '--repeats', '0',
        '--on-failure', 'next', ...options);
}

// Starts a broker whose alerts go to `receiver`. Returns its URL.
async function alertingBroker(receiver) {
    const config = join(tmpdir(), 'on-call.json');
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    writeFileSync(config, JSON.stringify({webhooks: [{name: 'pager',
        url: `http://127.0.0.1:${receiver.address().port}/`,
        alerts: {new_error: true, wait_s: 300, every_s: 1}}]}), {mode: 0o600});
    return (await broker('--config', config, ...NAMESPACE)).url;
}

async function troubleComes(url, alerted) {
    await alerted('schedule_late', 'weekly-report');
    await until('the charts have begun', async () =>
        (await (await fetch(`${url}/api/v1/groups/main/history`)).json()).points?.length > 0);
    deploy('v2');
    await fails('charge', 'an-old-fault');
    await fails('raises');
    stint('limit', 'customer', '--running', '1');
    const slow = {function: 'slow', timeout: 3600};
    queue({...slow, limits: ['customer/acme'], start_time: '-10m'}, 871, ...NAMESPACE);
    queue({...slow, limits: ['customer/tiny'], start_time: '-2m'}, 3, ...NAMESPACE);
    await alerted('schedule_failing', 'nightly-backup');
    await alerted('long_wait', 'customer/acme has 870');
    await alerted('new_error', 'New error in raises, release v2');
}

function commandsAnswer() {
    const schedules = stint('schedules').split('\n');
    contains('one command: what fails', 'failing', schedules.find((l) => l.includes('nightly')));
    contains('one command: what is late', 'late', schedules.find((l) => l.includes('weekly')));
    contains('one command: who clogs', 'limit customer/acme 870 1', stint('backlog'));
    const releases = stint('releases');
    contains('one command: what is new', 'v2 1 raises', releases);
    contains('and what is not', 'v1 2 charge', releases);
}

async function pagesAnswer(url) {
    // Clicks on the link of a problem on the first page.
    const follow = async (words, heading) => {
        const page = await open('#/', url);
        await use(page.getByLabel('Problems').getByRole('listitem').filter({hasText: words})
            .getByRole('link', {name: heading, exact: true}).first());
        await page.getByRole('heading', {name: heading, exact: true}).waitFor();
        await rows(page).first().waitFor();
        return page;
    };
    const row = (page, word) => rows(page).filter({hasText: word}).first().innerText();

    let page = await open('#/', url);
    await page.getByText('has brought a new error').waitFor();
    await page.locator('.plot .release text', {hasText: 'v2'}).first().waitFor();
    await check(page, 'on-call-overview');

    page = await follow('schedule nightly-backup', 'Schedules');
    contains('the failing schedule has its error', 'no-tape', await row(page, 'failing'));
    contains('the late one is there', 'weekly-report', await row(page, 'late'));
    page = await open('#/', url);
    contains('the overview has it under its cause', 'As a result', await page.getByLabel('Problems')
        .getByRole('listitem').filter({hasText: 'schedule weekly-report'}).textContent());

    page = await follow('customer/acme', 'Tasks');
    contains('the link lists the tasks of the customer', 'customer/acme', await row(page, 'slow'));
    page = await open('#/backlog', url);
    contains('the customer has its count', '870', await row(page, 'customer/acme'));
    await check(page, 'on-call-backlog');
    await use(rows(page).filter({hasText: 'customer/tiny'}).getByRole('link', {name: '2'}));
    await page.getByRole('heading', {name: 'Tasks', exact: true}).waitFor();
    await until('the second click lists the tasks of a key', async () =>
        await rows(page).filter({hasText: 'slow'}).count() === 2);

    page = await follow('release v2', 'Errors');
    equal('only the new error is shown', 1, await rows(page).count());
    contains('with its release', 'began in v2', await row(page, 'KeyError'));
    await check(page, 'on-call-errors');

    page = await open('#/audit', url);
    contains('the audit log has values', 'running: – → 1', await row(page, 'limits/customer'));
    page = await open('#/groups/main', url);
    await page.getByRole('region', {name: 'The busiest keys'}).getByRole('rowheader', {name: 'customer/acme'}).waitFor();
    await shot(page, 'on-call-group');

    stint('queue-task', 'echo', '--id', 'root', '--disabled');
    stint('queue-task', 'echo', '--id', 'mid', '--depends-on', 'root');
    stint('queue-task', 'echo', '--id', 'leaf', '--depends-on', 'mid');
    page = await open('#/tasks/main/leaf', url);
    contains('the graph marks the first cause', 'root',
        await page.locator('.graph .cause').getAttribute('href'));
    await shot(page, 'on-call-graph');
}

export async function onCall() {
    const alerts = [];
    const receiver = createServer(async (request, reply) => {
        alerts.push(await json(request).catch(() => ({})));
        reply.end();
    });
    const alerted = (name, words) => until(`the alert ${name}`, () =>
        alerts.some((a) => a.alert === name && a.state === 'firing' && a.text.includes(words)));
    const old = deploy('v1');
    await fails('charge', 'an-old-fault');
    schedule('nightly-backup', 'charge', '--args', '["no-tape"]');
    await until('the backup has failed', () => stint('schedules').includes('failing'));
    await stop(old, 'SIGTERM');
    schedule('weekly-report', 'echo', '--group', 'reports', '--start-time', '-10m');
    try {
        const url = await alertingBroker(receiver);
        await troubleComes(url, alerted);
        commandsAnswer();
        await pagesAnswer(url);
    } finally {
        receiver.close().closeAllConnections();
    }
}
