// SPDX-License-Identifier: MIT
// Tells Redis which databases get rows, and which are relayed, so that `doctor` can name one without a
// relay. Nobody waits for that, or fails by it.
'use strict';
const {GROUPS} = require('../base/option_names.js');
const {defaultClient} = require('../client/default_client.js');

const AGAIN_MS = 30000; // after a failure, and from one call of a relay to the next
const COVER_MS = '120000';

/** @type {Map<string, number>} by step and database */
const due = new Map();

/** @param {'raise' | 'cover'} step @param {string} name */
async function tell(step, name) {
    const key = `${step} ${name}`, now = performance.now();
    if (!name || now < (due.get(key) ?? now))
        return;
    due.set(key, now + AGAIN_MS);
    try {
        await defaultClient()[GROUPS]().timed().caller.call(
            'fleet_notice', null, [step, 'outbox', name, ...step === 'raise' ? ['0', ''] : [COVER_MS]]);
        if (step === 'raise')
            due.set(key, Infinity);
    } catch {
        // A later call tries again.
    }
}

/** @param {string} database */
const rowNote = (database) => void tell('raise', database);
/** @param {string} database */
const relayNote = (database) => void tell('cover', database);

module.exports = {relayNote, rowNote};
