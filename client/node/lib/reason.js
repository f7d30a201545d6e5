// SPDX-License-Identifier: MIT
// Puts into words why a connection was lost.

/** node-redis 5 fails with a TypeError of its own if a socket goes while it is set up.
 * @param {unknown} err */
export function isDriverFault(err) {
    return err instanceof TypeError && err.message.startsWith('Cannot read propert');
}

// Of several addresses, it returns the reason of the first.
export function reasonOf(err) {
    const first = err?.errors?.[0] ?? err;
    if (isDriverFault(first))
        return 'the connection was closed while it was set up';
    return first?.message || first?.code || String(err);
}
