import {Injectable, OnModuleDestroy, OnModuleInit} from '@nestjs/common';
import {DatabaseError, Pool} from 'pg';

import {log} from './setup';

// An answer of PostgreSQL is final, unless it says that the server stops or starts.
// Other errors come from the connection.
export function mayPass(err: unknown): boolean {
    return !(err instanceof DatabaseError) || /^(08|53|57P)/.test(err.code ?? '');
}

@Injectable()
export class Database extends Pool implements OnModuleInit, OnModuleDestroy {
    constructor() {
        super();
        this.on('error', (err) => log.warn(`an idle connection is lost: ${err.message}`));
    }

    // If this fails, the worker takes no task and tries again.
    async onModuleInit(): Promise<void> {
        await this.query(`SELECT pg_advisory_xact_lock(1);
            CREATE TABLE IF NOT EXISTS orders (
                id serial PRIMARY KEY, item text NOT NULL, confirmed timestamptz)`);
    }

    async onModuleDestroy(): Promise<void> {
        await this.end();
        log.info('the pool is closed');
    }
}
