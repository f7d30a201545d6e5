// SPDX-License-Identifier: MIT
// The table of the outbox as a model of Drizzle.
'use strict';
const {drizzleOrm} = require('./adapters.js');
const {STATEMENTS} = require('./statements.js');

/** See index.d.cts.
 * @param {any} core */
function outboxTable(core) {
    const {sql} = drizzleOrm(), {text} = core;
    const big = (/** @type {string} */ name) => core.bigint(name, {mode: 'number'});
    if (core.pgTable) {
        const {created, token} = STATEMENTS.postgresql;
        return core.pgTable('stint_outbox', {
            id: big('id').primaryKey().generatedAlwaysAsIdentity(), task: text('task').notNull(),
            token: text('token').notNull().default(sql.raw(token)),
            createdMs: big('created_ms').notNull().default(sql.raw(created)),
            sentMs: big('sent_ms'), error: text('error')});
    }
    if (core.mysqlTable) {
        const {created, token} = STATEMENTS.mysql;
        return core.mysqlTable('stint_outbox', {
            id: big('id').primaryKey().autoincrement(), task: core.longtext('task').notNull(),
            token: core.varchar('token', {length: 64}).notNull().default(sql.raw(`(${token})`)),
            createdMs: big('created_ms').notNull().default(sql.raw(created)),
            sentMs: big('sent_ms'), error: text('error')});
    }
    if (!core.sqliteTable)
        throw new TypeError('outboxTable takes drizzle-orm/pg-core, mysql-core or sqlite-core');
    const {created, token} = STATEMENTS.sqlite, {integer} = core;
    return core.sqliteTable('stint_outbox', {
        id: integer('id').primaryKey({autoIncrement: true}), task: text('task').notNull(),
        token: text('token').notNull().default(sql.raw(`(${token})`)),
        createdMs: integer('created_ms').notNull().default(sql.raw(created)),
        sentMs: integer('sent_ms'), error: text('error')});
}

module.exports = {outboxTable};
