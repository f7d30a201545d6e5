// SPDX-License-Identifier: MIT
// The outbox, with each driver on its databases. tests/system/databases.sh starts these. Most tests
// do the passes of the relay themselves.
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs';
import {createRequire} from 'node:module';
import path from 'node:path';
import {after, afterEach, before, describe, it} from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';

import * as stint from '../index.js';
import {ship} from './outbox_tasks.mjs';
import {Server} from './server.mjs';

const require = createRequire(import.meta.url);
const {jsonRead} = require('../lib/base/json.js');
const {adapterOf} = require('../lib/outbox/adapters.js');
const {dutiesLeave, dutiesStart, outboxes} = require('../lib/outbox/outbox.js');

const server = new Server();
const MYSQL = {socketPath: process.env.MYSQL_UNIX_PORT, database: 'test'};
const pool = new (require('pg').Pool)(), mysql = require('mysql2/promise').createPool(MYSQL);
const sqlite = require('@libsql/client').createClient({url: `file:${server.folder}/db`});
const SQL = {postgresql: adapterOf(pool), mysql: adapterOf(mysql),
             sqlite: async (text) => (await sqlite.execute(text)).rows};
const closers = [() => pool.end(), () => mysql.end(), () => sqlite.close()];
let client, outbox, sql;

before(async () => {
    await server.start();
    stint.setDefaultClient(client = new stint.Client(server.url));
});
afterEach(dutiesLeave);
after(async () => {
    await client.close();
    await server.stop();
    await Promise.all(closers.map((close) => close()));
});

async function begin(database = 'postgresql', db = pool) {
    sql = (text) => SQL[database](text, []);
    await sql('drop table if exists stint_outbox');
    await sql(await server.stint('outbox', 'schema', database));
    await server.cli('FLUSHALL');
    await client.close();
    stint.setDefaultClient(client = new stint.Client(server.url));
    outboxes.clear();
    outbox = stint.outbox(db);
}

function insert(...tasks) {
    return sql(`insert into stint_outbox (task) values ${tasks.map((one) =>
        `('${typeof one === 'string' ? one : JSON.stringify({function: 'ship', ...one})}')`)}`);
}

async function relay(secondsLater = 0) {
    const ms = secondsLater * 1000;
    if (ms > 0)
        await sql(`update stint_outbox set sent_ms = sent_ms - ${ms}, created_ms = created_ms - ${ms}`);
    await outbox.relay();
}

// Returns the first argument of each task, in the order of the queue.
async function queued() {
    const ids = (await server.cli('ZRANGE', '{stint:main}:queued:5', '0', '-1')).match(/\S+/g) ?? [];
    return Promise.all(ids.map(async (id) => (await client.taskStatus(`main/${id}`)).args[0]));
}

async function errors() {
    return (await sql('select error from stint_outbox order by id')).map(({error}) => error);
}

function taskWith(name, validate) {
    return stint.task(name, {schema: [{'~standard': {version: 1, vendor: 'test', validate}}]}, () => {});
}

function doctor() {
    return server.stint('doctor').catch((err) => err.stdout);
}

async function until(holds) {
    for (const end = Date.now() + 120000; !await holds(); await sleep(20))
        assert.ok(Date.now() < end, 'it takes too long');
}

// ---- Drivers ----------------------------------------------------------------

// Returns a function that calls its argument in a transaction, on a connection of the pool.
function byHand(connect) {
    return async (body) => {
        const tx = await connect();
        await tx.query('begin');
        await body(tx).then(() => tx.query('commit'), () => tx.query('rollback'));
        tx.release();
    };
}

function knex(name, connection, postProcessResponse) {
    const db = require('knex')({client: name, connection, postProcessResponse});
    closers.push(() => db.destroy());
    return [db, (body) => db.transaction(body)];
}

// As postgres.js does with its option `camel`.
function camelCased(result) {
    const camel = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase());
    return result.rows.map((row) =>
        Object.fromEntries(Object.entries(row).map(([name, value]) => [camel(name), value])));
}

function drizzle(name, driver) {
    const db = require(`drizzle-orm/${name}`).drizzle(driver);
    return [db, (body) => db.transaction(body)];
}

function kysely(dialect) {
    const db = new (require('kysely').Kysely)({dialect});
    return [db, (body) => db.transaction().execute(body)];
}

function sequelize(dialect, options) {
    const db = new (require('sequelize').Sequelize)({dialect, logging: false, ...options});
    closers.push(() => db.close());
    return [db, (body) => db.transaction(body)];
}

function postgresJs() {
    const postgres = require('postgres').default, db = postgres({transform: postgres.camel});
    closers.push(() => db.end());
    return [db, (body) => db.begin(body)];
}

function prismaOn(provider, adapter) {
    const cwd = mkdtempSync(path.join(server.folder, 'prisma')), schema = path.join(cwd, 'schema.prisma');
    const program = require.resolve('prisma/build/index.js');
    symlinkSync(path.join(program, '../../..'), path.join(cwd, 'node_modules'));
    writeFileSync(schema, `generator client {
        provider = "prisma-client-js"
        output = "prisma"
    }
    datasource db {
        provider = "${provider}"
    }`);
    // With these, it neither downloads engines that it does not need, nor asks for updates.
    execFileSync('node', [program, 'generate', '--schema', schema], {cwd, env: {
        ...process.env, CHECKPOINT_DISABLE: '1', PRISMA_SCHEMA_ENGINE_BINARY: '/bin/true',
        HOME: server.folder}});
    return new (require(path.join(cwd, 'prisma')).PrismaClient)({adapter});
}

function prisma() {
    const db = prismaOn('postgresql', new (require('@prisma/adapter-pg').PrismaPg)({}));
    closers.push(() => db.$disconnect());
    return [db, (body) => db.$transaction(body, {maxWait: 120000, timeout: 120000})];
}

describe('only a commit queues, and a row is sent again before it is deleted', () => {
    for (const [name, database, open] of [
        ['pg', 'postgresql', () => [pool, byHand(() => pool.connect())]],
        ['mysql2', 'mysql', () => [mysql, byHand(() => mysql.getConnection())]],
        ['mysql2 with callbacks', 'mysql', () => [mysql.pool, byHand(() => mysql.getConnection())]],
        ['Knex', 'postgresql', () => knex('pg', {})],
        ['Knex and renamed columns', 'postgresql', () => knex('pg', {}, camelCased)],
        ['Knex', 'mysql', () => knex('mysql2', MYSQL)],
        ['Drizzle', 'postgresql', () => drizzle('node-postgres', pool)],
        ['Drizzle', 'mysql', () => drizzle('mysql2', mysql)],
        ['Drizzle', 'sqlite', () => drizzle('libsql', sqlite)],
        ['Kysely', 'postgresql', () => kysely(new (require('kysely').PostgresDialect)({pool}))],
        ['Kysely', 'mysql', () => kysely(new (require('kysely').MysqlDialect)({pool: mysql.pool}))],
        ['Sequelize', 'postgresql', () => sequelize('postgres', {host: process.env.PGHOST})],
        ['Sequelize', 'mysql', () => sequelize('mysql', {database: 'test', dialectOptions: MYSQL})],
        ['postgres.js', 'postgresql', postgresJs],
        ['rows as arrays', 'sqlite', () => [
            async (sql, args) => (await sqlite.execute({sql, args})).rows.map((row) => Array.from(row)),
            drizzle('libsql', sqlite)[1]]],
        ['Prisma', 'postgresql', prisma],
        ['an own adapter', 'sqlite', () => [
            (text, args) => sqlite.execute({sql: text, args}), async (body) => {
                const tx = await sqlite.transaction('write');
                await body((text, args) => tx.execute({sql: text, args}))
                    .then(() => tx.commit(), () => tx.rollback());
            }]]])
        it(`with ${name} on ${database}`, async () => {
            const [db, transaction] = open(), text = 'ü🙂 $1 ? \\ \'';
            await begin(database, db);
            await transaction(async (tx) => {
                await ship.delayIn(tx, 'rolled back');
                throw new Error('on purpose');
            }).catch((err) => assert.equal(err.message, 'on purpose'));
            await transaction(async (tx) => {
                await ship.delayIn(tx, text);
                await relay();
                assert.deepEqual(await queued(), []);
            });
            await insert('[]', {args: [2]});
            await relay();
            assert.deepEqual(await queued(), [text, 2]);
            await server.cli('DEL', ...(await server.cli('KEYS', '{stint:main}*')).match(/\S+/g));
            await relay(10);
            assert.deepEqual(await errors(), [null, 'task: must be a JSON object', null]);
            await relay(10);
            assert.deepEqual(await queued(), [text, 2]);
            assert.deepEqual(await errors(), ['task: must be a JSON object']);
        });
});

// ---- Rules ------------------------------------------------------------------

describe('the outbox', () => {
    it('writes the rows of both packages', async () => {
        await begin();
        const file = new URL('../../../tests/vectors/outbox.json', import.meta.url);
        for (const {options, args, row} of jsonRead(readFileSync(file, 'utf8'))) {
            await ship.options(options).delayIn(pool, ...args);
            const [{task}] = await sql('delete from stint_outbox returning task');
            assert.deepEqual(jsonRead(task), row);
        }
        await assert.rejects(ship.delayIn(7), /takes a pool/);
        await assert.rejects(ship.delayIn(pool, NaN), {name: 'Refused'});
        assert.throws(() => stint.outbox(pool, {period: -1}), {name: 'Refused'});
    });

    it('needs no Redis and no driver', () => {
        const index = fileURLToPath(new URL('../index.cjs', import.meta.url));
        assert.equal(execFileSync('node', ['-e', `require(${JSON.stringify(index)})
            .task('f', () => {}).delayIn((sql, [, task]) => console.log(task))`],
        {env: {PATH: process.env.PATH}, encoding: 'utf8'}), '{"function":"f","args":[],"vars":{}}\n');
    });

    it('lets the options of a row win over those of the function', async () => {
        await begin();
        const sweep = stint.task('sweep', {period: 5, repeats: 0, group: 'g'}, () => {});
        await insert({id: 'a'}, {id: 'b', retry_failed: 1, group: 'g'}, {id: 'c', function: 'unknown'},
                     {id: 'd', retry_failed: null}, {id: 'e', function: 'sweep', group_name: 'h'});
        await sweep.options({id: 'f'}).delayIn(pool);
        await relay();
        const tasks = await Promise.all([...'abcdef'].map((id) => client.taskStatus(id)));
        assert.deepEqual(tasks.map((t) => [t.retry_failed, t.group_name, t.repeats].join()),
                         ['3,main,1', '1,g,1', '0,main,1', '3,main,1', '0,h,1', '0,g,1']);
    });

    it('counts a relative time from the insert, and calls the hooks there', async () => {
        await begin();
        let tenant = 'a';
        const unhook = stint.onQueue(() => ({tenant, n: 1}));
        const job = await ship.options({start_time: '+3h', stop_time: '+4h', context: {n: 2}})
            .delayIn(pool);
        tenant = 'of the relay';
        await relay(3600).finally(unhook);
        const task = await job.status();
        const hours = (name) => Math.round((new Date(task[name]) - new Date(task.queued_time)) / 36e5);
        assert.deepEqual([hours('start_time'), hours('stop_time'), task.context],
                         [2, 3, {tenant: 'a', n: 2}]);
    });

    it('tells a repeat from another task with its id', async () => {
        await begin();
        await insert({id: 'a', args: [1]});
        await relay();
        await sql('update stint_outbox set sent_ms = null');
        await insert({id: 'a', args: [1]}, {id: 'b', args: [2]}, {timeout: -1}, '{');
        await relay();
        assert.deepEqual(await queued(), [1, 2]);
        assert.deepEqual((await errors()).map((text) => text?.split(':')[0]),
                         [undefined, 'id', undefined, 'timeout', 'task']);
    });

    it('does not run an absorbed row when it is sent again', async () => {
        await begin();
        await server.stint('group', 'main', '--parts', '4');
        const owner = await ship.options({unique: true}).delay(1);
        const job = await ship.options({unique: true}).delayIn(pool, 1);
        await relay();
        await owner.stop();
        await relay(10);
        assert.deepEqual(await errors(), []);
        await assert.rejects(job.result(), {name: 'TaskFailed'});
        assert.equal(job.id, owner.id);
    });

    it('sends a row to the part of its customer', async () => {
        await begin();
        await server.stint('group', 'main', '--parts', '4');
        const job = await ship.options({limits: ['api/acme'], unique: true}).delayIn(pool, 1), {id} = job;
        await relay();
        await relay(10);
        assert.deepEqual(await errors(), []);
        assert.equal((await job.status()).id, id);
    });

    it('takes a task that has outlived its receipt for sent', async () => {
        await begin();
        await insert({id: 'a', args: [1]}, {args: [2]});
        await relay();
        await sql('update stint_outbox set sent_ms = null where id = 2');
        await server.cli('HDEL', '{stint:main}:settings', 'ids');
        await relay(10);
        assert.deepEqual([await queued(), await errors()], [[1, 2], []]);
    });

    it('holds no row for a full limit, over many pages', async () => {
        await begin();
        await client.setLimit('one', {running: 1, waiting: 1});
        await insert({depends_on: ['lost']},
                     ...Array.from({length: 510}, (_, i) => ({args: [i], id: `t${i}`, limits: ['one']})),
                     {id: 'child', depends_on: ['t509']});
        await relay(60);
        assert.deepEqual((await errors()).filter(Boolean), ['depends_on: there is no task lost']);
        assert.equal((await client.taskStatus('child')).kind, 'waiting');
    });

    it('reads few bytes at a time', async () => {
        const read = [];
        await begin('sqlite', async (text, args) => {
            const {rows} = await sqlite.execute({sql: text, args});
            if (text.includes('token, task'))
                read.push(rows.length);
            return rows;
        });
        await insert(...Array(6).fill({args: ['x'.repeat(1e6)]}));
        await relay();
        assert.deepEqual(read, [4, 2]);
    });

    it('encrypts a row, which waits for its key', async (t) => {
        const use = (...ids) => writeFileSync(
            process.env.STINT_KEY_FILE = path.join(server.folder, `keys${ids.join('')}`),
            `unique ${'a'.repeat(64)}\n${ids.map((id) => `${id} ${id.repeat(64)}\n`).join('')}`);
        t.after(() => delete process.env.STINT_KEY_FILE);
        await begin();
        use('1');
        await ship.delayIn(pool, 'secret');
        await insert({args: ['plain']});
        assert.doesNotMatch(JSON.stringify(await sql('select * from stint_outbox')), /secret/);
        use('2');
        dutiesStart();
        await until(async () => /encrypted with key 1, which/.test(await doctor()));
        assert.match(await server.cli('HGET', '{stint:main}:settings', 'outbox'), / 0 1 a row is/);
        // Its lease has ended, so that a process with the key can take it.
        await until(async () => /^\w+ \w+ 0 /.test(await server.cli('HGET', '{stint:main}:settings', 'outbox')));
        use('2', '1');
        await until(async () => (await queued()).join() === 'plain,secret');
    });

    it('refuses connections that see what is not committed', async () => {
        const dirty = require('mysql2/promise').createPool({...MYSQL, connectionLimit: 1});
        closers.push(() => dirty.end());
        await dirty.query('set session transaction isolation level read uncommitted');
        await begin('mysql', dirty);
        await assert.rejects(relay(), /READ UNCOMMITTED/);
        assert.throws(() => stint.outbox(new (require('pg').Client)()), /takes a pool/);
    });

    it('inserts within a synchronous transaction, or throws there', async () => {
        const db = require('drizzle-orm/sql-js').drizzle(new (await require('sql.js')()).Database());
        await begin('sqlite', db);
        db.run(await server.stint('outbox', 'schema', 'sqlite'));
        const typed = taskWith('typed', (value) => value > 0 ? {value} : {issues: [{message: 'no'}]});
        const slow = taskWith('slow', async (value) => ({value}));
        for (const [fail, error] of [[(tx) => slow.delayIn(tx, 1), /asynchronous schema/],
                                     [(tx) => typed.delayIn(tx, 0), {name: 'Refused'}],
                                     [(tx) => ship.delayIn(tx, NaN), {name: 'Refused'}]])
            assert.throws(() => db.transaction((tx) => {
                ship.delayIn(tx, 'rolled back');
                fail(tx);
            }), error);
        db.transaction((tx) => void typed.options({priority: 5}).delayIn(tx, 1));
        await relay();
        assert.deepEqual(await queued(), [1]);
    });

    it('inserts a task with a schema before its transaction can end', async () => {
        await begin();
        const checked = taskWith('checked', (value) => ({value}));
        const [, transaction] = drizzle('node-postgres', pool);
        for (const call of [checked, checked.options({unique: true})]) {
            let inserted, nStatements = 0;
            await assert.rejects(transaction((tx) => Promise.all([
                Promise.reject(new Error('no stock')), inserted = call.delayIn(tx, 1)])), /no stock/);
            await inserted;
            inserted = call.delayIn(() => nStatements++, 1);
            assert.equal(nStatements, 1);
            await inserted;
        }
        await assert.rejects(taskWith('late', () => Promise.reject(new Error('unheard'))).delayIn(pool, 1),
                             /late has an asynchronous schema/);
        assert.deepEqual(await errors(), []);
    });

    it('throws away a connection that has failed, or is silent', async () => {
        const single = new (require('pg').Pool)({max: 1});
        closers.push(() => single.end());
        await begin('postgresql', require('drizzle-orm/node-postgres').drizzle(single));
        await insert({args: [1]});
        await single.query('set default_transaction_read_only = on'); // as on a standby
        await assert.rejects(relay(), /read-only/);
        const silent = await single.connect();
        silent.query = () => new Promise(() => {});
        silent.release();
        dutiesStart();
        await until(async () => (await sql('select sent_ms from stint_outbox'))[0].sent_ms);
        assert.deepEqual(await queued(), [1]);
    });

    it('turns a disabled schedule into a pause', async () => {
        await begin();
        await client.schedule('stint.outbox', 'stint.outbox', {period: 1});
        await client.disableTask('stint.outbox');
        await insert({args: [1]});
        dutiesStart();
        await until(async () => /its relay is paused/.test(await doctor()));
        assert.deepEqual(await queued(), []);
        await server.stint('outbox', 'resume');
        await until(async () => (await queued()).length > 0);
        await assert.rejects(client.taskStatus('stint.outbox'), {code: 'NOTFOUND'});
    });

    for (const [database, core, credentials] of [
        ['postgresql', 'pg', {host: process.env.PGHOST, database: process.env.PGDATABASE, ssl: false}],
        ['sqlite', 'sqlite', {url: `file:${server.folder}/db`}]])
        it(`is a table like any other to drizzle-kit on ${database}`, async () => {
            const cwd = path.join(server.folder, database);
            const modules = path.dirname(path.dirname(require.resolve('drizzle-kit')));
            mkdirSync(cwd);
            symlinkSync(modules, path.join(cwd, 'node_modules'));
            writeFileSync(path.join(cwd, 'schema.cjs'), `exports.stintOutbox = require(${
                JSON.stringify(require.resolve('../index.cjs'))})
                .outboxTable(require('drizzle-orm/${core}-core'));`);
            writeFileSync(path.join(cwd, 'drizzle.config.json'), JSON.stringify(
                {dialect: database, schema: 'schema.cjs', dbCredentials: credentials}));
            const push = () => execFileSync('node', [path.join(modules, 'drizzle-kit/bin.cjs'), 'push',
                                                     '--verbose'], {cwd, encoding: 'utf8'});
            await begin(database, database === 'sqlite' ? drizzle('libsql', sqlite)[0] : pool);
            await insert({args: [1]});
            const said = push();
            await relay();
            assert.deepEqual(await queued(), [1], said);
            await sql('drop table stint_outbox');
            push();
            assert.match(push(), /No changes detected/);
            if (database === 'postgresql') // For SQLite, it adds NOT NULL to the primary key once.
                assert.doesNotMatch(said, /stint_outbox/);
            await insert({args: [2]});
            await relay();
            assert.deepEqual(await queued(), [1, 2]);
        });

    it('refuses Prisma on SQLite, and Prisma 8', async () => {
        const adapter = {provider: 'sqlite', adapterName: 'never connected'};
        assert.throws(() => stint.outbox(prismaOn('sqlite', adapter)), /single connection to SQLite/);
        await assert.rejects(ship.delayIn({orm: {}, sql: {}, query() {}, execute() {}}, 1), /Prisma 8/);
    });

    it('is named by doctor while no worker relays its database', async () => {
        await begin();
        await pool.query('create database abandoned');
        const other = new (require('pg').Pool)({database: 'abandoned'});
        closers.push(() => other.end());
        await other.query(await server.stint('outbox', 'schema', 'postgresql'));
        await byHand(() => other.connect())((tx) => ship.delayIn(tx, 1));
        await until(async () => /database abandoned, which no worker relays/.test(await doctor()));
        stint.outbox(other);
        await dutiesStart();
        await until(async () => !/which no worker relays/.test(await doctor()));
    });

    it('only delays rows for a full Redis', async () => {
        await begin();
        await insert({args: [1]});
        await server.cli('CONFIG', 'SET', 'maxmemory', '1');
        await assert.rejects(relay().finally(() => server.cli('CONFIG', 'SET', 'maxmemory', '0')),
                             {code: 'OOM'});
        await relay();
        assert.deepEqual([await queued(), await errors()], [[1], [null]]);
    });

    it('is relayed within testing()', async () => {
        await begin();
        const t = await stint.testing();
        await ship.options({start_time: '+1d'}).delayIn(pool, 1);
        assert.deepEqual([await t.advance(86399), await t.advance(1)], [0, 1]);
        await ship.options({start_time: '+1d'}).delayIn(pool, 1);
        t.skip(86399);
        assert.deepEqual([await t.run(), await t.advance(1)], [0, 1]);
        await byHand(() => pool.connect())(async (tx) => {
            const job = await ship.delayIn(tx, 2);
            t.early = await job.result().catch((err) => err.code);
            t.job = job;
        });
        assert.deepEqual([t.early, await t.job.result()], ['TIMEOUT', [[2], {}]]);
        await t.close();
        const eager = await stint.testing({eager: true});
        await insert({id: 'plain'});
        await outbox.wake();
        assert.equal((await eager.client.taskStatus('plain')).status, 'COMPLETED');
        await eager.close();
        assert.deepEqual(await errors(), []);
    });

    it('has its rows run by a worker that drains', async () => {
        await begin();
        process.env.PERIOD = '3600';
        for (const nProcesses of ['1', '4']) {
            const job = await ship.options({context: {tenant: 1}}).delayIn(pool, 1);
            const worker = server.worker('--node', fileURLToPath(new URL('outbox_tasks.mjs', import.meta.url)),
                                         '--drain', '--processes', nProcesses);
            await until(() => worker.exitCode !== null);
            assert.deepEqual([worker.exitCode, (await job.status()).status], [0, 'COMPLETED'], worker.log);
        }
    });

    it('is relayed by a worker, which a commit of Knex wakes', async () => {
        await begin();
        await insert('[]');
        process.env.PERIOD = '3600';
        const worker = server.worker('--node', fileURLToPath(new URL('outbox_tasks.mjs', import.meta.url)));
        await until(async () => /has refused: 1/.test(await doctor()));
        const [, transaction] = knex('pg', {}), call = ship.options({context: {tenant: 1}});
        const job = await transaction(async (tx) => {
            const made = await tx.transaction((savepoint) => call.delayIn(savepoint, 7));
            await assert.rejects(made.result({timeout: 0.05}), /has not come from the outbox/);
            return made;
        });
        assert.deepEqual(await job.result({timeout: 100}), [[7], {tenant: 1}], worker.log);
    });
});
