// SPDX-License-Identifier: MIT
// Says why a task does not run, in the sentences of client/lib/diagnose/why.c.
import {breakersRead} from './breaker.js';
import {replyMs} from './caller.js';
import {StintError} from './errors.js';
import {groupOfPart} from './parts.js';
import {AWAITS_SIGNAL, hasEnded, isThere, stateRead} from './status.js';
import {span, timeWrite} from './time.js';

const PARENTS_NAMED = 5;
const NO_DEADLINE_MS = 315576000000;
const LACKS = {running: 'as many run as may', rate: 'as many have started as may',
               order: 'an earlier task comes first'};
const DOINGS = {running: 'is running', ready: 'waits for a worker',
                doomed: 'is about to be stopped, deleted or disabled',
                parked: 'waits for a worker that can run it',
                breaker: 'is held by its breaker', limit: 'waits for a limit',
                step: 'waits for its next step', retry: 'waits for its retry'};

const count = (n, noun) => `${n} ${noun}${n === 1 ? '' : 's'}`;
const aheadText = (n) => `${count(n, 'task')} ${n === 1 ? 'is' : 'are'} ahead of it`;

// Returns '' if a worker could run the task.
function workersMissing({live, resting, group, fn}, knowing, active) {
    if (live === 0)
        return `No live worker serves group ${group}.`;
    if (resting >= live)
        return live === 1 ? `The only worker of group ${group} is disabled.`
                          : `All ${live} workers of group ${group} are disabled.`;
    if (knowing.length === 0)
        return `No live worker of group ${group} knows function ${fn}.`;
    return active.length > 0 ? '' : `Every worker of group ${group} that knows ` +
        `function ${fn} is disabled or about to leave.`;
}

// ref: PART/ID of a task, or PART/@NAME of a batch.
async function parentText({caller, client}, ref) {
    const [part, id] = ref.split('/');
    if (id.startsWith('@'))
        return `batch ${id.slice(1)} (${await client.batch(id.slice(1)).then((b) =>
            `${b.status === 'open' ? 'open until somebody closes it' : b.status}; ${
                b.total - b.pending} of ${b.total} tasks have ended`, () => '?')})`;
    const status = await caller.call('task_status', part, ['there', id]).then(
        (reply) => reply[2] === '' ? 'GONE' : stateRead(reply[1]).status, () => '?');
    return `${groupOfPart(part)}/${id} (${status})`;
}

async function parentsText(e) {
    const named = await Promise.all(
        e.parents.slice(0, PARENTS_NAMED).map((ref) => parentText(e, ref)));
    const more = e.st.rules.wait - named.length;
    return named.length === 0 ? `It waits for ${count(more, 'task')}.`
        : `It waits for ${named.join(', ')}${more > 0 ? ` … and ${more} more` : ''}.`;
}

function* notDue({st, due, now}) {
    const {awaits, failed = 0, past = 0, retry, run, late, expire} = st.rules;
    const soon = `in ${span(due - now)}.`;
    if (awaits === AWAITS_SIGNAL)
        yield due - st.stop >= NO_DEADLINE_MS ? 'It waits for a signal.'
            : `It waits for a signal; without one it continues ${soon}`;
    else if (awaits)
        yield `Its next step is due ${soon}`;
    else if (failed > past)
        yield `Retry ${failed - past}${retry > 0 ? ` of ${retry}` : ''} is due ${soon}`;
    else if (failed > 0)
        yield `Its last run failed; the next one is due ${soon}`;
    else
        yield `${run > 0 ? 'Its next run' : 'It'} is due ${soon}`;
    if (late)
        yield 'Its stop_time has passed: it runs once.';
    else if (expire && expire < due)
        yield `Its stop_time comes first: it will expire in ${span(expire - now)}.`;
}

function* turn({st, ahead, ended, answer}, active) {
    if (st.rules.cast) {
        yield 'It is due: it is about to be given to every worker.';
        return;
    }
    if (ended > 0)
        answer.about_s = Math.round(ahead * 600 / ended) / 10;
    yield ahead === 0 ? 'It is due and the next in line.'
        : `It is due; ${aheadText(ahead)}, ${ended > 0
            ? `about ${span(ahead * 60000 / ended)} at the present rate.`
            : 'and nothing of its group ended in the last minute.'}`;
    const sum = (key) => active.reduce((n, worker) => n + worker[key], 0);
    const slots = sum('concurrency');
    if (slots > 0 && sum('running') >= slots)
        yield slots === 1 ? 'The only slot of its worker is taken.'
                          : `All ${slots} slots of the workers are taken.`;
}

function* troubles(group, troubled) {
    if (troubled.length === 0)
        return;
    const first = troubled.reduce((a, b) => a.name < b.name ? a : b);
    yield `Worker ${first.name} has trouble: ${first.troubles.join('; ')}.`;
    if (troubled.length > 1)
        yield `In all, ${troubled.length} workers of group ${group} have trouble.`;
}

// What keeps the task from being due.
async function* obstacles(e) {
    const {st: {rules}, now, fn} = e;
    if (rules.disabled)
        yield 'It is disabled until somebody enables it.';
    if (rules.wait > 0)
        yield parentsText(e);
    if (e.due > now)
        yield* notDue(e);
    if (e.paused)
        yield `The group is paused, for ${span(now - e.paused)}.`;
    const b = breakersRead([await e.caller.call('breakers', e.part, [])]).functions
        .find((one) => one.function === fn && !rules.cast);
    if (b?.state === 'open')
        yield `The breaker of ${fn} has been open for ${span(now - Date.parse(b.since))
            }: too many runs failed as task ${b.task_id} did. The next trial is in ${
            span(Date.parse(b.next_trial) - now)}.`;
    else if (b && rules.parked)
        yield `The breaker of ${fn} is closing: its tasks follow, spread out.`;
}

async function* queued(e) {
    let isDue = true;
    for await (const sentence of obstacles(e)) {
        isDue = false;
        yield sentence;
    }
    e.answer.ahead = isDue ? e.ahead : null;
    if (isDue && e.limit) {
        const isFull = e.lack === 'running';
        yield `It is due, and waits for limit ${e.limit}: ${
            isFull && e.doing !== 'running' ? 'no slot is free' : LACKS[e.lack]}.`;
        if (e.doing in DOINGS)
            yield `Task ${e.other} ${isFull ? 'keeps a slot' : 'is ahead'}, and ${
                DOINGS[e.doing]}.`;
        if (e.room > e.now)
            yield `There is room in ${span(e.room - e.now)}.`;
        if (e.ahead > 0)
            yield `${aheadText(e.ahead)}.`;
    }
    const key = e.st.rules.parked === 1 && e.st.rules.seal;
    const zone = e.st.rules.parked === 1 && e.st.rules.zoned;
    if (zone)
        yield 'It waits for a worker that has its time zone.';
    else if (key)
        yield `It is encrypted, and waits for a worker with key ${
            key} in its STINT_KEY_FILE.`;
    const serving = (await e.client.workers()).filter((w) => w.status !== 'DEAD' &&
        w.groups.split(',').includes(e.group));
    const knowing = serving.filter((w) => w.functions.split(',').includes(e.fn));
    const active = knowing.filter((w) => w.status === 'ACTIVE');
    const missing = workersMissing(e, knowing, active);
    if (missing)
        yield missing;
    else if (isDue && !key && !zone && !e.limit)
        yield* turn(e, active);
    yield* troubles(e.group, serving.filter((w) => w.troubles.length > 0));
}

async function* held({st, now, client}) {
    const {cast, parts, open = 0, stopping, disabled, sent = 0, heard = 0} = st.rules;
    if (st.status === 'ASSIGNED') {
        yield `Worker ${st.worker} has it in hand and starts it as soon as a slot is free.`;
    } else if (st.status === 'RUNNING') {
        yield `It has been running on ${cast ? 'all workers' : st.worker} for ${
            span(now - st.start)}, since ${timeWrite(st.start)}${
            cast ? `; ${parts - open} of ${parts} have ended` : ''}.`;
        if (stopping)
            yield 'It is being stopped.';
        if (disabled)
            yield 'It is disabled: no run will follow this one.';
    } else {
        yield 'Its record in Redis cannot be read.';
    }
    if ((await client.workers()).some((w) => w.name === st.worker && w.status === 'DEAD'))
        yield 'That worker gives no sign of life; its tasks will be given to others.';
    if (sent > heard)
        yield `It keeps ${count(sent - heard, 'signal')} for later waits.`;
}

async function* over({st, now, client, group, answer}) {
    const {reason} = await client.taskStatus(answer.id, {group});
    const ran = st.start !== 0 && !/^(-$|\*)/.test(st.worker);
    yield `It ended ${st.status} ${span(now - st.stop)} ago, at ${timeWrite(st.stop)}${
        ran ? `, on ${st.worker}` : ''}${reason && `: ${reason}`}${
        /[.!?\n]$/.test(reason) ? '' : '.'}`;
}

/** @param {object} client
 * @param {import('./caller.js').Caller} caller
 * @param {string} part
 * @param {string} id */
export async function whyRead(client, caller, part, id) {
    const reply = await caller.call('why', part, [id]), n = reply.map(Number);
    if (!isThere(reply[2]))
        throw new StintError('NOTFOUND', `there is no task ${id}`);
    const st = stateRead(reply[1]), sentences = [];
    const answer = {id, status: st.status, reason: '', ahead: null, about_s: null};
    const e = {
        client, caller, part, st, answer, group: groupOfPart(part), now: replyMs(reply),
        fn: reply[2].split(' ', 1)[0], due: n[3], ahead: reply[10] ? n[12] : n[4],
        ended: n[5], live: n[6], resting: n[7], parents: reply[8], paused: n[9],
        limit: reply[10], lack: reply[11], room: n[13], other: reply[14], doing: reply[15]};
    const say = st.status === 'QUEUED' ? queued : hasEnded(st.status) ? over : held;
    for await (const sentence of say(e))
        sentences.push(sentence);
    if (reply[16])
        sentences.push(`Its limit ${reply[16]} has no settings in group ${
            e.group}, and restricts nothing.`);
    return {...answer, reason: sentences.join(' ')};
}
