// SPDX-License-Identifier: MIT
// Processes and proxies that one test starts. They end with that test.
import {execFileSync, spawn} from 'node:child_process';
import {once} from 'node:events';
import {createServer, request} from 'node:http';
import {createInterface} from 'node:readline';
import {pipeline} from 'node:stream';

const endings = [];

export const stopAll = () => Promise.all(endings.splice(0).map((end) => end()));

export async function stop(child, signal) {
    if (child.kill(signal)) await once(child, 'exit');
}

export function start(program, ...args) {
    const child = spawn(program, args, {stdio: ['ignore', 'pipe', 'inherit']});
    endings.push(() => stop(child, 'SIGKILL'));
    return child;
}

// A broker that lets everybody in, unless the options name users.
export function broker(...options) {
    const hasUsers = options.some((word) => ['--users-file', '--proxy-user-header'].includes(word));
    return brokerWithLogin(...options, ...hasUsers ? [] : ['--no-login']);
}

// Returns {child, url} once the broker listens.
export async function brokerWithLogin(...options) {
    const child = start(process.env.STINT, 'broker', '--listen', '127.0.0.1:0',
        '--log-level', 'error', ...options);
    for await (const url of createInterface(child.stdout)) return {child, url};
    throw new Error('the broker did not start');
}

export function queueAll(tasks, ...options) {
    execFileSync(process.env.STINT, ['queue-task', '--file', '-', ...options],
        {input: tasks.map((task) => `${JSON.stringify(task)}\n`).join(''), timeout: 120000});
}

// Queues the task n times.
export const queue = (task, n, ...options) => queueAll(Array(n).fill(task), ...options);

// Passes each request on, with more headers, to the URL that target() returns.
// Returns its own URL.
export async function proxy(target, headers) {
    const server = createServer((asked, reply) => {
        const onward = request(target(), {path: asked.url, method: asked.method, agent: false,
            headers: {...asked.headers, ...headers}}, (answer) => {
            if (reply.destroyed) return void answer.destroy(); // The browser has left.
            reply.writeHead(answer.statusCode, answer.headers).flushHeaders();
            pipeline(answer, reply, () => {});
        });
        asked.pipe(onward).on('error', () => reply.destroy());
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    endings.push(() => server.close().closeAllConnections());
    return `http://127.0.0.1:${server.address().port}`;
}
