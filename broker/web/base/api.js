/* SPDX-License-Identifier: MIT */
/* Calls of /api/v1. Every failure is a Problem with a sentence that can be
 * shown. The token against forged requests comes with the session. */
import {readAnswer} from './values.js';

export class Problem extends Error {
    constructor(status, type, detail, errors = {}) {
        super(detail);
        this.status = status; /* 0: no answer */
        this.type = type;
        this.errors = errors; /* field → sentence */
    }
}

/* Who we are: {name, version, namespace, user, role, csrf, now}; null before. */
export let session = null;
/* Whether the broker asks for its own token instead of a password; null until it has asked. */
export let wantsToken = null;
/* How far the broker's clock is before ours, ms. */
export let skew = 0;

const ROLES = ['none', 'read', 'queue', 'admin'];

/* May the user do what needs this role? */
export function may(role) {
    return ROLES.indexOf(session?.role ?? 'none') >= ROLES.indexOf(role);
}

/* The broker's time, ms. */
export function now() {
    return Date.now() + skew;
}

/* {a: 1, b: '', c: null} → "?a=1"; true is 1 */
export function query(fields) {
    const q = new URLSearchParams();
    for (const [name, value] of Object.entries(fields ?? {})) {
        if (value === '' || value === null || value === undefined
            || value === false) continue;
        q.set(name, value === true ? '1' : String(value));
    }
    const text = q.toString();
    return text ? `?${text}` : '';
}

/* Takes a refusal of Redis. Leaves out the advice that only the command line can follow. */
export const withoutOptions = (reason) => reason.replace(/, or stop it with --now to drop them/, '');

async function problemOf(answer) {
    let told = {};
    try {
        told = JSON.parse(await answer.text());
    } catch {
        /* Not ours: a proxy's, or cut off. */
    }
    const type = String(told.type ?? '').replace('urn:stint:', '');
    return new Problem(answer.status, type,
        withoutOptions(String(told.detail || told.title || `the broker answered ${answer.status}`)),
        told.errors && typeof told.errors === 'object' ? told.errors : {});
}

/* The address of a route: the broker may have a base path. */
const below = (path) => `.${path}`;

function announce(name) {
    document.dispatchEvent(new CustomEvent(name));
}

/* The broker may answer with a search that it made for others, but not with one
 * from before the user came to this page or changed something. */
let acted = performance.now();
addEventListener('hashchange', () => { acted = performance.now(); });

/* An answer that the broker had kept → its age in seconds. */
export const ages = new WeakMap();
/* The answers with the status 201: the call has made something new. */
export const created = new WeakSet();
/* When an answer that has just come was looked up, by Date.now(). */
export const madeAt = (told) => Date.now() - 1000 * (ages.get(told) ?? 0);

/* " (40 s ago)"; nothing for a recent time. */
export function ageNote(at) {
    const seconds = Math.round((Date.now() - at) / 1000);
    return seconds >= 10 ? ` (${seconds} s ago)` : '';
}

async function send(method, path, body, signal) {
    const headers = {Accept: 'application/json',
        'Cache-Control': `max-stale=${Math.floor((performance.now() - acted) / 1000)}`};
    if (method !== 'GET' && session?.csrf) headers['Stint-CSRF'] = session.csrf;
    if (body !== undefined) headers['Content-Type'] = 'application/json';
    const limit = AbortSignal.timeout(60000);
    try {
        return await fetch(below(path), {method, headers, cache: 'no-store',
            credentials: 'same-origin', redirect: 'error',
            body: body === undefined ? undefined : JSON.stringify(body),
            signal: signal ? AbortSignal.any([signal, limit]) : limit});
    } catch (e) {
        if (signal?.aborted) throw e;
        throw new Problem(0, 'unreachable', 'The broker cannot be reached.');
    } finally {
        if (method !== 'GET') acted = performance.now();
    }
}

/* The answer's JSON. options: {query, body, signal} */
export async function call(method, path, options = {}) {
    const full = path + query(options.query);
    const asker = session;
    let answer = await send(method, full, options.body, options.signal);
    if (answer.status === 403 && method !== 'GET') {
        /* A login in another tab has made another token. */
        const before = session?.csrf;
        await whoAmI(options.signal);
        if (session.csrf !== before)
            answer = await send(method, full, options.body, options.signal);
    }
    if (!answer.ok) {
        const problem = await problemOf(answer);
        if (answer.status === 401 && path.startsWith('/api/') && session === asker) {
            wantsToken = 'token' in problem.errors;
            announce('stint:unauthorized');
        }
        throw problem;
    }
    const text = await answer.text();
    if (!text) return {};
    try {
        const told = readAnswer(text);
        if (answer.status === 201) created.add(told);
        if (answer.headers.has('Age')) ages.set(told, Number(answer.headers.get('Age')));
        return told;
    } catch {
        throw new Problem(answer.status, 'invalid',
            'The broker’s answer could not be read.');
    }
}

export const get = (path, fields, signal) =>
    call('GET', `/api/v1${path}`, {query: fields, signal});
export const post = (path, body, fields, signal) =>
    call('POST', `/api/v1${path}`, {body: body ?? {}, query: fields, signal});
export const patch = (path, body, fields) =>
    call('PATCH', `/api/v1${path}`, {body, query: fields});
export const remove = (path, fields, signal) =>
    call('DELETE', `/api/v1${path}`, {query: fields, signal});

let fleet = {at: -Infinity, told: null};

/* Returns the answer of /overview. The frame and the page share one that is under `ms` old,
 * unless the user has done something since. */
export async function overview(ms, signal) {
    const at = performance.now();
    if (fleet.at > acted && at - fleet.at < ms) return fleet.told;
    fleet = {at, told: await get('/overview', null, signal)};
    return fleet.told;
}

/* A segment of a path. */
export const seg = encodeURIComponent;

export async function whoAmI(signal) {
    const told = await call('GET', '/api/v1', {signal});
    const at = Date.parse(told.now);
    if (!Number.isNaN(at)) skew = at - Date.now();
    session = told;
    return told;
}

export function forget() {
    session = null;
}
