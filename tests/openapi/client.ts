// SPDX-License-Identifier: MIT
// Queues, reads and deletes a task with generated types: client.js URL
import createClient from 'openapi-fetch';
import type {paths} from './stint.js';

declare const process: {argv: string[]};
const stint = createClient<paths>({baseUrl: process.argv[2]});

await stint.POST('/api/v1/tasks', {body: {function: 'greet', id: 'g1', args: [1, 'two'],
    vars: {to: 'Ada'}, timeout: 5, tags: ['typed']}});
const task = await stint.GET('/api/v1/tasks/{id}', {params: {path: {id: 'g1'}}});
const purged = await stint.POST('/api/v1/groups/{group}/purge',
    {params: {path: {group: 'main'}}, body: {}});
console.log(`${task.data?.status} ${JSON.stringify(task.data?.vars)} ${purged.data?.done}`);
