// SPDX-License-Identifier: MIT
// Brokers behind a proxy, below /stint: sessions, wrong passwords, users whom the
// proxy signs in, and the audit log. Also a broker that serves TLS itself.
import {execFileSync} from 'node:child_process';
import {tmpdir} from 'node:os';

import {check} from './a11y.mjs';
import {choose, contains, equal, expect, go, ok, open, press, rows, toast, until, use}
    from './browser.mjs';
import {broker, proxy, queue} from './servers.mjs';

const BEHIND = ['--base-path', '/stint', '--trusted-proxy', '127.0.0.1'];
const CLIENT = {'x-forwarded-for': '192.0.2.7'};

/* Returns the status of the answer. */
async function logIn(within, name, password) {
    await within.getByLabel('Name').fill(name);
    await within.getByLabel('Password').fill(password);
    const [answer] = await Promise.all([within.page().waitForResponse(/\/login$/), press(within, 'Log in')]);
    if (!answer.ok()) await within.locator('[aria-invalid="true"]').waitFor();
    return answer.status();
}

export async function sessions() {
    const another = () => broker(...BEHIND, '--users-file', process.env.USERS_FILE);
    const first = await another();
    let serving = first;
    const home = `${await proxy(() => serving.url, CLIENT)}/stint`;
    expect(/status of (401|429)/);
    const page = await open('#/groups', home);
    await until('wrong passwords lock a user out', async () =>
        await logIn(page.locator('main'), 'reader', 'mistyped') === 429);
    await check(page, 'locked out');
    equal('but no other user', true, await logIn(page.locator('main'), 'boss', 'secret-of-boss') < 300);
    await rows(page).first().waitFor();
    const drawn = await page.locator('h1').elementHandle();
    await page.locator('#nav [data-page="workers"] .number', {hasText: 'live'}).waitFor({state: 'attached'});
    equal('the page stays after the login, with its focus', true,
        await drawn.evaluate((n) => n === document.activeElement));

    serving = await another();
    await press(page, 'Pause side');
    await toast(page, 'until it is resumed');
    ok('a broker that started after the login accepts the session');
    serving = first;
    await press(page, 'Resume side');
    await toast(page, 'handed out again');
    ok('and the first one still does');

    await go(page, '#/queue', 'Queue a task');
    await page.getByLabel('Function').fill('half done');
    await page.context().clearCookies();
    await page.locator('main form').evaluate((form) => form.requestSubmit());
    await page.locator('dialog').getByText('Your session has ended').waitFor();
    await check(page, 'login again');
    await logIn(page.locator('dialog'), 'boss', 'secret-of-boss');
    await page.locator('dialog').waitFor({state: 'detached'});
    equal('a form outlasts its session', 'half done', await page.getByLabel('Function').inputValue());

    await go(page, '#/', 'Overview');
    await press(page, 'Log out');
    const heading = page.locator('h1', {hasText: 'Log in'});
    await heading.waitFor();
    await page.goBack();
    await logIn(page.locator('main'), 'boss', 'secret-of-boss');
    await page.locator('h1', {hasText: 'Overview'}).waitFor();
    ok('a login after Log out and Back leads on');
    await press(page, 'Log out');
    await heading.waitFor();
    await page.reload();
    await heading.waitFor();
    ok('the login can be reloaded');
}

export async function overTls() {
    const [key, certificate] = ['key', 'certificate'].map((name) => `${tmpdir()}/${name}.pem`);
    execFileSync('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1',
        '-nodes', '-keyout', key, '-out', certificate, '-subj', '/CN=localhost'], {stdio: 'ignore'});
    const {url} = await broker('--tls-certificate', certificate, '--tls-key', key,
        '--users-file', process.env.USERS_FILE);
    contains('the broker serves TLS', 'https://', url);
    expect(/status of 401/);
    const page = await open('#/groups', url);
    await logIn(page.locator('main'), 'boss', 'secret-of-boss');
    await press(page, 'Pause side');
    await toast(page, 'until it is resumed');
    await press(page, 'Resume side');
    await toast(page, 'handed out again');
    equal('its session is sent only over TLS', [true], (await page.context().cookies(url)).map((c) => c.secure));
    await go(page, '#/events?group_name=main', 'Events');
    await page.locator('.head .live').waitFor();
    await page.mouse.move(0, 0); // A table stands still under the mouse.
    queue({function: 'echo', id: 'over-tls'}, 1);
    await rows(page).filter({hasText: 'over-tls'}).filter({hasText: 'COMPLETED'}).waitFor();
    await press(page, 'Log out');
    await page.locator('h1', {hasText: 'Log in'}).waitFor();
}

export async function audit() {
    queue({function: 'f', tags: ['audited'], start_time: '+2d'}, 1200);
    const {url} = await broker(...BEHIND, '--proxy-user-header', 'X-User',
        '--proxy-role', 'oncall=admin');
    const home = `${await proxy(() => url, {...CLIENT, 'x-user': 'oncall'})}/stint`;
    const page = await open('#/nowhere', home);
    /* A second load takes the files from the cache, and then they have no sizes. */
    equal('the dashboard comes compressed', true, await page.evaluate(() =>
        performance.getEntriesByType('resource').some((r) => r.name.endsWith('/app.js') &&
            r.encodedBodySize > 0 && r.encodedBodySize < r.decodedBodySize)));
    await page.goto(`${home}#/tasks?group_name=main&tag=audited`); /* without the slash */
    await choose(page.locator('select[name="scope"]'), 'all');
    await press(page, 'Delete');
    await page.getByLabel('To confirm').fill('1200');
    await press(page.locator('dialog'), 'Delete');
    await toast(page, '1,200 tasks deleted.');
    await use(page.locator('#nav').getByText('Audit log'));
    const row = await rows(page).filter({hasText: 'tag=audited'}).textContent();
    for (const part of ['oncall', '192.0.2.7', 'delete', '1,200'])
        contains(`one row for all steps of the change says ${part}`, part, row);
    await check(page, 'audit of a user');
    await go(page, '#/events?group_name=side', 'Events');
    await page.locator('.head .live').waitFor();
}
