// SPDX-License-Identifier: MIT
// Says why a task does not run. The script why writes the sentences. This module makes the
// calls that it asks for, and adds the errors, which may be encrypted.
'use strict';
const {StintError} = require('../base/errors.js');
const {memory} = require('../connection/testing_switch.js');
const {outcomeRead} = require('./status.js');

/** @typedef {import('../connection/scripts.js').Caller} Caller */

/** Returns the answer of the script.
 * @param {Caller} caller @param {string} part @param {string} id
 * @param {'text' | 'first'} wanted @param {string[]} more
 * @returns {Promise<any[]>} */
async function inquire(caller, part, id, wanted, more = []) {
    const ask = (...args) => caller.call('why', part, [`${part}/${id}`, wanted, ...args]);
    let reply = await ask('', ...more);
    while (reply[1] === 'NEXT') {
        const [, , verb, to, args] = reply;
        reply = await caller.call(verb, to || null, args).catch((err) => {
            if (to === part || !(to || ['UNREACHABLE', 'UNKNOWN'].includes(err.code)))
                throw err;
            return ask(args.at(-1), 'away');
        });
    }
    if (reply[1] !== wanted.toUpperCase())
        throw new StintError('PROTOCOL',
            'Stint\'s functions in Redis give no reasons: run stint library load');
    return reply.slice(2);
}

/** Returns the error in an outcome, or '' if none can be read.
 * @param {string} payload */
function errorRead(payload) {
    try {
        return outcomeRead(payload).error ?? '';
    } catch {
        return ''; // The key file cannot be read.
    }
}

/** @param {Caller} caller @param {string} part @param {string} id */
async function whyRead(caller, part, id) {
    const only = memory.active ? ['only', memory.active.functions()] : [];
    const [status, ahead, ended, pieces] = await inquire(caller, part, id, 'text', only).catch((err) => {
        throw err.code === 'NOTFOUND' ? new StintError('NOTFOUND', `there is no task ${id}`) : err;
    });
    const sentences = [];
    let said = '';
    for (const [text, need, payload] of pieces) {
        const error = errorRead(payload);
        if (payload === '') {
            sentences.push(text);
        } else if (need === 'MUST' || !said.includes(error)) {
            said = need === 'MUST' ? error : said;
            sentences.push(`${text}${error && `: ${error}`}${/[.!?\n]$/.test(error) ? '' : '.'}`);
        }
    }
    return {id, status, reason: sentences.join(' '), ahead: ahead ? Number(ahead) : null,
            about_s: ended ? Math.round(ahead * 600 / ended) / 10 : null};
}

module.exports = {inquire, whyRead};
