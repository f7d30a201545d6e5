// SPDX-License-Identifier: MIT
// Notices a transaction that a handler opens outside its steps, by the SQL that it sends. Only a
// warning depends on this.
'use strict';

const STATEMENT_BYTES_MAX = 128;
// PostgreSQL and MySQL both put five bytes before the text of a query.
const STATEMENT = /^[^]{5}(?:(begin|start transaction)|commit|rollback(?! to))\b/i;

/** @type {WeakMap<object, Set<object>>} for each run, its sockets with an open transaction */
const open = new WeakMap();

/** Is told what a run writes to a socket.
 * @param {object} run @param {object} socket @param {unknown} data @param {boolean} isInStep */
function statementNote(run, socket, data, isInStep) {
    const found = Buffer.isBuffer(data) && data.length <= STATEMENT_BYTES_MAX &&
        STATEMENT.exec(data.toString('latin1'));
    if (found && found[1] === undefined)
        open.get(run)?.delete(socket);
    else if (found && !isInStep)
        open.set(run, (open.get(run) ?? new Set()).add(socket));
}

/** Returns true once if the run has such a transaction.
 * @param {object} run */
function transactionTake(run) {
    return open.get(run)?.size > 0 && open.delete(run);
}

module.exports = {statementNote, transactionTake};
