// SPDX-License-Identifier: MIT
// Stores what a step has thrown as JSON, and builds an error from that. The first run and every
// replay get the built one, so that they cannot differ.
'use strict';
const {types} = require('node:util');

const {jsonRead, jsonWrite, textClean} = require('./json.js');

const CAUSES_MAX = 4; // behind the error itself

// The names of fields that may hold credentials, as in the file of this name for Python.
const SECRET = new RegExp('(headers?|hdrs|cookies?|config|configuration|options|request|' +
    '^_?req|auth|authorization|password|secret|token|api[-_]?key|credentials?)$', 'i');
// Within these, a name such as `password` belongs to what a service or a validator has answered.
const ANSWER = /(^|_)(body|data|details?|errors|issues|messages)$/;

// Returns at most so many bytes of UTF-8, without a broken character.
function cut(text, bytes) {
    const all = Buffer.from(textClean(text));
    if (all.length <= bytes)
        return all.toString();
    let end = bytes;
    while ((all[end] & 0xc0) === 0x80)
        end--;
    return all.toString('utf8', 0, end);
}

function isError(thrown) {
    return thrown instanceof Error ||
        /^\[object (Error|DOMException)\]$/.test(Object.prototype.toString.call(thrown));
}

const isObject = (/** @type {unknown} */ v) => typeof v === 'object' && v !== null;

const SECRET_HEADER = /cookie|auth|token$|secret|key|signature|session|credential/;
const STATUSES = ['status', 'statusCode'];
const HEADER_CHARS_MAX = 512;
const FIELDS_BYTES_MAX = 16384; // of all causes together
const TEXT_BYTES_MAX = 4096;
const STACK_BYTES_MAX = 2048;
const DEPTH_MAX = 8;
const ITEMS_MAX = 100; // of an array of objects
const CLASSES_MAX = 32;
const BUILT_IN = {EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError};
// The only key of an object that stands for a Date, a Buffer or headers. With true or false, it
// stands for a field that is not stored, and tells whether that may be a request or the like.
const TAG = '$stint';
const NO_FIELDS = ['name', 'message', 'stack', 'cause'];
const INHERITED = ['code', 'status']; // by a DOMException, and by a Response
const PROBED = ['cause', 'errors', 'then', 'toJSON']; // JavaScript and this package look for these

/** @typedef {{classes: string[], name: string, message: string, fields: object, cause?: Cause,
 *      stack?: string, is_function?: boolean, marks?: string[], text?: string} | {value?: unknown}} Cause */

const shown = new WeakSet();

/** Says that the copy of an error must have the same `toString()`. That text may show credentials, so
 * it is stored only on request.
 * @template T @param {T} thrown @returns {T} */
function markShown(thrown) {
    if (isError(thrown))
        shown.add(Object(thrown));
    return thrown;
}

/** Returns the keys of the global symbols by which a library knows its errors, as the AI SDK does.
 * @param {object} error */
function marksOf(error) {
    return Object.getOwnPropertySymbols(error).filter((one) => Object.getOwnPropertyDescriptor(error, one).value === true)
        .flatMap((one) => Symbol.keyFor(one) ?? []).slice(0, CLASSES_MAX).map((key) => cut(key, HEADER_CHARS_MAX));
}

/** Returns plain data as JSON can keep it, and throws for anything else.
 * @param {any} v @param {number} depth @param {boolean} isAnswer @returns {unknown} */
function plain(v, depth, isAnswer) {
    if (v === null || !['object', 'function', 'symbol', 'undefined'].includes(typeof v))
        return v;
    if (types.isDate(v))
        return {[TAG]: v.getTime()};
    if (Buffer.isBuffer(v))
        return {[TAG]: v.toString('base64')};
    if (depth > 0 && Array.isArray(v))
        return v.map((one) => plain(one, depth - 1, isAnswer));
    // A test runner may have an Object.prototype of its own.
    const base = Object.getPrototypeOf(v);
    if (depth === 0 || typeof v !== 'object' || TAG in v || (base && Object.getPrototypeOf(base)))
        throw new TypeError('no plain data');
    return Object.fromEntries(Object.keys(v).filter((name) => v[name] !== undefined)
        .map((name) => [name, member(v, name, depth - 1, isAnswer)]));
}

/** Does what `plain` does for a field, but leaves out credentials.
 * @param {any} owner @param {string} name @returns {unknown} */
function member(owner, name, depth = DEPTH_MAX, isAnswer = false) {
    const v = owner[name];
    if (isAnswer || v === undefined || !SECRET.test(name))
        return plain(v, depth, isAnswer || ANSWER.test(name));
    return {[TAG]: (name === 'headers' && headersOf(owner)) || isObject(v)};
}

/** Returns a part of an error itself, or its JSON without the fields that `member` leaves out.
 * @param {any} given that does not refer to itself @returns {unknown} */
function withoutSecrets(given) {
    if (!isObject(given) || ArrayBuffer.isView(given))
        return given;
    const v = typeof given.toJSON === 'function' ? given.toJSON() : given;
    const all = isObject(v) ? Object.entries(v) : [];
    const kept = all.filter(([name]) => !SECRET.test(name))
        .map(([name, one]) => [name, ANSWER.test(name) ? one : withoutSecrets(one)]);
    if (kept.length === all.length && kept.every(([, one], i) => Object.is(one, all[i][1])))
        return given;
    return Array.isArray(v) ? kept.map(([, one]) => one) : Object.fromEntries(kept);
}

/** Returns the headers of what has the status of a response, with null for each value that may be a
 * credential or is long.
 * @param {any} owner @returns {Record<string, string | null> | undefined} */
function headersOf(owner) {
    const {headers} = owner;
    if (!isObject(headers) || !STATUSES.some((name) => typeof owner[name] === 'number'))
        return undefined;
    return Object.fromEntries([...Symbol.iterator in headers ? headers : Object.entries(headers)]
        .map(([name, value]) => [name.toLowerCase(), typeof value === 'string' &&
            value.length <= HEADER_CHARS_MAX && !SECRET_HEADER.test(name.toLowerCase()) ? value : null]));
}

/** Returns headers that can be read as fields, and with `get`.
 * @param {Record<string, string | null>} stored by headersOf @param {OnMiss} onMiss */
function headersBuilt(stored, onMiss) {
    const headers = fieldsDefine({}, Object.fromEntries(Object.entries(stored)
        .map(([name, value]) => [name, value ?? {[TAG]: false}])), onMiss);
    return Object.defineProperty(headers, 'get', {value: (name) => headers[name.toLowerCase()] ?? null});
}

/** Returns the names of a class and of its bases.
 * @param {any} prototype */
function classesOf(prototype) {
    const names = [];
    for (let at = prototype; Object.getPrototypeOf(at) !== null && names.length < CLASSES_MAX;
         at = Object.getPrototypeOf(at))
        names.push(cut(String(at.constructor?.name), TEXT_BYTES_MAX));
    return names;
}

/** Returns the names of the getters that an error has from its classes.
 * @param {object} error */
function gettersOf(error) {
    const names = [];
    for (let at = Object.getPrototypeOf(error); Object.getPrototypeOf(at) !== null;
         at = Object.getPrototypeOf(at))
        names.push(...Object.entries(Object.getOwnPropertyDescriptors(at))
            .flatMap(([name, {get}]) => get ? [name] : []));
    return names;
}

/** Tells whether `instanceof` bypasses hasInstance for a class. It does if the class is written as a
 * `function`, or answers by itself, as those of AWS do. A test runner may have an Error of its own.
 * @param {any} kind */
function isFunctionClass(kind) {
    for (let at = Object(kind); at !== null; at = Object.getPrototypeOf(at)) {
        if (Object.hasOwn(at, 'captureStackTrace') || Object.hasOwn(at, Symbol.hasInstance))
            return !Object.hasOwn(at, 'captureStackTrace');
    }
    return true;
}

// Writes an error and its causes, which share the room.
class Writer {
    #room = FIELDS_BYTES_MAX;

    /** Returns undefined for what is no plain data, or finds no room.
     * @param {any} owner @param {string} name */
    #fitted(owner, name) {
        try {
            const text = jsonWrite([name, member(owner, name)]), size = Buffer.byteLength(text);
            if (size > this.#room)
                return undefined;
            this.#room -= size;
            return jsonRead(text)[1];
        } catch { // it is no JSON, or its getter has thrown
            return undefined;
        }
    }

    /** Of an object that is no plain data as a whole, it keeps the public fields that are. The
     * same holds for each item of an array.
     * @param {any} owner @param {string} name */
    #field(owner, name) {
        const whole = this.#fitted(owner, name);
        const v = Object.getOwnPropertyDescriptor(owner, name)?.value;
        if (whole !== undefined || !isObject(v) || SECRET.test(name) || ArrayBuffer.isView(v) ||
            this.#fitted({name}, 'name') !== name)
            return whole;
        if (Array.isArray(v)) {
            const items = Array.isArray(owner) || v.length > ITEMS_MAX ? [undefined]
                : Array.from(v, (_, i) => this.#field(v, String(i)));
            return items.includes(undefined) ? undefined : items;
        }
        const names = Object.keys(v).filter((key) => !key.startsWith('_') && key !== TAG);
        return this.#fields(v, isError(v) ? ['name', 'message', ...names] : names,
                            (key) => this.#fitted(v, key));
    }

    /** @param {any} owner @param {string[]} names @param {(name: string) => unknown} read */
    #fields(owner, names, read) {
        const missing = (name) => Object.getOwnPropertyDescriptor(owner, name)?.value !== undefined &&
            this.#fitted({name}, 'name') ? {[TAG]: false} : undefined;
        return Object.fromEntries([...new Set([...INHERITED, ...names.filter(
            (name) => name !== 'headers'), 'headers'])].flatMap((name) => {
            const v = read(name), kept = v === undefined ? missing(name) : v;
            return kept === undefined ? [] : [[name, kept]];
        }));
    }

    /** @param {any} thrown @param {number} nCauses @returns {Cause} */
    cause(thrown, nCauses) {
        if (!isError(thrown))
            return {value: this.#field({value: thrown}, 'value')};
        const names = [...Object.getOwnPropertyNames(thrown), ...gettersOf(thrown)]
            .filter((one) => !NO_FIELDS.includes(one));
        const marks = marksOf(thrown);
        return {classes: classesOf(Object.getPrototypeOf(thrown)),
                name: cut(String(thrown.name), TEXT_BYTES_MAX),
                message: cut(String(thrown.message), TEXT_BYTES_MAX),
                stack: cut(String(thrown.stack ?? ''), STACK_BYTES_MAX),
                fields: this.#fields(thrown, names, (name) => this.#field(thrown, name)),
                ...isFunctionClass(thrown.constructor) && {is_function: true},
                ...marks.length > 0 && {marks},
                ...shown.has(thrown) && {text: cut(String(thrown), TEXT_BYTES_MAX)},
                ...nCauses > 0 && thrown.cause !== undefined &&
                    {cause: this.cause(thrown.cause, nCauses - 1)}};
    }
}

/** @param {unknown} thrown @returns {Cause} */
function causeStored(thrown) {
    try {
        return new Writer().cause(thrown, CAUSES_MAX);
    } catch { // a getter has thrown
        return {};
    }
}

/** Returns what a task has failed with, if it has kept only the name of the error's class.
 * `error` may have the names of steps and of the error before the message.
 * @param {string} errorClass @param {string} error */
function storedOfTask(errorClass, error) {
    const [head, name] = /^(?:step .*? failed: )*(?:(\w+)(?:: |$))?/.exec(error);
    return {classes: [errorClass], name: name ?? errorClass, message: error.slice(head.length),
            fields: {}};
}

/** @typedef {(field: string) => void} OnMiss is told that somebody reads what is not stored.
 *     Throwing instead would break loggers, which try many names */

/** Returns an object that reports the keys which somebody looks for in vain.
 * @param {any} known @param {OnMiss} onMiss */
function watched(known, onMiss) {
    return new Proxy(known, {get(target, key) {
        if (typeof key === 'string' && !(key in target) && !PROBED.includes(key))
            onMiss(key);
        return target[key];
    }});
}

/** Returns the method that an object has from its class, or undefined. A getter may make it.
 * @param {object} owner @param {string} name */
function methodOf(owner, name) {
    try {
        const found = Reflect.get(Object.getPrototypeOf(owner), name, owner);
        return typeof found === 'function' ? found : undefined;
    } catch { // the getter needs what the copy lacks
        return undefined;
    }
}

/** Gives stored fields to an object. Those that are not stored are not enumerable, and hide no method.
 * @param {object} owner @param {object} fields @param {OnMiss} onMiss */
function fieldsDefine(owner, fields, onMiss) {
    const define = (name, value, enumerable = true) =>
        Object.defineProperty(owner, name, {value, enumerable, writable: true, configurable: true});
    for (const [name, data] of Object.entries(fields)) {
        const onInnerMiss = (key) => onMiss(`${name}.${key}`);
        if (data?.[TAG] === false)
            Object.defineProperty(owner, name, {get: () => methodOf(owner, name) ?? onMiss(name), configurable: true,
                                                set: (value) => { define(name, value); }});
        else if (data?.[TAG] === true) // A handler may ask whether the error has a request.
            define(name, watched({}, onInnerMiss), false);
        else
            define(name, valueOf(data, onInnerMiss));
    }
    return owner;
}

/** @param {any} data @param {OnMiss} onMiss @returns {unknown} */
function valueOf(data, onMiss) {
    if (data === null || typeof data !== 'object')
        return data;
    if (Array.isArray(data))
        return data.map((one) => valueOf(one, onMiss));
    if (isObject(data[TAG]))
        return headersBuilt(data[TAG], onMiss);
    if (TAG in data)
        return typeof data[TAG] === 'string' ? Buffer.from(data[TAG], 'base64') : new Date(data[TAG]);
    return fieldsDefine({}, data, onMiss);
}

/** @type {WeakMap<object, any>} the Cause from which each copy was built */
const originals = new WeakMap();

/** Tells whether an error with these classes is an instance of the class of `prototype`. A
 * single name comes from a task, which keeps no bases.
 * @param {string[]} names @param {any} prototype */
function hasClass(names, prototype) {
    const own = classesOf(prototype);
    return names.length === 1 && own[0] === names[0] ||
        own.reverse().every((name, i) => name === names.at(-1 - i));
}

/** JavaScript cannot find a class by its name. But `instanceof` brings the class along, and asks
 * this function, which every class of errors inherits from Error. A copy gets that class if its
 * original had one with the same name and bases.
 * @this {Function} @param {any} v */
function hasInstance(v) {
    const isInstance = Function.prototype[Symbol.hasInstance].call(this, v);
    const names = isInstance ? undefined : originals.get(v)?.classes;
    if (names === undefined || !hasClass(names, this.prototype))
        return isInstance;
    Reflect.setPrototypeOf(v, this.prototype);
    return true;
}

/** `instanceof` never asks hasInstance about a class that is written as a `function`. So this
 * looks among what the loaded CommonJS modules export for the nearest of these classes.
 * @param {string[]} names @returns {object | undefined} its prototype */
function prototypeFind(names) {
    let best, depth = 0;
    for (const loaded of Object.values(require.cache ?? {})) {
        if (!loaded?.loaded) // Node.js warns of a missing export of a module that still loads.
            continue;
        const exported = Object(loaded.exports);
        for (const name of ['', ...names]) {
            try {
                const {prototype} = name === '' ? exported : exported[name] ?? {};
                const n = isError(prototype) && hasClass(names, prototype)
                    ? classesOf(prototype).length : 0;
                if (n > depth)
                    [best, depth] = [prototype, n];
            } catch { // a getter has thrown
                continue;
            }
        }
    }
    return best;
}

/** Until `instanceof` has asked, the error has the nearest built-in class.
 * @param {any} stored a Cause @param {OnMiss} onMiss @returns {unknown} */
function causeBuilt(stored, onMiss) {
    const {classes, name, message, stack, fields, value, cause, is_function: isFunction, marks = [], text} = stored;
    if (classes === undefined)
        return valueOf(value, onMiss);
    const err = classes.includes('DOMException') ? new globalThis['DOMException'](message, name)
        : new (BUILT_IN[classes.find((one) => Object.hasOwn(BUILT_IN, one))] ?? Error)(message);
    const own = (v) => ({value: v, enumerable: false, writable: true, configurable: true});
    Object.defineProperties(err, {name: own(name), stack: own(stack || `${name}: ${message}`)});
    if (cause)
        Object.defineProperty(err, 'cause', own(causeBuilt(cause, onMiss)));
    fieldsDefine(err, fields, onMiss);
    for (const key of marks)
        Object.defineProperty(err, Symbol.for(key), own(true));
    if (text !== undefined)
        Object.defineProperty(err, 'toString', own(() => text));
    if (isFunction && !classes.includes('DOMException'))
        Reflect.setPrototypeOf(err, prototypeFind(classes) ?? Object.getPrototypeOf(err));
    if (classes.some((one) => /^\$?ZodError$/.test(one))) // zod 4 answers `instanceof` by this.
        Object.defineProperty(err, '_zod', own({traits: new Set([...classes, '$ZodError'])}));
    originals.set(err, stored);
    if (!Object.hasOwn(Error, Symbol.hasInstance))
        Reflect.defineProperty(Error, Symbol.hasInstance, own(hasInstance));
    return err;
}

/** Builds what a task has failed with. It lacks all fields.
 * @param {string} errorClass @param {string} error @param {OnMiss} onMiss */
function causeOfTask(errorClass, error, onMiss) {
    const stored = storedOfTask(errorClass, error);
    const err = watched(causeBuilt(stored, onMiss), onMiss);
    originals.set(err, {classes: stored.classes});
    return err;
}

/** Returns the Cause of an error, which may be a copy. One of causeOfTask has none.
 * @param {any} thrown @returns {Cause | undefined} */
function storedOf(thrown) {
    const stored = originals.get(thrown);
    return stored === undefined ? causeStored(thrown) : stored.fields && stored;
}

/** @param {object} error */
const isCopy = (error) => originals.has(error);

/** Returns the copy of an error as plain data, which every language can read.
 * @param {unknown} thrown @returns {unknown} */
function errorJson(thrown) {
    const plainOf = (/** @type {any} */ copy) => !isError(copy) ? copy : {
        ...copy, name: copy.name, message: copy.message, cause: plainOf(copy.cause)};
    return plainOf(causeBuilt(storedOf(thrown) ?? causeStored(thrown), () => {}));
}

/** Returns an OnMiss that passes on only its first field.
 * @param {OnMiss} onMiss @returns {OnMiss} */
function firstMiss(onMiss) {
    let hasMissed = false;
    return (field) => {
        if (!hasMissed)
            onMiss(field);
        hasMissed = true;
    };
}

module.exports = {CAUSES_MAX, SECRET, causeBuilt, causeOfTask, causeStored, cut, errorJson,
                  firstMiss, headersBuilt, headersOf, isCopy, isError, markShown, storedOf, withoutSecrets};
