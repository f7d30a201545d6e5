// SPDX-License-Identifier: MIT
// Checks the arguments of run.step, run.sleep, run.waitFor, run.waitAny, run.call and run.map,
// and hands each step to the run's Workflow.
'use strict';
const {isGeneratorFunction} = require('node:util').types;

const {MAP_CHILDREN_MAX, STEP_NAME_BYTES_MAX, TEN_YEARS_S} = require('../base/generated.js');
const {CALLEE, QUEUES, inSnakeCase, namesCheck} = require('../base/option_names.js');
const {TIME_MS_MAX, dateRead, inSeconds, instantMs} = require('../base/time.js');
const {warnOfMilliseconds} = require('../base/warn.js');
const {defaultClient} = require('../client/default_client.js');
const {schemaCheck} = require('../functions/typed_values.js');
const {calleeRead, Children} = require('./children/children.js');
const {isMock} = require('./children/mocked_tasks.js');
const {blobOf, withTags} = require('./steps/blobs.js');
const {patched} = require('./steps/patches.js');
const {NO_RULES, RULE_OPTIONS, rulesRead, secondsOf} = require('./steps/retries.js');
const {refusal} = require('./warn.js');
const {nameError} = require('./workflow.js');

/** Returns +MS. A span that is over already counts as none.
 * @param {unknown} span seconds, a Temporal.Duration, or a text such as 90s or +2h
 * @param {string} what */
function spanWrite(span, what) {
    const seconds = typeof span === 'string' ? secondsOf(span) : inSeconds(span);
    if (typeof seconds !== 'number' || !(seconds <= TEN_YEARS_S))
        throw new RangeError(`${what} must be seconds or a text such as 90s, 5m, 2h or 7d, at ` +
                             `most ten years, or a Date, not ${String(span)}`);
    warnOfMilliseconds(what, span);
    return `+${Math.round(Math.max(0, seconds) * 1000)}`;
}

/** Returns when a sleep or a wait ends. A time that was the value of a step comes as its text,
 * with the zone of a ZonedDateTime in brackets. The times of libraries have that text as their JSON.
 * @param {any} until @param {string} what */
function endWrite(until, what) {
    const text = typeof until === 'string' ? until : until?.toJSON?.();
    const ms = until?.getTime?.() ?? instantMs(until) ??
        (typeof text === 'string' ? dateRead(text.split('[', 1)[0], true) : null);
    if (ms === null)
        return spanWrite(until, what);
    if (!(ms >= 0 && ms <= TIME_MS_MAX))
        throw new RangeError(`the end of ${what} must be a time in the years 1970 to 9999`);
    return String(ms);
}

/** @typedef {{timeout?: number | string | Date, step?: string}} WaitOptions */

/** @param {unknown[]} names of signals */
function listCheck(names) {
    if (names.length === 0 || !names.every((one) => typeof one === 'string' && /^[^|]+$/.test(one)))
        throw new TypeError('waitAny takes one or more names, and then {timeout}. They cannot ' +
                            'contain |, nor can that of a waitFor with the option step');
    if (Buffer.byteLength([...new Set(names)].join('|')) > STEP_NAME_BYTES_MAX)
        throw new RangeError(`the signals of a wait may have ${STEP_NAME_BYTES_MAX} bytes ` +
                             'together. Use fewer names, and tell the signals apart by their data');
}

/** Returns the detail of a wait for a signal.
 * @param {WaitOptions} options */
function deadlineWrite(options) {
    namesCheck(options, ['timeout', 'step']);
    return (options.timeout ?? Infinity) === Infinity ? ''
        : endWrite(options.timeout, 'the timeout');
}

class Steps {
    /** @param {import('./workflow.js').Workflow} flow
     * @param {() => import('../client/client.js').Client} clientGet */
    constructor(flow, clientGet = defaultClient) {
        this.flow = flow;
        this.clientGet = clientGet;
    }

    /** A wrong argument rejects the step's promise, and is not worth another try.
     * @param {() => Promise<any>} begin */
    #checked(begin) {
        try {
            return begin();
        } catch (err) {
            return Promise.reject(refusal(this.flow.run, err));
        }
    }

    /** @param {string} name @param {(step: {key: string}) => unknown} fn
     * @param {{result?: import('../functions/typed_values.js').Schema}} [options] */
    step(name, fn, options, isBlob = false) {
        return this.#checked(() => {
            if (typeof fn !== 'function')
                throw new TypeError(`step ${name} needs a function, not its result: ` +
                                    'write run.step(name, () => …)');
            if (isGeneratorFunction(fn))
                throw new TypeError(`the function of step ${name} is a generator, whose code ` +
                                    'runs only when somebody reads it: read it within the step');
            if (options !== undefined && typeof options !== 'object')
                throw new TypeError(`pass the options as an object. To give step ${name} an ` +
                                    'argument, write run.step(name, () => fn(argument))');
            // A delay() would queue {key} as the task's argument.
            const work = QUEUES in fn ? () => Reflect.apply(fn, undefined, []) : fn;
            options = inSnakeCase(options);
            if (options !== undefined)
                namesCheck(options, ['result', ...RULE_OPTIONS]);
            if (options?.result !== undefined)
                schemaCheck(`step ${name}: result`, options.result);
            const rules = options === undefined ? NO_RULES : rulesRead(name, options);
            return this.flow.begin('step', name, (counted, timers) => {
                const done = this.flow.step(counted, work, options?.result, rules, timers, isBlob);
                return !isBlob ? done : done.then((step) =>
                    blobOf(this.flow.run, step, {clientGet: this.clientGet, schema: options?.result}));
            });
        });
    }

    /** @param {string} name @param {(step: {key: string}) => unknown} fn @param {object} [options] */
    blob(name, fn, options) {
        return this.step(name, fn, options, true);
    }

    /** @param {string} name @param {{before: string}} options */
    patched(name, options) {
        return this.#checked(() => {
            if (typeof name !== 'string' || !name || typeof options?.before !== 'string' || !options.before)
                throw new TypeError('pass the name of the change and of the next step of the old code, as in ' +
                                    "run.patched('mail', {before: 'ship'})");
            namesCheck(options, ['before']);
            return patched(this.flow, name, options.before);
        });
    }

    /** @param {string} name @param {number | string | Date} until */
    sleep(name, until) {
        return this.#checked(() => {
            const detail = endWrite(until, 'a sleep');
            return this.flow.begin('sleep', name,
                                   (counted) => this.flow.waits.sleep(counted, detail));
        });
    }

    /** @param {string} name @param {WaitOptions} options */
    waitFor(name, options = {}) {
        return this.#checked(() => {
            const detail = deadlineWrite(options);
            if (options.step !== undefined)
                listCheck([name]);
            return this.flow.wait([name], options.step, detail, false);
        });
    }

    /** @param {any[]} given the names, in an array or not, and perhaps WaitOptions */
    waitAny(...given) {
        return this.#checked(() => {
            const hasOptions = given.length > 1 && typeof given.at(-1) !== 'string';
            const options = (hasOptions ? given.pop() : undefined) ?? {};
            const names = given.length === 1 ? given.flat() : given;
            listCheck(names);
            const last = String(names.at(-1));
            if (given.length > 1 && !hasOptions && /\D$/.test(last) && secondsOf(last) > 0)
                throw new TypeError(`waitAny takes its timeout as {timeout: '${last}'}. If that is ` +
                                    'the name of a signal, pass the names as an array');
            const detail = deadlineWrite(options);
            return this.flow.wait([...new Set(names)].sort(), options.step, detail, true);
        });
    }

    /** @param {unknown[]} args */
    startOver(...args) {
        return this.#checked(() => this.flow.startOver(args));
    }

    /** @param {string} name @param {import('./children/children.js').Callee} callee
     * @param {unknown[][]} calls @param {boolean} isMap @param {string} end @param {any[]} timers */
    childrenDo(name, callee, calls, isMap, end, timers) {
        return new Children(this.flow, name, callee, withTags(calls), isMap, end).do(this.clientGet, timers);
    }

    /** @param {string} name @param {unknown} task @param {unknown[][]} calls
     * @param {boolean} isMap @param {string} [end] the detail of the frame "call" */
    #children(name, task, calls, isMap, end = '') {
        const callee = calleeRead(task);
        if (end && callee.options.detached)
            throw new TypeError('until and timeout cannot stop children that are detached');
        if (calls.length > MAP_CHILDREN_MAX)
            throw new RangeError(
                `a map has at most ${MAP_CHILDREN_MAX} items, not ${calls.length}`);
        return Object.assign(
            this.flow.begin('call', name,
                            (counted, timers) => this.childrenDo(counted, callee, calls, isMap, end, timers)),
            {hasChildren: !callee.options.detached});
    }

    /** @param {string} name @param {unknown} task @param {unknown[]} args */
    call(name, task, ...args) {
        return this.#checked(() => this.#children(name, task, [args], false));
    }

    /** @param {string} name @param {unknown} task @param {Iterable<unknown>} items
     * @param {{until?: string, timeout?: number | string | Date}} [options] */
    map(name, task, items, options = {}) {
        return this.#checked(() => {
            const {until, timeout, ...rest} = Object(options);
            if (typeof options !== 'object' || Object.keys(rest).length > 0)
                throw new TypeError('run.map takes only {until, timeout}. Give other options to the task, as in ' +
                                    'run.map(name, task.options({…}), items), and bound a fan-out with limits');
            if (until != null && nameError(until))
                throw nameError(until);
            return this.#children(name, task, [...items].map((one) => [one]), true,
                                  deadlineWrite({timeout}) + (until == null ? '' : ` until=${until}#`));
        });
    }

    /** It throws at once, because the handler need not await it.
     * @param {string} name @param {any} task @param {unknown[]} args */
    undo(name, task, ...args) {
        try {
            if (typeof task !== 'string' && !(typeof task === 'function' && (task[CALLEE] || isMock(task))))
                throw new TypeError('an undo is what task() returns, or the name of a function, and takes no options()');
            this.flow.undoAdd(name, calleeRead(task), withTags([args])[0]);
        } catch (err) {
            throw refusal(this.flow.run, err);
        }
    }
}

module.exports = {Steps};
