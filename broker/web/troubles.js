/* SPDX-License-Identifier: MIT */
/* Shows the broker's list of troubles at the top of the overview. Each one links
 * to the page that says more. */
import {h} from './dom.js';
import {seg} from './api.js';
import {address} from './filter.js';
import {count} from './format.js';
import {text} from './parts.js';

const NAMED = 3; /* of one code; one more notice counts the rest */

/* Returns the words and the address of a trouble's link. Redis has no page. */
function linkOf({code, group_name: group, subject, name}) {
    if (code.startsWith('schedule_')) return [`schedule ${subject}`, '#/schedules'];
    if (/^(worker_|no_workers|results_|runs_lost)/.test(code)) return ['workers', '#/workers'];
    return {
        release_failing: [`release ${subject}`, address({release: subject}, null, 'errors')],
        runs_failing: [name ?? group, address({group_name: group}, null, 'errors')],
        tasks_retrying: [name, address({group_name: group}, null, 'errors')],
        workers_behind: [name ?? group, '#/backlog'],
        limit_clogged: [name ?? group, '#/backlog'],
        workflow_stranded: [name, `#/tasks/${seg(group)}/${seg(name)}`],
    }[code] ?? (group && [group, `#/groups/${seg(group)}`]);
}

/* Commands stand between backticks. */
const withCommands = (words) => words.split('`')
    .map((part, i) => (i % 2 ? h('code', null, part) : part));

function notice(t, what, ...more) {
    const link = linkOf(t);
    return h('li', {class: `notice ${t.severity === 'fault' ? 'bad' : 'warn'}`, 'data-code': t.code},
        h('b', null, t.severity === 'fault' ? 'Fault' : 'Warning'), what,
        link && h('a', {href: link[1]}, text(link[0], 60)), more);
}

const whole = (t) => notice(t,
    h('span', {class: 'what'}, text(t.text, 1000)), h('span', {class: 'muted mono'}, t.code),
    t.error && h('span', {class: 'line mono'}, text(t.error, 300)),
    h('span', {class: 'line remedy'}, 'What to do: ', withCommands(t.remedy)));

/* Returns the notices for a list of troubles, the faults first. */
export function notices(troubles) {
    const byCode = new Map();
    for (const t of troubles) byCode.set(t.code, [...byCode.get(t.code) ?? [], t]);
    return [...byCode.values()]
        .sort(([a], [b]) => (b.severity === 'fault') - (a.severity === 'fault'))
        .flatMap((same) => [...same.slice(0, NAMED).map(whole),
            same.length > NAMED && notice(same[NAMED], h('span', null, withCommands(
                `${count(same.length - NAMED)} more of ${same[0].code}; \`stint doctor\` lists them`)))])
        .filter(Boolean);
}
