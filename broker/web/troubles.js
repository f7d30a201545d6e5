/* SPDX-License-Identifier: MIT */
/* What needs a hand, for the top of the overview. Each notice links to the page
 * that says more. */
import {h} from './dom.js';
import {ages, get, seg} from './api.js';
import {WAITS_FOR, isKey} from './backlog.js';
import {address} from './filter.js';
import {failedTotal} from './counts.js';
import {count, duration, tasks} from './format.js';
import {text} from './parts.js';
import {troubleText} from './schedules.js';

const LATE_S = 60;  /* a shorter wait gets no notice */
const NAMED = 3;    /* of one kind of trouble; one more notice counts the rest */

function notice(bad, name, href, sentence) {
    return h('li', {class: bad ? 'notice bad' : 'notice warn'},
        h('b', null, bad ? 'Needs a hand' : 'Note'),
        h('a', {href}, text(name, 60)), h('span', null, sentence));
}

/* The notices of the first few things, and one that counts the others. */
function few(things, noticeOf, href, kind) {
    const more = things.length - NAMED;
    return [...things.slice(0, NAMED).map(noticeOf),
        ...more > 0 ? [notice(true, `${count(more)} more`, href, kind)] : []];
}

function ofGroup(g) {
    const href = `#/groups/${seg(g.group_name)}`;
    const say = (bad, sentence) => notice(bad, g.group_name, href, sentence);
    const breakers = g.breakers_open === 1 ? 'a breaker is' : `${g.breakers_open} breakers are`;
    return [
        g.due > 0 && g.workers === 0 && !g.paused
            && say(true, `${tasks(g.due)} due and no worker takes them.`),
        g.unknown > 0 && say(true, `${tasks(g.unknown)} of a function that no live worker knows.`),
        g.breakers_open > 0 && say(true, `${breakers} open, and tasks are held back.`),
        g.paused && say(false, `paused, ${tasks(g.due)} due.`),
    ];
}

/* Long waits that the notices of groups do not cover. */
function ofBacklog(rows, groups) {
    const isServed = (l) => groups.some((g) =>
        g.group_name === l.group_name && g.workers > 0 && !g.paused
        && !(l.reason === 'function' && g.unknown > 0));
    const late = rows.filter((l) => !l.name && l.wait_s >= LATE_S
        && ['limit', 'worker', 'function'].includes(l.reason) && isServed(l));
    return few(late.sort((a, b) => b.wait_s - a.wait_s), (l) => {
        const named = rows.filter((one) =>
            one.name && one.group_name === l.group_name && one.reason === l.reason);
        const most = named.find((one) => isKey(one) && one.name.startsWith(`${named[0].name}/`))
            ?? named[0];
        return notice(true, most?.name ?? l.group_name, '#/backlog',
            `${most ? `has ${count(most.tasks)} of the ` : ''}${tasks(l.tasks)} in ${l.group_name} `
            + `waiting for ${WAITS_FOR[l.reason]}, for up to ${duration(l.wait_s)}.`);
    }, '#/backlog', 'long waits.');
}

const ofSchedules = (schedules) => few(schedules, (one) =>
    notice(true, `schedule ${one.id}`, '#/schedules', text(troubleText(one), 200)),
'#/schedules', 'schedules are in trouble.');

function ofRelease(release, errors) {
    const own = errors.filter((e) => e.first_release === release?.release);
    return own.length > 0 && notice(true, `release ${release.release}`,
        address({release: release.release}, null, 'errors'),
        `has brought ${own.length === 1 ? 'a new error' : `${count(own.length)} new errors`}, `
        + `most often in ${own[0].function}.`);
}

/* Keeps what the notices need beside the overview. look() asks for it again, and
 * notices() returns them, the worst first. */
export function troubles() {
    let backlog = [];
    let schedules = [];
    let more = false; /* there may be more schedules in trouble */
    let release = null;
    let errors = [];
    let counted = ''; /* the release and the failures when `errors` was asked for */
    return {
        async look(told, signal) {
            ({schedules, more} = await get('/schedules', {trouble: true}, signal));
            backlog = told.groups.some((g) => g.oldest_due_s >= LATE_S)
                ? (await get('/backlog', null, signal)).backlog : [];
            [release] = (await get('/releases', null, signal)).releases;
            const mark = `${release?.release} ${told.totals.failed_now?.count} ${
                failedTotal(told.totals)} ${schedules.map((one) => one.last_run_time)}`;
            if (release && mark !== counted) {
                const answer = await get('/errors', null, signal);
                errors = answer.errors;
                counted = ages.has(answer) ? '' : mark;
            }
        },
        notices(told) {
            return [
                ...ofSchedules(schedules),
                more && notice(false, 'schedules', '#/schedules',
                    'are not all checked here, so more of them may be in trouble.'),
                ...told.groups.flatMap(ofGroup),
                ...ofBacklog(backlog, told.groups),
                ofRelease(release, errors),
                told.workers.dead > 0 && notice(true, 'workers', '#/workers',
                    `${count(told.workers.dead)} dead: no sign of life; other workers get their tasks.`),
            ].filter(Boolean)
                .sort((a, b) => b.classList.contains('bad') - a.classList.contains('bad'));
        },
    };
}
