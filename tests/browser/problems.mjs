// SPDX-License-Identifier: MIT
// The overview, Errors and doctor agree on holds, retries and the customer whom an error hits.
// Also the busiest keys, and workers that stand back. All of it shares one fleet.
import {writeFileSync} from 'node:fs';
import {join} from 'node:path';

import {check} from './a11y.mjs';
import {contains, equal, go, open, press, rows, toast, until, use} from './browser.mjs';
import {count, incident} from './incidents.mjs';
import {queue, queueAll} from './servers.mjs';

const TASKS = `
@stint.task
def fetch():
    raise stint.Retry(after=3600, limit="shop")

@stint.task
def refund(customer):
    if customer == "globex":
        charge()
`;

const HELD = /held until/;
const dialog = (page) => page.locator('dialog').last();
const problem = (page, code) => page.locator(`[data-code=${code}]`);
const findings = (f) => JSON.parse(f.stint('doctor', '--json')).findings;
const limit = (f, name) => JSON.parse(f.stint('limits', '--json').split('\n')
    .find((line) => line.includes(`"${name}"`)) ?? 'null');
const numbers = (n) => Array.from({length: n}, (_, i) => String(i).padStart(2, '0'));

// Some runs hold their keys, and a function fails for one customer of twenty. Problems show only
// with the next sample of the history, so the later plays check those.
async function oneOfTwenty(f, page) {
    f.stint('limit', 'shop', '--running', '1');
    queueAll(numbers(105).map((n) => ({function: 'fetch', limits: [`shop/s${n}`]})), ...f.at);
    await until('each run has held its key', () => f.redis('ZCARD', '{stint:main}:holds') === '105');
    const refund = (n, more) => ({function: 'refund', args: [n === '11' ? 'globex' : 'other'],
        limits: ['api/stripe', `tenant/c${n}`], ...more});
    for (const name of ['api', 'tenant']) f.stint('limit', name, '--running', '9');
    queueAll([...numbers(20), '11', '11'].map((n) => refund(n, {retry_failed: 5, retry_delay: 600})), ...f.at);
    await until('they have run', () => count(f, '--kind', 'retrying') === 3 && count(f, '--status', 'COMPLETED') === 19);
    await go(page, '#/', 'Overview');
    const card = page.locator('.failures tbody tr');
    await card.getByRole('link', {name: '3 retrying'}).waitFor();
    await card.getByRole('button', {name: 'Pause tenant/c11'}).waitFor();
    equal('a few retries are on the card, and are no problem', [1, 0],
        [await card.count(), await problem(page, 'tasks_retrying').count()]);

    queue(refund('11'), 4, ...f.at);
    await until('more have failed', () => count(f, '--status', 'FAILED') === 4);
    equal('stint errors names the customer', 'tenant/c11', JSON.parse(f.stint('errors', '--json')).limit_key);
}

// More keys are held than the list of limits has.
async function manyHolds(f, page) {
    f.stint('limit', 'shop/last', '--hold', '7200');
    queue({function: 'fetch', limits: ['shop/last']}, 5, ...f.at);
    for (const [hash, heading] of [['backlog', 'Backlog'], ['groups/main', 'main']]) {
        await go(page, `#/${hash}`, heading);
        const row = rows(page).filter({has: page.getByRole('button', {name: 'Lift the hold of shop/last'})});
        await row.getByText(HELD).first().waitFor();
    }
    await go(page, '#/tasks?function=fetch', 'Tasks');
    await until('each listed task has its hold', async () => await rows(page).filter({hasText: HELD}).count() === 100);

    f.stint('limit', 'shop/last', '--running', '2');
    await go(page, '#/audit', 'Audit log');
    await rows(page).first().getByText('running').first().waitFor();
    const [change, hold] = await rows(page).allInnerTexts();
    equal('a hold that goes on is no change', false, /held/.test(change));
    contains('a new one is', 'held_until: – → 20', hold);

    const failing = () => findings(f).filter((one) => one.code === 'runs_failing').map((one) => one.text);
    await until('doctor names the customer', () => failing().join().includes('4 tasks of tenant/c11'));
    equal('and takes no run that holds a limit for a failure', 1, failing().length);
    await go(page, '#/', 'Overview');
    await page.getByText(/^at least \d+ more of this kind$/).waitFor();
    await problem(page, 'runs_failing').getByRole('button', {name: 'Pause tenant/c11'}).waitFor();
    equal('nor does the overview', 1, await problem(page, 'runs_failing').count());
    f.stint('delete-task', '--matching', '--function', 'fetch', '--yes');
    f.redis('DEL', '{stint:main}:holds');
}

async function blamedKey(f, page) {
    const card = page.locator('.failures tbody tr');
    await go(page, '#/errors', 'Errors');
    await rows(page).getByText('7 of 7 have the limit tenant/c11').waitFor();
    await rows(page).getByRole('button', {name: 'Pause tenant/c11'}).waitFor();
    await go(page, '#/', 'Overview');
    await card.getByRole('button', {name: 'Requeue… tenant/c11'}).waitFor();
    await check(page, 'problems-retries');
    writeFileSync(join(f.dir, 'mended'), '');
    await press(card, 'Retry now… tenant/c11');
    await press(dialog(page), 'Run now');
    await until('the button retries its row', () => count(f, '--status', 'COMPLETED') === 22);

    // A service is down for all, and one customer has most of the traffic.
    const invoice = (as, n) => ({function: 'invoice', args: [as], limits: [`tenant/c${n}`, 'api/stripe']});
    queueAll([...['01', '01', '02', '03'].map((n) => invoice('fine', n)),
        ...['01', '01', '01', '02', '03'].map((n) => invoice('initech', n))], ...f.at);
    await until('all customers fail', () => count(f, '--function', 'invoice', '--status', 'FAILED,COMPLETED') === 9);
    equal('then the service is named', 'api/stripe',
        JSON.parse(f.stint('errors', '--function', 'invoice', '--json')).limit_key);
}

async function busiestKeys(f, page) {
    f.stint('limit', 'tenant', '--hold', '3600');
    queue({function: 'remind', limits: ['tenant/c05']}, 1, ...f.at);
    await go(page, '#/', 'Overview');
    await problem(page, 'limit_held').getByText('1 due task waits for it').waitFor();
    await go(page, '#/groups/main', 'main');
    await press(page, 'Change… tenant/c05');
    await dialog(page).getByLabel('May run at once').fill('3');
    await check(page, 'problems-change-key');
    await press(dialog(page), 'Set');
    await toast(page, 'The limit is set');
    equal('the button of a busy key sets that key', [3, 9], [limit(f, 'tenant/c05').running, limit(f, 'tenant').running]);
    await check(page, 'problems-busiest');
    for (const [name, running] of [['tenant/c05', 4], ['c05', 5]]) {
        await press(page, 'Limit…');
        await dialog(page).getByLabel('Name').fill('c05');
        await dialog(page).getByLabel('May run at once').fill(String(running));
        await press(dialog(page), 'Set');
        await page.getByText('Do you mean tenant/c05?').waitFor();
        await check(page, 'problems-offer');
        equal('the offer has set nothing yet', null, limit(f, 'c05'));
        await press(dialog(page), `Set ${name}`);
        await toast(page, 'The limit is set');
        equal(`the reader may choose ${name}`, running, limit(f, name).running);
    }
}

async function standingBack(f, page) {
    const pretend = (more) => f.redis('FCALL', 'stint_fleet_heartbeat', '1', '{stint}', '1', '0', 'bad.x',
        JSON.stringify({name: 'bad', host: 'web2', pid: 7, groups: ['main'], status: 'ACTIVE', concurrency: 1,
            started_ms: Date.now(), lease_ms: 600000, standing: [{function: 'refund', stands_back: true, ...more},
                {function: 'mail', stands_back: false, is_unready: true}]}), '600000');
    pretend({is_problem: true});
    await go(page, '#/', 'Overview');
    await use(problem(page, 'worker_stands_back').getByRole('link', {name: 'Workers'}));
    const notes = rows(page).getByText('stands back from');
    await notes.waitFor();
    equal('a worker says from what it stands back', ['stands back from refund'], await notes.allInnerTexts());
    await check(page, 'problems-standing');
    pretend({stands_back: false});
    await notes.waitFor({state: 'detached'});
}

export const problems = incident(async (f) => {
    const page = await open('#/workers', f.url);
    await page.getByText('1 worker, 0 of 1 slot in use').waitFor();
    for (const play of [oneOfTwenty, manyHolds, blamedKey, busiestKeys, standingBack]) await play(f, page);
}, TASKS);
