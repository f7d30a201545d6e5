// SPDX-License-Identifier: MIT
// Reads events, with the cursors of client/lib/events/events.c. The streams of all parts
// become one. A page ends at its horizon, the position up to which all were read, so
// nothing can come later that belongs in between.
'use strict';
const {setTimeout: sleep} = require('node:timers/promises');

const {abortable} = require('../base/abort.js');
const {StintError} = require('../base/errors.js');
const {CHUNK_TASKS_MAX} = require('../base/generated.js');
const {groupOfPart} = require('../base/ids.js');
const {timeWrite} = require('../base/time.js');
const {mayRetry, replyMs} = require('../connection/scripts.js');
const {hasEnded} = require('./status.js');

const PAGE = 1000;
const CALLS_MAX = 10; // of one stream for one page
const LOOK_MS = 250;
const LAST = 2 ** 32 - 1; // behind all events of an entry

// A position is event n of the entry ms-seq of a part. seq -1: before all of that ms.
function positionRead(text) {
    const m = /^(\d{1,15})(?:-(\d{1,15})\.(\d{1,10})(?:@([\w.~-]+))?)?$/.exec(text);
    if (m === null)
        throw new StintError('INVALID', 'after: this is not a valid cursor of events');
    return {ms: Number(m[1]), seq: Number(m[2] ?? -1), n: Number(m[3] ?? 0), part: m[4]};
}

function order(a, b) {
    return a.ms - b.ms || a.seq - b.seq ||
        Number(a.part > b.part) - Number(a.part < b.part) || a.n - b.n;
}

function entryRead(part, [entry, verb, lines]) {
    const position = positionRead(`${entry}.0@${part}`);
    return lines.split('\n').flatMap((line) => {
        const [status, worker, fence, fn, ...ids] = line.split(' ');
        return ids.map((id) => ({
            group_name: groupOfPart(part), at: timeWrite(position.ms), verb, id,
            function: fn, status, worker: worker === '-' ? '' : worker,
            fence: Number(fence)}));
    }).map((event, n) => ({...position, n, event}));
}

// The parts of a broadcast, ID@1 and so on, belong to ID.
const taskOf = (event) => event.id.split('@', 1)[0];

function isWanted(event, {id, ended}) {
    if (event.status.startsWith('BREAKER_'))
        return id === undefined && !ended;
    return (id === undefined || taskOf(event) === id) &&
        (!ended || (hasEnded(event.status) && !event.id.includes('@')));
}

// Returns the rows behind `after`, the last position read, and endMs: when the stream
// had no more.
async function streamRead(caller, part, after, options) {
    const rows = [];
    let last = after;
    for (let calls = 0; calls < CALLS_MAX && rows.length < PAGE; calls++) {
        const from = last.seq < 0 ? String(last.ms)
            : `${last.n === LAST && last.part === part ? '(' : ''}${last.ms}-${last.seq}`;
        const reply = await caller.call('events', part,
                                        [from, String(PAGE), options.id ?? '']);
        if (reply[2] === '')
            return {rows, last, endMs: replyMs(reply)};
        for (let i = 3; i + 2 < reply.length; i += 3)
            rows.push(...entryRead(part, reply.slice(i, i + 3)).filter((row) =>
                order(row, after) > 0 && isWanted(row.event, options)));
        last = positionRead(`${reply[2]}.${LAST}@${part}`);
    }
    return {rows, last};
}

// Looks up the functions that events of one part do not name.
async function functionsFill(caller, part, events) {
    const known = new Map(events.filter((event) => event.function !== '*')
        .map((event) => [taskOf(event), event.function]));
    const ids = [...new Set(events.map(taskOf))].filter((id) => !known.has(id));
    while (ids.length > 0) {
        const [, ...names] = await caller.call('event_functions', part,
                                               ids.slice(0, CHUNK_TASKS_MAX));
        ids.splice(0, names.length || 1).forEach((id, i) => known.set(id, names[i] ?? ''));
    }
    for (const event of events.filter((one) => one.function === '*'))
        event.function = known.get(taskOf(event));
}

async function pageRead(caller, groups, position, options) {
    const parts = (await groups.wanted(options.group)).flatMap((name) =>
        options.id ? [groups.route(name, options.id)] : groups.partsNamed(name));
    const isOnly = parts.length === 1;
    const after = position.part === undefined && !isOnly ? positionRead(position.ms) : position;
    const ends = [];
    let rows = [], isAll = true;
    for (const part of parts) {
        const read = await streamRead(caller, part, after, options);
        ends.push(isOnly || !read.endMs ? read.last : positionRead(read.endMs));
        rows = [...rows, ...read.rows].sort(order);
        const isCut = rows.splice(PAGE).length > 0;
        if (isCut)
            ends.push(rows.at(-1));
        isAll &&= read.endMs !== undefined && !isCut;
    }
    const horizon = ends.sort(order)[0] ?? after;
    const sure = rows.filter((row) => order(row, horizon) <= 0);
    for (const part of parts)
        await functionsFill(caller, part,
            sure.filter((row) => row.part === part).map((row) => row.event));
    return {
        next: order(horizon, after) > 0 ? horizon : after,
        isAll: isAll && sure.length === rows.length,
        events: sure.map(({ms, seq, n, part, event}) =>
            ({cursor: `${ms}-${seq}.${n}${isOnly ? '' : `@${part}`}`, ...event}))};
}

/** @param {import('../connection/scripts.js').Caller} caller
 * @param {import('../connection/routing.js').Groups} groups
 * @param {Record<string, any>} options */
async function* eventsRead(caller, groups, options) {
    const {follow, signal} = options;
    const startMs = await abortable(signal, () => caller.nowMs());
    let position = positionRead(options.after ?? (follow ? startMs : 0));
    for (;;) {
        const page = await abortable(signal, () =>
            pageRead(caller, groups, position, options).catch((err) => {
                if (!follow || !mayRetry(err))
                    throw err;
                return {next: position, isAll: true, events: []};
            }));
        for (const event of page.events) {
            signal?.throwIfAborted();
            yield event;
        }
        position = page.next;
        if (!follow && (page.isAll || position.ms > startMs))
            return;
        if (follow && page.isAll)
            await abortable(signal, () => sleep(LOOK_MS));
    }
}

module.exports = {eventsRead};
