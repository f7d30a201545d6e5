// SPDX-License-Identifier: MIT
// Puts into words why a connection was lost.
'use strict';

/** node-redis 5 fails with a TypeError of its own if a socket goes while it is set up.
 * @param {unknown} err */
function isDriverFault(err) {
    return err instanceof TypeError && err.message.startsWith('Cannot read propert');
}

// Of several addresses, it returns the reason of the first.
function reasonOf(err) {
    const first = err?.errors?.[0] ?? err;
    if (isDriverFault(first))
        return 'the connection was closed while it was set up';
    return first?.message || first?.code || String(err);
}

module.exports = {isDriverFault, reasonOf};
