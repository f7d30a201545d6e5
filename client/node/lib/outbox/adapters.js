// SPDX-License-Identifier: MIT
// Runs one statement over the application's own driver, through its public interface.
'use strict';
const {optionalPackage} = require('../base/files.js');

/** Takes a statement with a ? for each parameter, and the parameters. Returns the rows as objects.
 * @typedef {(sql: string, params: string[]) => Promise<any>} Execute */

let drizzleOrm;

/** Returns the strings that a tagged template would get.
 * @param {string} sql */
function template(sql) {
    const raw = sql.split('?');
    return Object.assign([...raw], {raw});
}

function drizzle(db, sql, params) {
    drizzleOrm ??= optionalPackage('drizzle-orm');
    if (drizzleOrm === null)
        throw new TypeError('the outbox cannot load drizzle-orm: pass it an adapter');
    const method = 'execute' in db ? 'execute' : sql.startsWith('select') ? 'all' : 'run'; // SQLite
    return db[method](drizzleOrm.sql(template(sql), ...params));
}

function mysql2(db, sql, params) {
    const promised = db.promise?.() ?? db;
    return params.length > 0 ? promised.execute(sql, params) : promised.query(sql);
}

function pg(db, sql, params) {
    let n = 0;
    return db.query(sql.replaceAll('?', () => `$${++n}`), params);
}

/** Each driver is known by some of its methods. The first that fits counts.
 * @type {[string[], (db: any, sql: string, params: string[]) => unknown][]} */
const ADAPTERS = [
    [['$queryRaw'], (db, sql, params) => db.$queryRaw(template(sql), ...params)], // Prisma
    [['raw', 'transaction'], (db, sql, params) => db.raw(sql, params)], // Knex
    [['select', 'insert'], drizzle],
    [['query', 'execute'], mysql2],
    [['query'], pg],
    [['call'], (db, sql, params) => db(sql, params)]]; // an adapter of the application

/** @param {any} db @returns {Execute} */
function adapterOf(db) {
    const [, run] = ADAPTERS.find(([methods]) =>
        methods.every((name) => typeof db?.[name] === 'function')) ?? [];
    if (run === undefined)
        throw new TypeError('the outbox takes a pool, a client, a transaction or an adapter');
    return async (sql, params) => {
        const result = /** @type {any} */ (await run(db, sql, params));
        return result?.rows ?? (Array.isArray(result?.[0]) ? result[0] : result);
    };
}

/** Calls `wake` after the commit, if the driver tells of that. Only Knex does.
 * @param {any} db @param {() => unknown} wake */
function afterCommit(db, wake) {
    let outermost = db;
    while (outermost.isTransaction && outermost.parentTransaction)
        outermost = outermost.parentTransaction;
    if (outermost.isTransaction)
        outermost.executionPromise?.then(wake, () => {});
}

module.exports = {adapterOf, afterCommit};
