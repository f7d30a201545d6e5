// SPDX-License-Identifier: MIT
// Knows in which part of a group a task lives. A group is believed to have one
// part until Redis says otherwise: queue_task refuses a wrong number, and a
// client that does not find a task asks.
'use strict';
const {StintError} = require('../base/errors.js');
const {CHUNK_TASKS_MAX, PARTS_MAX} = require('../base/generated.js');
const {isGroup, partName, partOfId} = require('../base/ids.js');
const {memory} = require('./testing_switch.js');

const REGISTER_AGAIN_MS = 10000;
const CHUNKS_AT_ONCE = 64;

// Yields pages of all 'groups' or 'workers'; what changes meanwhile may come
// twice.
async function* fleetPages(caller, what) {
    for (let cursor = ''; ;) {
        const reply = await caller.call('fleet_list', null, [what, cursor]);
        yield reply;
        // The cursor follows the groups, or workers of three elements each.
        if ((reply.length - 4 - Number(reply[3])) % 3 !== 1 ||
            reply.at(-1) === '')
            return;
        cursor = reply.at(-1);
    }
}

// How often a group has turned out to have other parts. A look is stale if this has
// grown since, whichever call has learnt it.
let nNews = 0;

class Groups {
    #caller;
    #servers; // each test has other groups than Redis

    constructor(caller, servers = new WeakMap()) {
        this.#caller = caller;
        this.#servers = servers;
    }

    /** @returns {import('./scripts.js').Caller} */
    get caller() {
        return this.#caller;
    }

    // Returns the same groups with the caller of Caller.timed().
    timed() {
        return new Groups(this.#caller.timed(), this.#servers);
    }

    // name -> {parts, isSure, isRegistered, registeredAt}
    get #known() {
        const server = memory.active ?? this.#servers;
        return this.#servers.get(server) ?? this.#servers.set(server, new Map()).get(server);
    }

    #row(group) {
        if (!this.#known.has(group))
            this.#known.set(group, {parts: 1, isSure: false,
                                    isRegistered: false});
        return this.#known.get(group);
    }

    partsOf(group) {
        return this.#known.get(group)?.parts ?? 1;
    }

    // The part of the group that the task lives in.
    route(group, id) {
        return partName(group, partOfId(id, this.partsOf(group)));
    }

    // The names of all parts of a group.
    partsNamed(group) {
        return Array.from({length: this.partsOf(group)},
                          (_, part) => partName(group, part));
    }

    // Notes the parts of a group. isSure: a part of it said so, and not the
    // fleet. Returns true if that is news.
    learn(group, parts, isSure) {
        const row = this.#row(group);
        if (!(parts >= 1 && parts <= PARTS_MAX) || (row.isSure && !isSure))
            return false;
        row.isSure = isSure;
        if (row.parts === parts)
            return false;
        row.parts = parts;
        row.isRegistered = false;
        nNews++;
        return true;
    }

    // Asks Redis for the parts of a group.
    async refresh(group) {
        const reply = await this.#caller.call('parts', group, []);
        this.learn(group, Number(reply[1]), true);
    }

    /** Returns id -> [state record, "+", due, outcome] of the tasks that are there. "-"
     * instead of "+": only the id is kept.
     * @param {string} group @param {string[]} ids @param {'there' | 'outcomes'} detail of task_status
     * @returns {Promise<Map<string, string[]>>} */
    async look(group, ids, detail = 'there') {
        const found = new Map(), filling = new Map(), chunks = [];
        for (const id of ids) {
            const part = this.route(group, id);
            if (!filling.has(part) || filling.get(part).length === CHUNK_TASKS_MAX)
                chunks.push({part, some: filling.set(part, []).get(part)});
            filling.get(part).push(id);
        }
        while (chunks.length > 0)
            await Promise.all(chunks.splice(0, CHUNKS_AT_ONCE).map(async ({part, some}) => {
                const reply = await this.#caller.call('task_status', part, [detail, ...some]);
                const told = Math.floor((reply.length - 1) / 5); // there was room for
                if (told === 0)
                    throw new StintError('PROTOCOL', 'a reply that makes no sense');
                some.slice(0, told).forEach((id, i) => {
                    if (reply[2 + 5 * i] !== '')
                        found.set(id, reply.slice(1 + 5 * i, 5 + 5 * i));
                });
                for (let at = told; at < some.length; at += told) // The others may be as large.
                    chunks.push({part, some: some.slice(at, at + told)});
            }));
        return found;
    }

    /** Returns what look() does, by group, for ids that may be in any of the groups. It asks all
     * groups for one chunk of ids, and a group that has some of these for all that are still
     * missing. So only the first chunk is sure to show an id that two groups have.
     * @param {string[]} groups @param {string[]} ids
     * @returns {Promise<Map<string, Map<string, string[]>>>} */
    async find(groups, ids) {
        const found = new Map(groups.map((name) => [name, new Map()]));
        let left = [...groups].sort((a, b) => Number(b === 'main') - Number(a === 'main'));
        while (ids.length > 0 && left.length > 0) {
            const holder = left.find((name) => found.get(name).size > 0), likely = holder ?? left[0];
            const chunk = holder ? [] : ids.slice(0, CHUNK_TASKS_MAX);
            await Promise.all(left.map(async (name) => {
                for (const [id, row] of await this.look(name, name === likely ? ids : chunk))
                    found.get(name).set(id, row);
            }));
            ids = ids.slice(chunk.length).filter((id) => !found.get(likely).has(id));
            left = left.filter((name) => name !== likely);
        }
        return found;
    }

    // Is the id there, live or retained?
    async hasId(group, id) {
        const before = nNews;
        if ((await this.look(group, [id])).size > 0)
            return true;
        await this.refresh(group);
        return nNews !== before && (await this.look(group, [id])).size > 0;
    }

    get #againMs() {
        return this.#caller.connection.isCluster ? Infinity : REGISTER_AGAIN_MS;
    }

    /** Returns true if register() has nothing to do.
     * @param {string} group */
    isRegistered(group, againMs = this.#againMs) {
        const row = this.#known.get(group);
        return row?.isRegistered && performance.now() - row.registeredAt < againMs;
    }

    // Tells the fleet of the group, and again after so many milliseconds: Redis may
    // have lost its data. In a cluster the default is never, as the group must go
    // on while the fleet's node is away.
    async register(group, againMs = this.#againMs) {
        if (this.isRegistered(group, againMs))
            return;
        const row = this.#row(group), now = performance.now();
        await this.#caller.call('fleet_heartbeat', null, ['', '{}', '0',
            row.parts > 1 ? `${group} ${row.parts}` : group]);
        row.isRegistered = true;
        row.registeredAt = now;
    }

    // All groups that the fleet knows.
    async all() {
        const names = new Set();
        for await (const reply of fleetPages(this.#caller, 'groups'))
            for (const text of reply.slice(4, 4 + Number(reply[3]))) {
                const [name, parts] = text.split(' ');
                this.learn(name, Number(parts ?? 1), false);
                names.add(name);
            }
        return [...names];
    }

    // Returns the group, or all if it is undefined.
    async wanted(group) {
        if (group === undefined)
            return this.all();
        if (!isGroup(group))
            throw new StintError('INVALID',
                                 `${group} is not a name of a group`);
        await this.refresh(group);
        return [group];
    }

    // Calls look(groups), and again if it throws NOTFOUND and the group turns out
    // to have other parts. All calls share one deadline.
    lookTwice(group, look) {
        const timed = this.timed(), before = nNews;
        return look(timed).catch(async (err) => {
            const names = group !== undefined ? [group]
                : [...this.#known.keys()].filter((g) => this.partsOf(g) > 1);
            if (!(err instanceof StintError && err.code === 'NOTFOUND'))
                throw err;
            for (const name of names.filter(isGroup))
                await timed.refresh(name);
            if (nNews === before)
                throw err;
            return look(timed);
        });
    }
}

module.exports = {Groups, fleetPages};
