// SPDX-License-Identifier: MIT
import {Queue, QueueEvents} from 'bullmq';
import {connection} from './tasks.mjs';

const defaultJobOptions = {attempts: 4, backoff: 1000};
const queue = new Queue('total', {connection, defaultJobOptions});
const events = new QueueEvents('total', {connection});
await queue.upsertJobScheduler('nightly', {pattern: '0 3 * * *'},
                               {data: 'sales.json'});
const job = await queue.add('total', 'sales.json');
console.log(await job.waitUntilFinished(events, 60000));
await Promise.all([queue.close(), events.close()]);
