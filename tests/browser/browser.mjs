// SPDX-License-Identifier: MIT
// What the browser tests share: one page of one Chromium that notes whatever goes
// wrong in it, a mouse or a keyboard, and a few words for what a test says.
import {createRequire} from 'node:module';
import {mkdirSync} from 'node:fs';
import {join} from 'node:path';

const require = createRequire(join(process.env.BROWSER_MODULES, 'x.js'));
const {chromium} = require('playwright-core');

export const base = process.env.BROKER_URL;
export const ids = JSON.parse(process.env.IDS);
const shots = process.env.SCREENSHOTS;
mkdirSync(shots, {recursive: true});

// A busy machine may take so long for anything.
const PATIENCE_MS = Number(process.env.PATIENCE_MS ?? 90000);
let checks = 0;
const wrong = []; // console errors, exceptions, violations, of all pages
const expected = []; // patterns of console errors that a test brings about
let browser = null;
let current = null; // the page that the tests share: a new one is dear
let loaded = null; // the broker from which it has the dashboard
export let mode = null; // {name, width, colorScheme, input}

export function ok(what) {
    checks += 1;
    console.log(`ok ${checks} - ${what}`);
}

export function fail(what) {
    throw new Error(what);
}

export function equal(what, wanted, got) {
    const [a, b] = [JSON.stringify(wanted), JSON.stringify(got)];
    if (a !== b) fail(`${what}: wanted ${a}, got ${b}`);
    ok(what);
}

export function contains(what, part, text) {
    if (!String(text).includes(part)) fail(`${what}: no '${part}' in '${text}'`);
    ok(what);
}

function launch() {
    return chromium.launch({
        executablePath: process.env.CHROMIUM,
        // Chromium's sandbox cannot be had by root, nor in many containers.
        // The browser itself is to ask nobody for anything.
        args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu',
            '--disable-software-rasterizer', '--in-process-gpu', '--disable-smooth-scrolling',
            '--no-first-run', '--disable-background-networking',
            '--disable-component-update', '--disable-sync', '--disable-quic'],
    });
}

async function newPage() {
    browser ??= await launch();
    const context = await browser.newContext({reducedMotion: 'reduce',
        timezoneId: 'Europe/Berlin', ignoreHTTPSErrors: true}); // A test signs its own certificate.
    context.setDefaultTimeout(PATIENCE_MS);
    const page = await context.newPage();
    await page.addInitScript(() => {
        window.violations = [];
        document.addEventListener('securitypolicyviolation', (e) => {
            window.violations.push(`${e.violatedDirective} ${e.blockedURI}`);
        });
        // A message goes by itself, perhaps before a test looks.
        window.messages = [];
        document.addEventListener('DOMContentLoaded', () => {
            const box = document.getElementById('toasts');
            if (!box) return;
            new MutationObserver((changes) => {
                window.messages.push(...changes.flatMap((c) => [...c.addedNodes]));
            }).observe(box, {childList: true});
        });
    });
    const note = (text) => wrong.push(`${page.url()}: ${text}`);
    page.on('console', (m) => {
        if (m.type() === 'error') note(`${m.text()} ${m.location().url}`);
    });
    page.on('pageerror', (e) => note(e.stack ?? e.message));
    page.on('dialog', (d) => {
        note(`a dialog of the page's own: ${d.message()}`);
        d.dismiss();
    });
    page.on('request', (r) => {
        if (!r.url().startsWith(loaded ?? page.url()) && !r.url().startsWith('data:'))
            note(`asked for ${r.url()}`);
    });
    return page;
}

// name: WIDTH-SCHEME-INPUT
export async function setMode(name) {
    const [, width, colorScheme, input] = /^(\d+)-(light|dark)-(mouse|keys)$/.exec(name)
        ?? fail(`${name} is no mode like 390-dark-keys or 1280-light-mouse`);
    mode = {name, width: Number(width), colorScheme, input};
    current ??= await newPage();
    await current.setViewportSize({width: mode.width, height: 800});
    await current.emulateMedia({colorScheme});
    // The charts follow the width within a frame.
    await current.evaluate(() => new Promise((done) => {
        requestAnimationFrame(() => requestAnimationFrame(done));
    }));
}

// The next open() loads the dashboard anew.
export async function unload() {
    await current.goto('about:blank');
    loaded = null;
}

// Returns the page, at this address of the dashboard.
export async function open(hash, home = base) {
    if (loaded === home) {
        await visit(current, hash);
    } else {
        await unload();
        loaded = home;
        await current.goto(`${home}/${hash}`);
        await current.locator('h1').waitFor();
    }
    return current;
}

// After a test that passed: checks the page, and clears it for the next test.
export async function leave(name) {
    await clean(current, name);
    await current.unrouteAll({behavior: 'ignoreErrors'});
    await current.mouse.move(0, 0);
    if (loaded !== base) return unload();
    await current.evaluate(() => {
        document.querySelector('dialog')?.close();
        for (const message of window.messages.splice(0)) message.remove();
    });
    return visit(current, '#/between');
}

// After a test that failed: prints what went wrong in the page, takes a picture, and discards
// the page.
export async function discard(name) {
    for (const text of wrong) console.error(`  in the page: ${text}`);
    await picture(current, `wrong-${name}`).catch(() => {});
    await current?.context().close();
    current = loaded = null;
    wrong.length = 0;
}

export const quit = () => browser?.close();

const visit = (page, hash) => page.evaluate((to) => location.hash === to
    || new Promise((done) => {
        window.addEventListener('hashchange', () => done(), {once: true});
        location.hash = to;
    }), hash);

// Waits until fn(arg) is true in the page.
export const inPage = (page, fn, arg) => poll(String(fn), () => page.evaluate(fn, arg));

// Goes to another page of the dashboard, as a link would.
export async function go(page, hash, heading) {
    await visit(page, hash);
    await inPage(page, (h) => document.querySelector('h1')?.textContent === h
        && document.querySelectorAll('h1').length === 1, heading);
}

// A console error like this is what the test is about.
export function expect(pattern) {
    expected.push(pattern);
}

// Fails if anything went wrong that no test brought about.
export async function clean(page, what) {
    const found = await page.evaluate(() => [...window.violations,
        ...(window.pwned ? ['a script of a payload ran'] : []),
        ...(document.querySelector('main script, main img, main iframe')
            ? ['an element of a payload is there'] : [])]);
    const left = [...wrong.filter((w) => !expected.some((p) => p.test(w))), ...found];
    if (left.length) fail(`${what}: ${left.join('\n')}`);
    ok(`${what}: nothing is wrong in the console, no violation`);
}

// Waits until the control is a stop of the tab key, has the focus, and is not covered.
const reach = (control) => poll(`the keyboard reaches ${control}`, () => control.evaluate((n) => {
    if (n.tabIndex < 0) return false;
    n.focus();
    return document.activeElement === n && [...n.getClientRects()].some((box) => {
        const top = document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2);
        if (!top) n.scrollIntoView({block: 'nearest'});
        return n.contains(top);
    });
}));

// Works a button, link, summary or checkbox with the input of the mode.
export async function use(control) {
    if (mode.input === 'mouse') return control.click();
    await reach(control);
    const page = control.page();
    const isBox = await page.evaluate(() => document.activeElement.type === 'checkbox');
    return page.keyboard.press(isBox ? 'Space' : 'Enter');
}

export const press = (within, name) => use(within.getByRole('button', {name, exact: true}));

export async function choose(select, value) {
    if (mode.input === 'mouse') {
        await select.selectOption(value);
        return;
    }
    await reach(select);
    const steps = await select.evaluate((n, v) =>
        [...n.options].findIndex((o) => o.value === v) - n.selectedIndex, value);
    for (let i = 0; i < Math.abs(steps); i++)
        await select.page().keyboard.press(steps > 0 ? 'ArrowDown' : 'ArrowUp');
}

export const rows = (page) => page.locator('main tbody tr');

// A picture, if SHOTS asks for it.
export async function shot(page, name) {
    if (process.env.SHOTS && new RegExp(process.env.SHOTS).test(name)) await picture(page, name);
}

async function picture(page, name) {
    await page.screenshot({path: join(shots, `${name}.png`), animations: 'disabled'});
}

// A call of the API, beside the page.
export async function api(method, path, body) {
    const head = {'Content-Type': 'application/json'};
    if (method !== 'GET') {
        const who = await (await fetch(`${base}/api/v1`)).json();
        head['Stint-CSRF'] = who.csrf;
    }
    const answer = await fetch(`${base}/api/v1${path}`, {method, headers: head,
        body: body === undefined ? undefined : JSON.stringify(body)});
    const text = await answer.text();
    if (!answer.ok) fail(`${method} ${path}: ${answer.status} ${text}`);
    return text ? JSON.parse(text) : {};
}

async function poll(what, fn) {
    const end = Date.now() + PATIENCE_MS;
    for (let ms = 20; !await fn(); ms = Math.min(ms * 2, 300)) {
        if (Date.now() > end) fail(`${what}: took too long`);
        await new Promise((done) => setTimeout(done, ms));
    }
}

// Waits until fn() is true.
export async function until(what, fn) {
    await poll(what, fn);
    ok(what);
}

export const reaches = (id, status) => poll(`${id} is ${status}`, async () =>
    (await api('GET', `/tasks/${id}`)).status === status);

// Waits for a message with the text. Closes all messages, which may cover a button.
export const toast = (page, text) => poll(`the message '${text}'`, () => page.evaluate((t) => {
    if (!window.messages.some((m) => m.textContent.includes(t))) return false;
    for (const message of window.messages.splice(0)) message.querySelector('button').click();
    return true;
}, text));

export function summary() {
    console.log(`passed: ${checks} checks`);
}
