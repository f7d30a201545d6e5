// SPDX-License-Identifier: MIT
// Finds tasks by a filter, as client/lib/look/search.c does. Redis leaves out what
// certainly does not fit; this file decides about the rest.
'use strict';
const {StintError} = require('../base/errors.js');
const {isLimit, LIMIT_RULE, limitStored} = require('../base/ids.js');
const {replyMs} = require('../connection/scripts.js');
const {sealReady} = require('../queueing/encryption.js');
const {valuesRead} = require('../queueing/options.js');
const {errorDigest} = require('./error_digest.js');
const {KINDS} = require('./queued_kinds.js');
const {isThere, outcomeRead, stateRead, STATUSES, statusMake} = require('./status.js');

const STEP = 150; // tasks that Redis looks at in a call: about 1 ms
const TEXT_BYTES_MAX = 200;
const ENDED = ['COMPLETED', 'FAILED', 'TIMEOUT', 'STOPPED', 'EXPIRED'];
const TEXTS = ['task_name', 'error', 'text'];
const WAITS = ['limit', 'parent', 'signal', 'breaker', 'function', 'worker'];
// Filters that have the form of a task's option.
const LIKE = {function: 'function', id: 'id', batch: 'batch', tag: 'function',
              from: 'start_time', until: 'start_time'};

// Only ASCII, as in Lua.
const lower = (text = '') => text.replace(/[A-Z]+/g, (s) => s.toLowerCase());

/** Checks the filters limit_key and waits_for, and returns what they add to a filter.
 * @param {Record<string, any>} given
 * @param {string[]} states */
function waitsRead({limit_key: limit, waits_for: word}, states) {
    const waits = word && String(word).toLowerCase();
    if (limit && !isLimit(limit))
        throw new StintError('INVALID', `limit_key: must be ${LIMIT_RULE}`);
    if (waits && !WAITS.includes(waits))
        throw new StintError('INVALID', `waits_for: must be one of ${WAITS.join(', ')}`);
    if (waits && !states.includes('QUEUED'))
        throw new StintError('INVALID', 'waits_for: only QUEUED tasks wait for something');
    return {limit_key: limit, waits_for: waits, ...waits && {states: ['QUEUED']}};
}

/** Checks the filter kind, and returns what it adds to a filter.
 * @param {Record<string, any>} given
 * @param {string[]} states */
function kindsRead({kind}, states) {
    if ((kind ?? '') === '')
        return {};
    const kinds = String(kind).toLowerCase().split(',');
    if (!kinds.every((one) => KINDS.includes(one)))
        throw new StintError('INVALID', `kind: must be of ${KINDS.join(', ')}`);
    if (!states.includes('QUEUED'))
        throw new StintError('INVALID', 'kind: only QUEUED tasks have a kind');
    return {kinds, states: ['QUEUED']};
}

/** Checks the filter error_digest, and returns what it adds to a filter.
 * @param {Record<string, any>} given
 * @param {string[]} states */
function digestRead({error_digest: digest, kind}, states) {
    if (!digest)
        return {};
    if (!/^[0-9a-f]{12}$/.test(digest))
        throw new StintError('INVALID', 'error_digest: must be 12 of 0-9a-f');
    const failed = states.filter((state) => ['FAILED', 'TIMEOUT'].includes(state));
    if (!kind && failed.length === 0)
        throw new StintError('INVALID', 'status: must be FAILED or TIMEOUT to look for errors');
    return kind ? {digest} : {digest, states: failed};
}

/** Checks a filter, and returns it with its times in ms.
 * @param {import('../connection/scripts.js').Caller} caller
 * @param {Record<string, any>} given */
async function filterRead(caller, given) {
    const states = given.status ? given.status.split(',') : STATUSES;
    const filter = {states, group: given.group || undefined, scheduled: given.scheduled,
                    ...digestRead(given, states), ...waitsRead(given, states),
                    ...kindsRead(given, states)};
    for (const name of TEXTS) {
        const text = given[name] ?? '';
        if (typeof text !== 'string' || Buffer.byteLength(text) > TEXT_BYTES_MAX)
            throw new StintError('INVALID',
                                 `${name}: must be a string of up to ${TEXT_BYTES_MAX} bytes`);
        filter[name] = lower(text);
    }
    for (const [name, option] of Object.entries(LIKE)) {
        const isEpoch = option === 'start_time' && String(given[name]) === '0';
        const {f, errors} = valuesRead({[option]: isEpoch ? new Date(0) : given[name]});
        if (errors[option])
            throw new StintError('INVALID', `${name}: ${errors[option]}`);
        filter[name] = f[option];
    }
    for (const name of ['from', 'until'].filter((one) => filter[one]))
        filter[name] = Math.max(0, Number(filter[name]) +
                                (/^[+-]/.test(filter[name]) ? await caller.nowMs() : 0));
    return filter;
}

// Is the text in a string, a name or a number of the value?
function has(value, text) {
    if (value === null || typeof value !== 'object')
        return lower(String(value)).includes(text);
    return (Array.isArray(value) ? value : Object.entries(value).flat())
        .some((one) => has(one, text));
}

function timeFits({from = 0, until = Infinity}, st) {
    const waits = ['QUEUED', 'ASSIGNED'].includes(st.status);
    const ms = waits ? st.next : st.status === 'RUNNING' ? st.start : st.stop;
    return ms >= from && ms <= until;
}

function waitsFor({status, next, rules}, nowMs) {
    if (status !== 'QUEUED')
        return null;
    if (rules.wait)
        return 'parent';
    if (rules.disabled)
        return null;
    if (next > nowMs)
        return rules.awaits === 2 ? 'signal' : null;
    if (rules.parked)
        return rules.parked === 2 ? 'breaker' : 'function';
    return 'limits' in rules && !rules.slot ? 'limit' : 'worker';
}

function fits(f, {task: t, st, nowMs}) {
    const places = [t.id, t.function, t.task_name, t.error, t.args, t.vars, t.unique];
    return f.states.includes(t.status) && timeFits(f, st) &&
        (!f.kinds || f.kinds.includes(t.kind)) &&
        (!f.function || t.function === f.function) &&
        (!f.batch || t.batch === f.batch) && (!f.tag || t.tags.includes(f.tag)) &&
        (!f.waits_for || f.waits_for === waitsFor(st, nowMs)) &&
        (!f.limit_key || t.limits.some((one) => [one, one.split('/')[0]].includes(f.limit_key))) &&
        (!f.digest || f.digest === errorDigest(t.error ?? '')) &&
        (!f.scheduled || t.repeats !== 1 || t.cronline !== null) &&
        has(t.task_name, f.task_name) && has(t.error ?? '', f.error) &&
        (!f.text || has(places.filter(Boolean), f.text));
}

function rowRead(part, row, nowMs) {
    const [id, record, text, due, outcome] = row;
    const st = stateRead(record, due), task = statusMake(id, part, st, text, null, nowMs);
    return {part, st, nowMs, task: {...task, error: outcomeRead(outcome || '{}').error}};
}

/** Returns the rows of the tasks that have exactly the filter's id. */
async function exactRows(caller, groups, names, id) {
    const rows = [];
    for (const part of names.map((name) => groups.route(name, id))) {
        const reply = await caller.call('task_status', part, ['2', id]);
        if (isThere(reply[2]))
            rows.push(rowRead(part, [id, reply[1], reply[2], reply[3], reply[4]],
                              replyMs(reply)));
    }
    return rows;
}

/** Yields {rows: [{task, st, part}, …], scanned}. An id that a task has means only
 * that task, also in later searches with this filter; another is a prefix. With
 * f.sweeps it misses no task that moves meanwhile, but yields many twice.
 * @param {import('../connection/scripts.js').Caller} caller
 * @param {import('../connection/routing.js').Groups} groups
 * @param {Record<string, any>} f */
async function* searchPages(caller, groups, f) {
    await sealReady();
    const names = (await groups.wanted(f.group)).sort();
    const exact = f.id ? await exactRows(caller, groups, names, f.id) : [];
    f.isExact ||= exact.length > 0;
    if (f.isExact) {
        yield {rows: exact.filter((row) => fits(f, row)), scanned: names.length};
        return;
    }
    const words = [f.tag, f.batch].map((word) => word && `"${lower(word)}"`);
    words.push(f.limit_key && `"${lower(limitStored(f.limit_key).split('%')[0])}`);
    const waits = f.waits_for ? [f.waits_for.toUpperCase()] : [];
    if (f.waits_for === 'limit' && f.limit_key?.includes('/'))
        waits.push(`/${limitStored(f.limit_key)}`);
    const kinds = (f.kinds ?? []).map((kind) => `+${kind}`);
    const args = [f.function, f.id, f.from, f.until, f.scheduled ? 1 : '',
                  f.error, f.text, ...[f.task_name, ...words].filter(Boolean)]
        .map((arg) => String(arg ?? ''));
    const read = async (part, states, cursor) => {
        const reply = await caller.call('search', part,
            [`${STEP}`, cursor, [...states, ...kinds, ...waits].join(' '), ...args]);
        const rows = [];
        for (let i = 3; i + 5 < reply.length; i += 6)
            rows.push({...rowRead(part, reply.slice(i, i + 5), replyMs(reply)),
                       cursor: reply[i + 5]});
        return {part, rows: rows.filter((row) => fits(f, row)), scanned: Number(reply[2]),
                cursor: reply[1]};
    };
    const parts = names.flatMap((name) => groups.partsNamed(name));
    const live = f.states.filter((state) => !ENDED.includes(state));
    const ended = f.states.filter((state) => ENDED.includes(state));
    const walk = async function* (states) {
        for (const part of parts) {
            let cursor = '';
            do {
                const page = await read(part, states, cursor);
                yield page;
                cursor = page.cursor;
            } while (cursor !== '');
        }
    };
    if (live.length)
        yield* walk(live);
    if (ended.length)
        yield* newestFirst(parts.sort(), (part, cursor) => read(part, ended, cursor));
    if (f.sweeps)
        yield* walk([...f.states, 'RECORDS']);
}

/** Merges the parts' pages of ended tasks by the scores in their cursors. */
async function* newestFirst(parts, read) {
    const score = (page) => Number((page.rows[0] ?? page).cursor.split(',')[2] ?? -Infinity);
    const pages = [];
    for (const part of parts)
        pages.push(await read(part, ''));
    let out = {rows: [], scanned: pages.reduce((n, page) => n + page.scanned, 0)};
    while (pages.some((page) => page.rows.length || page.cursor)) {
        const page = pages.reduce((a, b) => score(b) > score(a) ? b : a);
        if (page.rows.length) {
            out.rows.push(page.rows.shift());
            continue;
        }
        yield out;
        Object.assign(page, await read(page.part, page.cursor));
        out = {rows: [], scanned: page.scanned};
    }
    yield out;
}

module.exports = {filterRead, searchPages};
