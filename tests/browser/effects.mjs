// SPDX-License-Identifier: MIT
// A dialog says what its action does to this task or limit, and the action then does that. The page of a
// task shows what is so.
import {mkdtempSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import {join} from 'node:path';

import {check} from './a11y.mjs';
import {api, contains, equal, expect, go, open, press, rows, toast, until, use} from './browser.mjs';
import {count, incident} from './incidents.mjs';
import {broker, queue, start, stop} from './servers.mjs';

const TASKS = String.raw`
def path_of(name):
    return os.path.join(os.path.dirname(__file__), name)

def linger(name):
    while os.path.exists(path_of(name)):
        time.sleep(0.05)

@stint.task
def refund():
    linger("slow-refund")

@stint.task
def debit():
    with open(path_of("debits"), "a") as file:
        file.write("x")

@stint.task
def pay(how):
    run = stint.current_run()
    run.undo("card", refund)
    run.step("card", debit)
    if how == "bug":
        raise KeyError("seat")
    run.step("pack", linger, "slow-pack")
    run.sleep("delivery", 86400)

@stint.task
def shop():
    stint.current_run().call("payment", pay, "well")

@stint.task
def trip():
    run = stint.current_run()
    run.call("payment", debit)
    raise KeyError("seat")

@stint.task
def item(n):
    if n >= 3:
        stint.current_run().wait_for("go")

@stint.task
def few():
    stint.current_run().map("items", item, range(7))

@stint.task
def crowd():
    stint.current_run().map("items", "nobody_has_it", range(1200))

@stint.task
def ship():
    run = stint.current_run()
    if not os.path.exists(path_of("rolled-back")) and run.patched("carrier", before="post"):
        run.wait_for("go")
    run.step("post", remind)

carts = stint.session("cart", ttl="30d")

@stint.task
def put(what):
    cart = carts.load([])
    if what == "piano":
        stint.current_run().step("count", len, cart)
        stint.current_run().wait_for("go")
    carts.store([*cart, what])

@stint.task
def chat():
    for token in ["\U0001f469", "\u200d\U0001f4bb \u0645\u06cc\u200c\u0631\u0648\u0645\r", "\nad\u200dmin"]:
        stint.current_run().emit(token)
    return "x" * 300000
`;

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
    equal('only the hold of the key has ended', {declared: false, own_hold: false, name_held: true, session: false},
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

const head = (page) => page.locator('.head').first();
const step = (page, name) => page.locator('.steps tbody tr')
    .filter({has: page.locator('th', {hasText: new RegExp(`^${name}$`)})});
const says = (f, id, words) => until(`${id}: ${words}`, () => f.stint('why', id).includes(words));
const debits = (f) => readFileSync(join(f.dir, 'debits'), 'utf8').length;

const confirmer = (question) => question.getByRole('button', {name: 'Requeue', exact: true});

async function runningSteps(f) {
    for (const name of ['slow-pack', 'slow-refund']) writeFileSync(join(f.dir, name), '');
    queue({function: 'pay', id: 'slow', args: ['well']}, 1, ...f.at);
    const page = await open('#/tasks/main/slow', f.url);
    await step(page, 'pack').getByText('RUNNING').waitFor();
    await press(await asks(head(page), 'Stop', 'Stop this task?',
        'This workflow lets its running step end, and undoes these steps: card.'), 'Stop');
    await toast(page, 'undoes its work');
    await page.locator('.notice', {hasText: 'undoes its work when the running step has ended'}).waitFor();
    await check(page, 'page-stopping');
    rmSync(join(f.dir, 'slow-pack'));
    await step(page, 'card undo').getByText('RUNNING').waitFor();
    await check(page, 'page-undoing');
    rmSync(join(f.dir, 'slow-refund'));
    await head(page).locator('.STOPPED').waitFor();

    await press(await asks(head(page), 'Requeue', 'Requeue this task?',
        'This workflow has undone its work, so all its steps run again.'), 'Requeue');
    await toast(page, 'was requeued');
    await step(page, 'delivery sleep').getByText('WAITING').waitFor();
    equal('the card is charged again', 2, debits(f));

    await press(await asks(head(page), 'Delete', 'Stop this workflow first?', 'undoes these steps: card.'),
        'Stop it first');
    await toast(page, 'undoes its work');
    await head(page).locator('.STOPPED').waitFor();
    await step(page, 'delivery sleep').getByText('INTERRUPTED').waitFor();
    equal('a stopped wait does not count down', 0, await step(page, 'delivery sleep').locator('time').count());
    await check(page, 'page-stopped');

    expect(/status of 404.*slow/);
    f.stint('delete-task', 'slow');
    await head(page).getByText('DELETED').waitFor();
    await page.getByText('This task has been deleted').waitFor();
    equal('a deleted task has no buttons', 0, await page.locator('main').getByRole('button').count());
    await check(page, 'page-deleted');
    f.stint('group', 'main', '--archive', 'on');
    await page.reload();
    await page.getByText('stint archive FOLDER --find slow').waitFor();
    f.stint('group', 'main', '--archive', 'off');
}

async function family(f) {
    queue({function: 'shop', id: 'shop'}, 1, ...f.at);
    queue({function: 'pay', id: 'bug', args: ['bug']}, 1, ...f.at);
    await until('the child sleeps', () => count(f, '--function', 'pay', '--kind', 'paused') === 1);
    await says(f, 'bug', 'It has not run its undos');
    const page = await open('#/workflows', f.url);
    await rows(page).filter({hasText: 'bug'}).getByText('It owes undos.').waitFor();
    await check(page, 'page-owing');
    await use(page.getByRole('link', {name: 'Failed workflows that owe undos: 1'}));
    await use(page.getByLabel('Select pay bug'));
    const owing = await asks(page.locator('main'), 'Requeue', 'Requeue 1 task?', 'cannot start over');
    await use(owing.getByLabel('Start over'));
    await owing.getByText('Redis has looked').waitFor();
    equal('what Redis would refuse cannot be confirmed', true, await confirmer(owing).isDisabled());
    await press(owing, 'Cancel');
    await press(await asks(page.locator('main'), 'Delete', 'Delete 1 task?',
        '1 workflow cannot be deleted before a stop has undone these steps: card (in main/bug). Stop it first.'), 'Delete');
    await toast(page, 'it owes undos: stop it to run them.');
    await go(page, '#/tasks/main/bug', 'pay');
    const alone = await asks(head(page), 'Requeue', 'Requeue this task?', 'cannot start over');
    equal('a workflow that owes undos is not offered to start over', true, await alone.getByLabel('Start over').isDisabled());
    await press(alone, 'Cancel');

    await go(page, '#/tasks?status=QUEUED', 'Tasks');
    for (const name of [/^Select shop/, /^Select pay/]) await use(page.getByLabel(name));
    const both = await asks(page.locator('main'), 'Delete', 'Delete 2 tasks?', '1 workflow cannot be deleted',
        'Of those, 1 child is stopped with its workflow, and so undoes card');
    equal('a selected child is not counted as another task', false, (await both.innerText()).includes('1 child undoes'));
    await press(both, 'Cancel');

    await go(page, '#/tasks/main/shop', 'shop');
    const child = ['1 child undoes these steps: card (in main/', 'this task, and at 1 child or dependent task.'];
    await press(await asks(head(page), 'Delete', 'Delete this task?', ...child), 'Cancel');
    await press(await asks(head(page), 'Stop', 'Stop this task?', ...child), 'Stop');
    await head(page).locator('.STOPPED').waitFor();
    const before = debits(f);
    await go(page, '#/tasks?function=shop&status=STOPPED', 'Tasks');
    await use(page.getByLabel('Select shop shop'));
    await page.locator('select[name=scope]').selectOption('all');
    await press(await asks(page.locator('main'), 'Requeue', 'Requeue all 1 task that match?',
        '1 child has undone its work, so all its steps run again.', '1 task goes on where'), 'Requeue');
    await toast(page, '1 task requeued');
    await until('the child charges again', () => debits(f) === before + 1);
}

async function boxes(f) {
    queue({function: 'trip', id: 'trip'}, 1, ...f.at);
    queue({function: 'remind', id: 'thanks', depends_on: ['trip']}, 1, ...f.at);
    await until('both have failed', () => count(f, '--function', 'remind', '--status', 'FAILED') === 1);
    const page = await open('#/tasks/main/trip', f.url);
    const one = await asks(head(page), 'Requeue', 'Requeue this task?', 'repeats no completed step');
    const {promise: mayAnswer, resolve: answer} = Promise.withResolvers();
    await page.route('**/tasks/actions', (route) => mayAnswer.then(() => route.continue()));
    await use(one.getByLabel('Start over'));
    equal('a stale answer is gone, and cannot be confirmed', [false, true],
        [(await one.innerText()).includes('repeats no'), await confirmer(one).isDisabled()]);
    answer();
    await one.getByText('This workflow starts over, so all its steps run again').waitFor();
    await page.unroute('**/tasks/actions');
    await check(page, 'effects start over');
    await use(one.getByLabel('Also requeue'));
    await one.getByText('Redis has looked at 2 tasks').waitFor();
    await press(one, 'Cancel');

    const before = debits(f);
    await go(page, '#/tasks?function=trip', 'Tasks');
    await page.getByLabel('Select trip trip').waitFor();
    await page.locator('select[name=scope]').selectOption('all');
    const all = await asks(page.locator('main'), 'Requeue', 'Requeue all 1 task', 'repeats no completed step');
    await use(all.getByLabel('Start over'));
    await all.getByText('1 workflow starts over').waitFor();
    await press(all, 'Requeue');
    await toast(page, '1 task requeued.');
    await until('a new child charges again', () => debits(f) === before + 1);
}

async function maps(f) {
    queue({function: 'few', id: 'few'}, 1, ...f.at);
    const page = await open('#/tasks/main/few', f.url);
    await page.getByText('3 of 7 children have ended.').waitFor();
    await check(page, 'page-map');
    queue({function: 'crowd', id: 'crowd'}, 1, ...f.at);
    await go(page, '#/tasks/main/crowd', 'crowd');
    await page.getByText('At most 950 of 1,200 children have ended.').waitFor();
    await press(await asks(head(page), 'Stop', 'Stop this task?', '1,000 children are stopped.',
        'There are more of them, of which this says nothing.'), 'Cancel');
}

async function patches(f) {
    queue({function: 'ship', id: 'ship'}, 1, ...f.at);
    await says(f, 'ship', 'waits for the signal');
    writeFileSync(join(f.dir, 'rolled-back'), '');
    await stop(f.worker, 'SIGTERM');
    f.worker = f.deploy();
    f.stint('signal', 'ship', '--name', 'go');
    await says(f, 'ship', 'the patch carrier');
    const page = await open('#/workflows?function=ship', f.url);
    await rows(page).getByText('the patch carrier, and waits for code that has it').waitFor();
    await check(page, 'page-patch');
}

async function carts(f) {
    const put = (id) => queue({function: 'put', id, args: [id], limits: ['cart/7']}, 1, ...f.at);
    put('tea');
    await until('the session has a value', () => count(f, '--function', 'put', '--status', 'COMPLETED') === 1);
    put('piano');
    await says(f, 'piano', 'waits for the signal');
    const page = await open('#/tasks/main/tea', f.url);
    const card = page.locator('section', {has: page.getByRole('heading', {name: 'Session cart/7'})});
    contains('a task shows its session', '"tea"', await card.locator('pre').innerText());
    await card.getByRole('link', {name: 'piano'}).scrollIntoViewIfNeeded();
    await check(page, 'page-session');

    f.stint('stop-task', 'piano');
    put('jam');
    await until('the session has changed', () => count(f, '--function', 'put', '--status', 'COMPLETED') === 2);
    await go(page, '#/tasks/main/piano', 'put');
    const question = await asks(head(page), 'Requeue', 'Requeue this task?', 'can only start over');
    equal('it cannot be requeued as it is', true, await confirmer(question).isDisabled());
    await use(question.getByLabel('Start over'));
    await until('but it can start over', () => confirmer(question).isEnabled());
    await press(question, 'Cancel');

    f.stint('limit', 'single', '--running', '1');
    await go(page, '#/groups/main', 'main');
    const deletion = (limit) => rows(page).filter({has: page.getByText(limit, {exact: true})})
        .getByRole('button', {name: 'Delete'});
    await deletion('single').waitFor();
    equal('the limit of a session offers no Delete', 0, await deletion('cart').count());
}

async function hiddenChat(f) {
    queue({function: 'chat', id: 'chat'}, 1, ...f.at);
    const page = await open('#/tasks/main/chat', (await broker('--hide', 'password', ...f.at)).url);
    await page.getByText('This broker hides values').waitFor();
    equal('no download is offered', 0, await page.getByRole('link', {name: 'Download'}).count());
    await until('joiners and line ends show as they are meant, but not within ASCII', async () =>
        await page.getByLabel('Stream', {exact: true}).textContent()
            === '\u{1f469}\u200d\u{1f4bb} \u0645\u06cc\u200c\u0631\u0648\u0645\nad\\u200dmin');
    await check(page, 'page-hidden');
}

export const workflowTruths = incident(async (f) => {
    for (const play of [runningSteps, family, boxes, patches, carts, hiddenChat, maps]) await play(f);
}, TASKS, {needsHistory: false});
