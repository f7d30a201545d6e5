// SPDX-License-Identifier: MIT
// Reads the value of a session from outside its tasks.
'use strict';
const {StintError} = require('../base/errors.js');
const {limitRoute} = require('./limits.js');
const {objectRead} = require('./status.js');

/** Returns undefined if the key has no value.
 * @param {import('../connection/routing.js').Groups} groups @param {string} group
 * @param {string} limit */
async function sessionRead(groups, group, limit) {
    const ask = () => groups.caller.call('session', limitRoute(groups, group, limit), [limit]);
    let reply;
    while ((reply = await ask())[1] === 'MOVED')
        await groups.refresh(group);
    const {locked, result} = objectRead(reply[2]);
    if (locked !== undefined)
        throw new StintError('NOAUTH', `the session ${limit} is ${locked}`);
    return result;
}

module.exports = {sessionRead};
