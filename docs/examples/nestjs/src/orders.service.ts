import {setTimeout as sleep} from 'node:timers/promises';

import {Injectable} from '@nestjs/common';
import {Run} from 'stint';
import {Task, tasksOf} from 'stint/nestjs';
import {z} from 'zod';

import {Database, mayPass} from './database';
import {log} from './setup';

export interface Order {
    id: number;
    item: string;
    confirmed: Date | null;
}

const Confirmation = z.object({id: z.int(), at: z.date(), mailSeconds: z.number().default(0)});

@Injectable()
export class OrdersService {
    constructor(private readonly database: Database) {}

    async place(item: string): Promise<{id: number; task: string}> {
        const {rows: [{id}]} = await this.database.query<Order>(
            'INSERT INTO orders (item) VALUES ($1) RETURNING id', [item]);
        const tasks = tasksOf<OrdersService, 'confirm'>(OrdersService); // It has a schema.
        const job = await tasks.confirm.delay({id, at: new Date()});
        return {id, task: job.id};
    }

    async find(id: number): Promise<Order | undefined> {
        const {rows} = await this.database.query<Order>('SELECT * FROM orders WHERE id = $1', [id]);
        return rows[0];
    }

    @Task({schema: Confirmation, retry_on: mayPass, retry_failed: 100, retry_delay: 1})
    async confirm(run: Run, {id, at, mailSeconds = 0}: z.input<typeof Confirmation>): Promise<void> {
        log.info({order: id}, 'confirming');
        try {
            await sleep(mailSeconds * 1000, null, {signal: run.signal}); // in place of a mail
            await this.database.query('UPDATE orders SET confirmed = $2 WHERE id = $1',
                                      [id, at.toISOString()]);
        } finally {
            log.info({order: id, cancelled: run.isCancelled}, 'leaving');
        }
    }
}
