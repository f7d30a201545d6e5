// SPDX-License-Identifier: MIT
// After a connection was lost, no call takes the reply to another command for its own.
import assert from 'node:assert/strict';
import {EventEmitter} from 'node:events';
import test from 'node:test';

import {Client} from '../index.js';
import {Server, libraries} from './server.mjs';

const server = await new Server().start();
const {found} = await libraries(server);
test.after(() => server.stop());

// A driver that gives replies to the waiting commands in order, as all do. After lose(n), it
// also waits for the replies to n commands that Redis never got.
class Driver extends EventEmitter {
    isReady = true;
    copies = 0;
    sent = 0;
    #waiting = [];
    #send;

    constructor(send) {
        super();
        this.#send = send;
    }

    lose(n, event) {
        this.#waiting.push(...Array(n).fill({resolve() {}, reject() {}}));
        this.emit(event, new Error('read ECONNRESET'));
    }

    sendCommand(...args) {
        this.sent++;
        return new Promise((resolve, reject) => {
            this.#waiting.push({resolve, reject});
            this.#send(args.at(-1)).then((reply) => this.#waiting.shift().resolve(reply),
                                         (err) => this.#waiting.shift().reject(err));
        });
    }

    duplicate() {
        this.copies++;
        return new Driver(this.#send);
    }

    async connect() {}

    destroy() {}
}

for (const [name, connect] of Object.entries(found))
test(`with ${name}`, async (t) => {
    const [conn, disconnect] = await connect();
    t.after(disconnect);
    const send = (argv) => conn.call?.(...argv) ?? conn.sendCommand(argv);
    const numbers = Array.from({length: 12}, (_, i) => i);
    const ids = await new Client(conn, {timeout: 60}).queueTasks(
        numbers.map((i) => ({function: 'f', args: [i]})));
    const argsOf = (client) => Promise.all(ids.map(async (id) =>
        (await client.taskStatus(id, {group: 'main'})).args[0]));
    const clientOf = async (driver) => {
        const client = new Client(driver.on('error', () => {}), {timeout: 60});
        t.after(() => client.close());
        assert.deepEqual(await argsOf(client), numbers);
        return client;
    };

    const kinds = {server: ['reconnecting', {}], cluster: ['error', {getSlotMaster() {}}],
                   sentinels: ['client-error', {getSentinelNode() {}}]};
    for (const [kind, [event, members]] of Object.entries(kinds))
        await t.test(`a connection with shifted replies is replaced: ${kind}`, async () => {
            const driver = Object.assign(new Driver(send), members);
            const client = await clientOf(driver);
            driver.lose(1, event);
            assert.deepEqual(await argsOf(client), numbers);
            const {sent} = driver;
            assert.deepEqual(await argsOf(client), numbers);
            assert.deepEqual([driver.copies, driver.sent], [1, sent]);
        });

    await t.test('a connection that comes back in order stays, after one probe', async () => {
        const driver = new Driver(send), client = await clientOf(driver), {sent} = driver;
        driver.lose(0, 'reconnecting');
        assert.deepEqual(await argsOf(client), numbers);
        assert.deepEqual(await argsOf(client), numbers);
        assert.deepEqual([driver.copies, driver.sent - sent], [0, 2 * ids.length + 1]);
    });

    await t.test('a TypeError of the driver counts as a lost connection', async () => {
        let faults = 0;
        const client = await clientOf(new Driver(async (argv) => {
            if (faults-- > 0)
                throw new TypeError('Cannot read properties of undefined (reading \'destroy\')');
            return send(argv);
        }));
        faults = 1;
        assert.deepEqual((await client.taskStatus(ids[3], {group: 'main'})).args, [3]);
    });
});
