// SPDX-License-Identifier: MIT
// The loop for procedures, the verbs that steer their client through a job of many calls.
// lua/base/procedure.lua describes the replies.
'use strict';

/** @typedef {(ask: any[], nowUs: number) => string[] | Promise<string[]>} Answerer */

/** Yields what each call tells. The part '' is the fleet.
 * @param {import('./scripts.js').Caller} caller
 * @param {import('./verbs.js').Verb} verb @param {string} first the part of the first call
 * @param {string[]} request @param {Answerer} answer
 * @returns {AsyncGenerator<any[]>} */
async function* procedureRun(caller, verb, first, request, answer = () => []) {
    /** @param {any[]} ask */
    const call = ([name, to, ...args]) => caller.call(name, to || null, args).then(
        (reply) => ['OK', ...reply.slice(1).flat(Infinity)],
        (err) => [String(err.code), err.message]);
    let part = first, state = '', answers = /** @type {string[][]} */ ([]);
    for (;;) {
        const [nowUs, word, next, nextState, told, asks] = await caller.call(verb, part || null,
            [state, ...[request, ...answers].flatMap((words) => [`${words.length}`, ...words])]);
        yield told;
        if (word === 'DONE')
            return;
        answers = await Promise.all(asks.map(
            (/** @type {any[]} */ ask) => word === 'CALL' ? call(ask) : answer(ask, Number(nowUs))));
        [part, state] = [next, nextState];
    }
}

module.exports = {procedureRun};
