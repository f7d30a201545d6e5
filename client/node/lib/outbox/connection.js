// SPDX-License-Identifier: MIT
// How the relay reaches a database. Each statement has a deadline. A connection that has failed does
// not go back to its pool, because it may lead to a server that has become a standby.
'use strict';
const {StintError} = require('../base/errors.js');
const {clearTimeout, setTimeout} = require('../base/real_timers.js');
const {adapterOf} = require('./adapters.js');

const STATEMENT_MS = 5000;

/** @typedef {import('./adapters.js').Execute} Execute */
/** `giveBack` is told whether the connection has failed.
 * @typedef {() => Promise<{db: any, giveBack: (hasFailed: boolean) => unknown}>} Borrow */

/** Returns undefined if the driver lends no connection that can be ended.
 * @param {any} given @returns {Borrow | undefined} */
function borrowerOf(given) {
    const pool = given.$client ?? given; // Drizzle shows its pool.
    if ('totalCount' in pool) // pg
        return async () => {
            const db = await pool.connect(), ignore = () => {};
            db.on('error', ignore); // The statement fails, too.
            return {db, giveBack(hasFailed) {
                db.release(hasFailed);
                db.off('error', ignore);
            }};
        };
    if (pool.getConnection && pool.execute) // mysql2
        return async () => {
            const db = await (pool.promise?.() ?? pool).getConnection();
            return {db, giveBack: (hasFailed) => hasFailed ? db.destroy() : db.release()};
        };
    if (pool.escapeLiteral || pool.beginTransaction)
        throw new TypeError('outbox takes a pool. On a single connection, the relay would see the ' +
                            'rows of transactions that have not committed');
    if (given.$queryRaw && given._engineConfig?.adapter?.provider === 'sqlite')
        throw new TypeError('Prisma has a single connection to SQLite, on which the relay would see the ' +
                            'rows of transactions that have not committed. Pass outbox an adapter with its own');
    if (['pg', 'mysql2'].includes(given.client?.driverName)) // Knex
        return async () => {
            const {client} = given, db = await client.acquireConnection();
            return {db, async giveBack(hasFailed) {
                if (hasFailed)
                    await (db.destroy ? db.destroy() : db.end());
                await client.releaseConnection(db);
            }};
        };
    if (['postgres', 'mysql'].includes(given.getDialect?.())) // Sequelize
        return async () => {
            const manager = given.connectionManager, db = await manager.getConnection({type: 'write'});
            return {db, giveBack: (hasFailed) =>
                hasFailed ? manager.destroyConnection(db) : manager.releaseConnection(db)};
        };
    return undefined;
}

/** Returns what runs the relay's statements. Throws TypeError.
 * @param {unknown} given @returns {Execute} */
function connectionOf(given) {
    adapterOf(given);
    const borrow = borrowerOf(given) ?? (async () => ({db: given, giveBack() {}}));
    return async (sql, params) => {
        let timer, hasFailed = true;
        const late = new Promise((_, reject) => {
            timer = setTimeout(() => reject(new StintError(
                'TIMEOUT', `the database has not answered for ${STATEMENT_MS / 1000} seconds`)),
            STATEMENT_MS);
        });
        const lent = borrow();
        try {
            const {db} = await Promise.race([lent, late]);
            const rows = await Promise.race([adapterOf(db)(sql, params), late]);
            hasFailed = false;
            return rows;
        } finally {
            clearTimeout(timer);
            lent.then(({giveBack}) => giveBack(hasFailed)).catch(() => {});
        }
    };
}

module.exports = {connectionOf};
