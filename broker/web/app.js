/* SPDX-License-Identifier: MIT */
/* The frame: who is there, which page is shown, keys, theme. An address is
 * #/page/part?filter, so that every view can be sent to somebody. */
import {fill, h, icon, say, toast} from './base/dom.js';
import {call, forget, overview as fleet, session, whoAmI} from './base/api.js';
import {dueTotal, missedWorkers} from './widgets/counts.js';
import {brief, short} from './base/format.js';
import {updateAges} from './widgets/parts.js';
import {arrive, scrollBack} from './base/visit.js';
import {refresh} from './base/stale.js';
import {BROWSER_ZONE, switchZone, zone} from './base/zone.js';
import {open} from './widgets/dialog.js';
import {page as overview} from './fleet/overview.js';
import {page as groups} from './groups/groups.js';
import {page as group} from './groups/group.js';
import {page as tasks} from './tasks/tasks.js';
import {page as task} from './tasks/task.js';
import {page as workflows} from './tasks/workflows.js';
import {page as functions} from './groups/functions.js';
import {page as errors} from './tasks/errors.js';
import {page as backlog} from './groups/backlog.js';
import {page as workers} from './fleet/workers.js';
import {page as batches} from './tasks/batches.js';
import {page as agenda} from './schedules/agenda.js';
import {page as schedules} from './schedules/schedules.js';
import {page as events} from './tasks/events.js';
import {page as queue} from './tasks/queue.js';
import {page as audit} from './fleet/audit.js';
import {logInAgain, page as login} from './login.js';

/* One row for each page in the navigation: the key comes after g. */
const PAGES = [
    {path: '', label: 'Overview', key: 'o', icon: 'M4 19V10M10 19V5M16 19v-7M21 19H3'},
    {path: 'groups', label: 'Groups', key: 'g', icon: 'M4 7h16M4 12h16M4 17h16'},
    {path: 'tasks', label: 'Tasks', key: 't',
        icon: 'M4 6h2M4 12h2M4 18h2M10 6h10M10 12h10M10 18h10'},
    {path: 'workflows', label: 'Workflows', key: 'k', icon: 'M4 6h7M8 12h8M13 18h7'},
    {path: 'functions', label: 'Functions', key: 'u', icon: 'M4 17l5-6 4 3 7-8'},
    {path: 'errors', label: 'Errors', key: 'f', icon: 'M12 4l9 16H3zM12 10v4M12 17h.01'},
    {path: 'backlog', label: 'Backlog', key: 'l',
        icon: 'M7 4h10M7 20h10M8 4v3l8 10v3M16 4v3L8 17v3'},
    {path: 'batches', label: 'Batches', key: 'b',
        icon: 'M12 4l8 4-8 4-8-4zM4 12l8 4 8-4M4 16l8 4 8-4'},
    {path: 'workers', label: 'Workers', key: 'w',
        icon: 'M5 5h14v6H5zM5 13h14v6H5zM8 8h.01M8 16h.01'},
    {path: 'agenda', label: 'Now and next', key: 'n', icon: 'M5 6h14v13H5zM5 10h14M9 4v4M15 4v4'},
    {path: 'schedules', label: 'Schedules', key: 's',
        icon: 'M12 4a8 8 0 1 0 0 16 8 8 0 0 0 0-16zM12 8v4l3 2'},
    {path: 'events', label: 'Events', key: 'e', icon: 'M3 12h4l3-7 4 14 3-7h4'},
    {path: 'audit', label: 'Audit log', key: 'a', icon: 'M6 3h12v18H6zM9 8h6M9 12h6M9 16h3'},
    {path: 'queue', label: 'Queue a task', key: 'q', icon: 'M12 5v14M5 12h14'},
];

/* How many parts follow the page's name, and what shows them. */
const ROUTES = {
    'agenda/0': agenda,
    '/0': overview, 'groups/0': groups, 'groups/1': group, 'tasks/0': tasks,
    'tasks/1': task, 'tasks/2': task, 'workers/0': workers, 'schedules/0': schedules,
    'workflows/0': workflows, 'functions/0': functions,
    'batches/0': batches, 'errors/0': errors, 'backlog/0': backlog,
    'events/0': events, 'queue/0': queue, 'login/0': login, 'audit/0': audit,
};

const main = document.getElementById('main');
const lacks = h('p', {class: 'notice warn lacks', role: 'status', hidden: true});
let shown = null;    /* {key, update, leave: AbortController} */
let wanted = '#/';   /* where to go after the login */
let isAsking = false; /* for a new login, above the page */
let shift = '';      /* the g that was typed before */
let shiftEnd = null; /* the timer that forgets it */

function parse(hash) {
    const [path, fields] = hash.replace(/^#\/?/, '').split(/\?(.*)/s);
    const parts = path.split('/').filter((part) => part !== '').map((part) => {
        try {
            return decodeURIComponent(part);
        } catch {
            return part;
        }
    });
    return {name: parts[0] ?? '', params: parts.slice(1),
        query: new URLSearchParams(fields ?? '')};
}

function missing(ctx) {
    ctx.head('There is no such page');
    ctx.root.append(h('p', null, h('a', {href: '#/'}, 'To the overview')));
}

function markCurrent(name) {
    for (const a of document.querySelectorAll('#nav a')) {
        if (a.dataset.page !== name) {
            a.removeAttribute('aria-current');
            continue;
        }
        a.setAttribute('aria-current', 'page');
    }
}

/* What a page is given: where it draws, and what ends with it. */
function context(route, leave, first) {
    const notice = h('p', {class: 'notice bad', role: 'alert', hidden: true});
    const root = h('div');
    let failed = null; /* the fn of every() whose error the notice shows */
    return {
        ...route, root, signal: leave.signal,
        /* The page's heading, and what stands beside it. */
        head(title, ...beside) {
            document.title = `${title} · Stint`;
            const heading = h('h1', {tabindex: -1}, title);
            root.prepend(h('div', {class: 'head'}, heading, h('span', {class: 'grow'}),
                beside), notice);
            if (!first) {
                heading.focus();
                say(`${title}, page`);
            }
            return heading;
        },
        fail(e, fn = null) {
            failed = fn;
            notice.hidden = false;
            notice.textContent = e.message;
        },
        /* Does it now and every ms. */
        every(ms, fn) {
            return refresh(ms, leave.signal, async () => {
                const told = await fn();
                if (!failed || failed === fn) notice.hidden = true;
                return told;
            }, (e) => this.fail(e, fn));
        },
    };
}

function show(first = false) {
    /* The login stands at the wanted address, so that a reload keeps it. */
    const isDiverted = !session && !location.hash.startsWith('#/login');
    if (isDiverted) wanted = location.hash || '#/';
    const route = parse(isDiverted ? '#/login' : location.hash);
    const key = [route.name, ...route.params].join('/');
    arrive();
    if (!lacks.hidden || route.query.has('group_name')) lookAround().catch(() => {});
    if (shown?.key === key && shown.update) {
        shown.update(route.query);
        scrollBack();
        return;
    }
    shown?.leave.abort();
    const leave = new AbortController();
    shown = {key, leave, update: null};
    const ctx = context(route, leave, first);
    fill(main, lacks, ctx.root);
    markCurrent(route.name);
    const page = ROUTES[`${route.name}/${route.params.length}`] ?? missing;
    shown.update = page(ctx) ?? null;
    scrollBack();
}

/* ---- Frame ------------------------------------------------------------------ */

function drawNav() {
    fill(document.getElementById('nav'), h('ul', null, PAGES.map((p) =>
        h('li', null, h('a', {href: `#/${p.path}`, 'data-page': p.path},
            icon(p.icon), p.label, h('span', {class: 'number'}))))));
}

function number(page, text, words, bad) {
    const a = document.querySelector(`#nav a[data-page="${page}"] .number`);
    a.className = bad ? 'number bad' : 'number';
    fill(a, h('span', {'aria-hidden': 'true'}, text),
        text && h('span', {class: 'unseen'}, `, ${words}`));
}

/* Says why the page may be emptier than expected: a shard is away, or its group does not exist. */
function drawLacks({groups: known, missing: away}) {
    const {name, query} = parse(location.hash);
    const asked = name !== 'queue' && query.get('group_name');
    const isUnknown = asked && !known.some((g) => g.group_name === asked);
    const words = away ? `Counts and lists are not complete: ${away}`
        : isUnknown ? `There is no group ${short(asked, 100)}.` : '';
    lacks.hidden = !words;
    if (lacks.textContent !== words) lacks.textContent = words;
}

/* Brings the frame up to date, with the numbers beside the pages' names. */
async function lookAround() {
    if (!session) {
        lacks.hidden = true;
        return;
    }
    const told = await fleet(4000);
    drawLacks(told);
    const due = dueTotal(told.totals);
    number('tasks', due ? brief(due) : '', `${due} due`, false);
    const [{live}, dead] = [told.workers, await missedWorkers(told)];
    number('workers', dead ? `${dead} dead` : String(live),
        `${live} live, ${dead} dead`, dead > 0);
}

function drawWho() {
    document.getElementById('namespace').textContent =
        session && session.namespace !== 'stint' ? session.namespace : '';
    const who = document.getElementById('who');
    fill(who);
    if (!session) return;
    who.append(h('span', {class: 'name'}, session.user || 'this host'),
        h('span', {class: 'chip', title: `What you may do here: ${session.role}`},
            h('span', {class: 'unseen'}, 'role '), session.role));
    if (session.csrf) { /* users of a proxy log out there */
        who.append(h('button', {type: 'button', class: 'quiet', on: {click: async () => {
            try {
                await call('POST', '/logout', {body: {}});
            } catch (e) {
                toast(e.message, true);
                return;
            }
            forget();
            location.hash = '#/login';
            drawWho();
        }}}, 'Log out'));
    }
}

function drawTheme() {
    const button = document.getElementById('theme');
    const order = {auto: 'light', light: 'dark', dark: 'auto'};
    const now = () => document.documentElement.dataset.theme ?? 'auto';
    const label = () => {
        button.textContent = {auto: '◐', light: '☀', dark: '☾'}[now()];
        button.setAttribute('aria-label', `Theme: ${now()}`);
        button.title = `Theme: ${now()}. Press for ${order[now()]}.`;
    };
    button.addEventListener('click', () => {
        const next = order[now()];
        if (next === 'auto') delete document.documentElement.dataset.theme;
        else document.documentElement.dataset.theme = next;
        keep('stint.theme', next);
        label();
    });
    label();
}

function drawZone() {
    const button = document.getElementById('zone');
    const label = () => {
        button.textContent = zone().split('/').at(-1).replaceAll('_', ' ');
        button.setAttribute('aria-label', `Times are in ${zone()}`);
        button.title = `Times are in ${zone()}. Press for ${
            zone() === 'UTC' ? `the browser’s zone, ${BROWSER_ZONE}` : 'UTC'}.`;
    };
    button.addEventListener('click', () => {
        keep('stint.zone', switchZone());
        label();
        /* These forms show no time, and would lose what was typed. */
        if (!shown || ['queue', 'login'].includes(shown.key)) return;
        shown.update = null;
        show(true);
    });
    label();
}

/* Storage may be forbidden; then a choice lasts as long as the page. */
function keep(name, value) {
    try {
        localStorage.setItem(name, value);
    } catch {
        /* as said */
    }
}

/* ---- Keys ------------------------------------------------------------------- */

let keysOn = (() => {
    try {
        return localStorage.getItem('stint.keys') !== 'off';
    } catch {
        return true;
    }
})();

function help() {
    const rows = [[['/'], 'search for tasks'], [['?'], 'this help'],
        [['n'], 'next page of a list'], [['p'], 'previous page of a list'],
        ...PAGES.map((p) => [['g', p.key], p.label])];
    return open('Keyboard shortcuts', (close) => [
        h('table', null, h('caption', {class: 'unseen'}, 'Keys'),
            h('thead', {class: 'unseen'}, h('tr', null, h('th', {scope: 'col'}, 'Key'),
                h('th', {scope: 'col'}, 'Does'))),
            h('tbody', null, rows.map(([keys, does]) => h('tr', null,
                h('th', {scope: 'row'}, keys.map((k, i) =>
                    [i > 0 && ' then ', h('kbd', null, k)])),
                h('td', null, does))))),
        h('div', {class: 'row end'},
            h('label', {class: 'check'}, h('input', {type: 'checkbox', checked: keysOn,
                on: {change: (e) => {
                    keysOn = e.target.checked;
                    keep('stint.keys', keysOn ? 'on' : 'off');
                }}}), 'Use these keys'),
            h('span', {class: 'grow'}),
            h('button', {type: 'button', class: 'main', on: {click: () => close(null)}},
                'Close'))]);
}

function search() {
    const there = document.querySelector('#main input[type="search"]');
    if (there) {
        there.focus();
        there.select();
    } else {
        location.hash = '#/tasks?find=1';
    }
}

function key(e) {
    if (!keysOn || e.ctrlKey || e.metaKey || e.altKey || e.defaultPrevented
        || document.querySelector('dialog[open]')
        || e.target.closest('input:not([type="checkbox"]),textarea,select')) return;
    const page = shift === 'g' && PAGES.find((p) => p.key === e.key);
    shift = shift === '' && e.key === 'g' ? 'g' : '';
    if (shift) {
        clearTimeout(shiftEnd);
        shiftEnd = setTimeout(() => {
            shift = '';
        }, 1500);
        return;
    }
    if (page) location.hash = `#/${page.path}`;
    else if (e.key === '/') search();
    else if (e.key === '?') help();
    else if (e.key === 'n') document.querySelector('[data-key="n"]:enabled')?.click();
    else if (e.key === 'p') document.querySelector('[data-key="p"]:enabled')?.click();
    else return;
    e.preventDefault();
}

/* ---- Start ------------------------------------------------------------------ */

/* The page stays if the same user logs in again. */
async function sessionLost() {
    if (!session || isAsking || location.hash.startsWith('#/login')) return;
    const {user, role} = session;
    isAsking = true;
    const isBack = await logInAgain();
    isAsking = false;
    if (isBack && session.user === user && session.role === role) return;
    if (!isBack) forget();
    drawWho();
    shown.update = null;
    show();
}

function listen() {
    window.addEventListener('hashchange', () => {
        /* They ask about the page before. */
        for (const dialog of document.querySelectorAll('dialog[open]')) dialog.close();
        show();
    });
    document.addEventListener('keydown', key);
    document.getElementById('help').addEventListener('click', help);
    document.querySelector('.skip').addEventListener('click', (e) => {
        e.preventDefault();
        main.focus();
    });
    document.addEventListener('stint:unauthorized', sessionLost);
    document.addEventListener('stint:login', () => {
        drawWho();
        if (location.hash === wanted) show();
        else location.replace(wanted);
    });
}

async function start() {
    drawNav();
    drawTheme();
    drawZone();
    listen();
    const forever = new AbortController().signal;
    await refresh(2000, forever, async () => {
        await whoAmI().catch((e) => {
            if (e.status !== 401) throw e; /* The login asks again. */
        });
        return false;
    }, () => {});
    drawWho();
    show(true);
    setInterval(updateAges, 5000);
    refresh(5000, forever, lookAround, () => {});
}

start();
