// SPDX-License-Identifier: MIT
// Keeps promises about disks and replicas, as client/lib/queue/queue_check.c and
// queue_confirm.c do. Refuses those that Redis's settings cannot keep.
'use strict';
const {Refused, StintError} = require('../base/errors.js');
const {CALL_DEADLINE_MS} = require('../base/generated.js');
const {mayRetry} = require('../connection/scripts.js');
const {memory} = require('../connection/testing_switch.js');

function durabilityMost(tasks) {
    return {level: Math.max(1, ...tasks.map((t) => t.durability.level)),
            replicas: Math.max(0, ...tasks.map((t) => t.durability.replicas))};
}

function refuse(text) {
    return new Refused('INVALID', {durability: text});
}

// Returns undefined if Redis lacks the command, or the user the right to it.
async function ask(caller, ...argv) {
    try {
        return await caller.command(caller.base(null), argv);
    } catch (err) {
        if (mayRetry(err))
            throw err;
        return undefined;
    }
}

// Refuses what INFO shows to be wrong, as core/redis/info.c reads it.
async function fileCheck(caller) {
    const info = String(await ask(caller, 'INFO', 'persistence'));
    if (/^aof_enabled:0/m.test(info))
        throw refuse('Redis has no append-only file (appendonly no)');
    if (/^aof_last_bgrewrite_status:err/m.test(info) &&
        /^aof_rewrite_(in_progress|scheduled):1/m.test(info))
        throw refuse('Redis\'s append-only file waits for a rewrite that has ' +
                     'failed');
}

// Reads a setting that the level needs. Returns null if Redis hides it and
// server_durability states that level.
async function settingGet(caller, level, name) {
    const reply = await ask(caller, 'CONFIG', 'GET', name);
    const value = Array.isArray(reply) ? reply[1]
        : reply instanceof Map ? reply.get(name) : reply?.[name];
    if (value !== undefined)
        return String(value);
    const stated = caller.connection.serverDurability;
    if (!/^[0-3]$/.test(stated))
        throw refuse(`Redis does not let us see its setting ${name} (CONFIG ` +
                     'GET); state its level by server_durability in the URL');
    if (Number(stated) < level)
        throw refuse('server_durability states that Redis keeps only level ' +
                     stated);
    return null;
}

async function durabilityCheck(caller, {level, replicas}) {
    if ((level === 1 && replicas === 0) || memory.active)
        return;
    if (caller.connection.isCluster)
        throw refuse('this client cannot check that level on a cluster; queue the ' +
                     'task with the command line');
    if (level < 2)
        return;
    await fileCheck(caller);
    const appendonly = await settingGet(caller, 2, 'appendonly');
    if (appendonly !== null && appendonly !== 'yes')
        throw refuse('Redis has no append-only file ' +
                     `(appendonly ${appendonly})`);
    const fsync = await settingGet(caller, 2, 'appendfsync');
    if (fsync !== null && fsync !== 'always')
        throw refuse('Redis does not sync each write (appendfsync is ' +
                     `${fsync}, not always)`);
    if (level === 3 &&
        await settingGet(caller, 3, 'min-replicas-to-write') === '0')
        throw refuse('Redis takes writes without replicas ' +
                     '(min-replicas-to-write is 0)');
}

// Waits until the replicas have the tasks. WAIT counts writes of its own
// connection only, so a write goes before it: replicas that have it have all
// earlier ones.
async function durabilityWait(caller, {replicas}, group) {
    if (replicas === 0 || memory.active)
        return;
    const key = `${caller.base(group)}:written`;
    const ms = Math.floor(Math.max(100, Math.min(
        CALL_DEADLINE_MS, caller.deadline.leftMs)) * 0.7);
    let n;
    try {
        [, n] = await Promise.all([
            caller.command(key, ['SET', key, '1', 'PX', '1000']),
            caller.command(key, ['WAIT', String(replicas), String(ms)])]);
    } catch (err) {
        throw new StintError('UNKNOWN', 'queued, but whether replicas have ' +
            `it is not known: ${err.message}`, {cause: err});
    }
    if (n < replicas)
        throw new StintError('UNKNOWN', `queued, but only ${n} of ${
            replicas} replicas have confirmed it`);
}

module.exports = {durabilityCheck, durabilityMost, durabilityWait};
