// SPDX-License-Identifier: MIT
// The application of outbox.py in Node.js. Outside a worker, it is a sender. Every third of its
// rows is plain SQL.
import {appendFileSync} from 'node:fs';
import {createRequire} from 'node:module';
import {setTimeout as sleep} from 'node:timers/promises';

import {outbox, task} from '../../client/node/index.js';

const pool = new (createRequire(import.meta.url)('pg').Pool)();
outbox(pool);

const ship = task('ship', {retry_failed: 3, max_crashes: -1},
                  (run, n) => appendFileSync(process.env.SHOP_NOTES, `${n}\n`));

task('nap', (run) => sleep(3600000, undefined, {signal: run.signal}));

async function send(db) {
    for (;;) {
        await db.query('begin');
        const {rows: [row]} = await db.query(`select cast(nextval('numbers') as int) as n from gate
                                              where (select last_value from numbers) < upto`);
        if (row) {
            await db.query('insert into orders values ($1)', [row.n]);
            await (row.n % 3 ? ship.delayIn(db, row.n) : db.query(
                'insert into stint_outbox (task) values ($1)', [{function: 'ship', args: [row.n]}]));
        }
        await sleep(Math.random() * 10); // So commits overtake each other.
        await db.query(row?.n % 4 ? 'commit' : 'rollback');
    }
}

if (!process.env.STINT_WORKER)
    await send(await pool.connect());
