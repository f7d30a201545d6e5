// SPDX-License-Identifier: MIT
// Says who makes a change, for the audit log.
'use strict';
const {hostname, userInfo} = require('node:os');

// Returns the method, the user and the address of an entry.
function who() {
    try {
        return ['Node.js', userInfo().username, hostname()];
    } catch { // a container may have no name for its user
        return ['Node.js', 'unknown', hostname()];
    }
}

module.exports = {who};
