// SPDX-License-Identifier: MIT
// Runs one statement over the application's own driver, through its public interface.
'use strict';
const {optionalPackage} = require('../base/files.js');

/** Takes a statement with a ? for each parameter, and the parameters. Returns the rows, as objects or
 * as arrays. Only a synchronous driver returns no promise.
 * @typedef {(sql: string, params: string[]) => any} Execute */

const packages = new Map();

/** @param {'drizzle-orm' | 'kysely'} name */
function packageOf(name) {
    if (!packages.get(name))
        packages.set(name, optionalPackage(name));
    if (!packages.get(name))
        throw new TypeError(`the outbox cannot load ${name}: pass it an adapter`);
    return packages.get(name);
}

function drizzleOrm() {
    return packageOf('drizzle-orm');
}

/** Returns the strings that a tagged template would get.
 * @param {string} sql */
function template(sql) {
    const raw = sql.split('?');
    return Object.assign([...raw], {raw});
}

/** @param {string} sql */
function numbered(sql) {
    let n = 0;
    return sql.replaceAll('?', () => `$${++n}`);
}

/** @param {string} sql */
function hasRows(sql) {
    return /^(select|show) /.test(sql);
}

// mysql2 returns the rows and their fields, also through Knex and Drizzle.
async function withoutFields(promise) {
    const result = await promise;
    return Array.isArray(result?.[0]) ? result[0] : result;
}

function drizzle(db, sql, params) {
    const statement = drizzleOrm().sql(template(sql), ...params);
    return 'execute' in db ? withoutFields(db.execute(statement))
                           : db[hasRows(sql) ? 'all' : 'run'](statement); // SQLite
}

function kysely(db, sql, params) {
    return packageOf('kysely').sql(template(sql), ...params).execute(db);
}

function mysql2(db, sql, params) {
    const promised = db.promise?.() ?? db;
    return withoutFields(params.length > 0 ? promised.execute(sql, params) : promised.query(sql));
}

function sequelize(db, sql, params, transaction) {
    return db.query(numbered(sql), {
        type: hasRows(sql) ? 'SELECT' : 'RAW', useMaster: true, logging: false,
        ...params.length > 0 && {bind: params}, ...transaction && {transaction}});
}

/** Each driver is known by some of its methods. The first that fits counts.
 * @type {[string[], (db: any, sql: string, params: string[]) => unknown][]} */
const ADAPTERS = [
    [['$queryRaw'], (db, sql, params) => db.$queryRaw(template(sql), ...params)], // Prisma
    [['raw', 'transaction'], (db, sql, params) => withoutFields(db.raw(sql, params))], // Knex
    [['selectFrom', 'insertInto'], kysely],
    [['select', 'insert'], drizzle],
    [['query', 'getQueryInterface'], sequelize],
    [['afterCommit', 'rollback'], (tx, sql, params) => sequelize(tx.sequelize, sql, params, tx)],
    [['unsafe', 'call'], (db, sql, params) => db.unsafe(numbered(sql), params)], // postgres.js
    [['query', 'execute'], mysql2],
    [['query'], (db, sql, params) => db.query(numbered(sql), params)], // pg
    [['call'], (db, sql, params) => db(sql, params)]]; // an adapter of the application

/** Returns true for Drizzle on a driver such as better-sqlite3, whose transactions await nothing.
 * @param {any} db */
function isSynchronous(db) {
    return db?.resultKind === 'sync';
}

/** @param {any} db @returns {Execute} */
function adapterOf(db) {
    if (db?.orm && db.sql)
        throw new TypeError('the outbox does not support Prisma 8: pass an adapter, which runs a ' +
                            'statement within its transaction');
    const [, run] = ADAPTERS.find(([methods]) =>
        methods.every((name) => typeof db?.[name] === 'function')) ?? [];
    if (run === undefined)
        throw new TypeError('the outbox takes a pool, a client, a transaction or an adapter');
    return isSynchronous(db) ? (sql, params) => run(db, sql, params) : async (sql, params) => {
        const result = /** @type {any} */ (await run(db, sql, params));
        return result?.rows ?? result;
    };
}

/** Returns the name of a connection's database, if its driver shows that without a statement, or
 * else ''.
 * @param {any} given @returns {string} */
function nameOf(given) {
    if (given.$queryRaw || given.selectFrom) // Prisma and Kysely hide their settings.
        return '';
    const db = given.session?.client ?? given.sequelize ?? given; // Drizzle, Sequelize
    const settings = [db, db.options, db.config, db.connection?.config, db.client?.config?.connection];
    return settings.map((one) => one?.database).find((name) => typeof name === 'string') ?? '';
}

/** Calls `wake` after the commit, if the driver tells of that. Knex and Sequelize do.
 * @param {any} db @param {() => unknown} wake */
function afterCommit(db, wake) {
    let outermost = db;
    if (db.afterCommit && db.sequelize) {
        while (outermost.parent)
            outermost = outermost.parent;
        outermost.afterCommit(wake);
    }
    while (outermost.isTransaction && outermost.parentTransaction)
        outermost = outermost.parentTransaction;
    if (outermost.isTransaction)
        outermost.executionPromise?.then(wake, () => {});
}

module.exports = {adapterOf, afterCommit, drizzleOrm, isSynchronous, nameOf};
