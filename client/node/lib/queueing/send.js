// SPDX-License-Identifier: MIT
// Sends tasks to Redis in chunks, each to one part of a group. The chunks of
// a window go out together; the next window waits for them. A chunk whose reply
// was lost is sent again, marked as repeated. A chunk for a wrong number of
// parts wrote nothing; its tasks go out anew.
'use strict';
const {Refused, StintError} = require('../base/errors.js');
const {CHUNK_BYTES_MAX, CHUNK_NAMES_MAX, CHUNK_PARENTS_MAX, CHUNK_TASKS_MAX,
       CHUNK_TIED_MAX} = require('../base/generated.js');
const {mayRetry} = require('../connection/scripts.js');
const {batchesJoin} = require('./batch_join.js');
const {parentLocate, parentsAreFar} = require('./parents.js');
const {taskInheritUnique, taskMove} = require('./record.js');

const FLIGHT_MAX = 4; // full chunks in flight
const WINDOW_MAX = 8192; // tasks in flight to several groups or parts
const TASK_BYTES = 1000; // of a task besides its text, at most
const NEWS_MAX = 8; // changes of a group's parts before the client pauses

function bytesOf(task) {
    return task.bytes + TASK_BYTES +
        task.depends.reduce((sum, ref) => sum + ref.length + 12, 0);
}

// How many of a call's bytes the task takes: also a share for each limit, and
// for each batch that the task before it does not name, and one if it has a
// unique key or parents.
function weightOf(task, chunk) {
    const named = task.rules.match(/\b(?:limit|batch|behind)=\S+/g);
    const isTied = task.depends.length > 0 || task.rules.includes('unique=');
    const bytes = bytesOf(task) + (isTied ? CHUNK_BYTES_MAX / CHUNK_TIED_MAX : 0);
    if (named === null)
        return bytes;
    const before = chunk.tasks.at(-1)?.rules.split(' ') ?? [];
    return bytes + CHUNK_BYTES_MAX / CHUNK_NAMES_MAX * named.filter(
        (rule) => rule.startsWith('limit=') || !before.includes(rule)).length;
}

// How many tasks from `from` on make a window. A task with parents in another
// part begins a new one.
function windowSize(groups, tasks, from) {
    const first = tasks[from];
    let bytes = 0, most = FLIGHT_MAX * CHUNK_TASKS_MAX, n = 0;
    for (; n < WINDOW_MAX && from + n < tasks.length; n++) {
        const task = tasks[from + n];
        bytes += bytesOf(task);
        if (groups.partsOf(task.group) > 1 || task.group !== first.group)
            most = WINDOW_MAX;
        if (n > 0 && (n >= most || bytes > FLIGHT_MAX * CHUNK_BYTES_MAX ||
            (task.generation > first.generation &&
             parentsAreFar(groups, task))))
            break;
    }
    return n;
}

// Returns chunks: [{group, base, parts, isAgain, tasks}].
function deal(groups, tasks) {
    const chunks = [], open = new Map();
    for (const task of tasks) {
        const base = groups.route(task.group, task.id);
        const isAgain = task.mayExist;
        let chunk = open.get(base);
        if (chunk === undefined || chunk.isAgain !== isAgain ||
            chunk.tasks.length === CHUNK_TASKS_MAX ||
            chunk.parents + task.depends.length > CHUNK_PARENTS_MAX ||
            chunk.bytes + weightOf(task, chunk) > CHUNK_BYTES_MAX) {
            chunk = {group: task.group, base, isAgain,
                     parts: groups.partsOf(task.group), tasks: [], bytes: 0,
                     parents: 0, tickets: ''};
            open.set(base, chunk);
            chunks.push(chunk);
        }
        chunk.bytes += weightOf(task, chunk);
        chunk.tasks.push(task);
        chunk.parents += task.depends.length;
    }
    return chunks;
}

function rulesOf(groups, task) {
    if (task.depends.length === 0)
        return task.rules;
    const after = task.depends.map((ref) => `after=${parentLocate(groups,
                                                                 ref)}`);
    return [task.rules, ...after].filter((rule) => rule !== '').join(' ');
}

/** Returns the arguments of the script queue_task.
 * @param {import('../connection/routing.js').Groups} groups
 * @returns {string[]} */
function chunkWords(groups, chunk) {
    const args = [`${chunk.isAgain ? 1 : 0}i${
        chunk.parts > 1 ? ` ${chunk.parts}` : ''}${chunk.tickets}`];
    for (const task of chunk.tasks)
        args.push(task.id, task.function, task.start, task.stop,
                  rulesOf(groups, task), task.text);
    return args;
}

async function chunkSend(caller, groups, chunk) {
    const args = chunkWords(groups, chunk);
    const losses = caller.connection.losses;
    const reply = await caller.once('queue_task', chunk.base, args).catch((err) => {
        if (err.code !== 'OOM' || !chunk.tasks[0].rules.includes('caller='))
            throw err;
        return caller.once('queue_child_tasks', chunk.base, args);
    });
    if (reply.length >= 5 && !chunk.isAgain &&
        caller.connection.losses !== losses)
        throw new StintError('UNKNOWN', 'the connection was lost: it may ' +
                             'have been sent twice');
    return reply;
}

// Makes the error for a chunk that was refused.
function chunkRefusal(chunk, reply) {
    const first = chunk.tasks[Number(reply[1])];
    const errors = {};
    for (let i = 1; i + 3 < reply.length; i += 4)
        if (chunk.tasks[Number(reply[i])] === first)
            errors[reply[i + 2]] = reply[i + 3];
    return new Refused(reply[2] === 'ELSEWHERE' ? 'INVALID' : reply[2], errors, first.index, first.id);
}

/** Gives tasks the ids that lie in the parts of their limits. Returns true if there are any. The
 * chunk has queued nothing then, and goes out anew.
 * @param {{tasks: any[]}} chunk @param {string[]} reply */
function areMoved({tasks}, reply) {
    let moved = false;
    for (let k = 1; reply[2] === 'ELSEWHERE' && k + 3 < reply.length; k += 4)
        moved = taskMove(tasks[Number(reply[k])], reply[k + 3].replace(/.* /, '')) || moved;
    return moved;
}

// Sends a window until Redis has all of it. isLast: no window follows.
async function windowQueue(caller, groups, tasks, {place, isLast}, onDone) {
    let left = tasks, tries = 0, news = 0;
    while (left.length > 0) {
        for (const group of new Set(left.map((task) => task.group)))
            await groups.register(group);
        const chunks = deal(groups, left);
        for (const chunk of chunks)
            chunk.tickets = await batchesJoin(caller, groups, chunk);
        if (place?.isBehind)
            await place.turn(caller.deadline);
        const sent = chunks.map((chunk) => chunkSend(caller, groups, chunk).catch((err) => err));
        if (isLast)
            place?.leave();
        else if (place !== undefined)
            place.isLong = true;
        const answers = await Promise.all(sent);
        const there = new Set();
        let why = null, fault = null;
        for (const [i, answer] of answers.entries()) {
            const chunk = chunks[i];
            if (['KEPT', 'REPLACED'].includes(answer[2])) {
                for (let k = 1; k + 3 < answer.length; k += 4)
                    chunk.tasks[Number(answer[k])].duplicate =
                        {word: answer[k + 1], id: answer[k + 3]};
                chunk.tasks.forEach((task) => there.add(task));
            } else if (Array.isArray(answer) && answer.length < 5) {
                chunk.tasks.forEach((task) => there.add(task));
            } else if (answer[2] === 'UNIQUE') { // The chunk has queued nothing, and goes out anew.
                for (let k = 1; k + 3 < answer.length; k += 4)
                    taskInheritUnique(chunk.tasks[Number(answer[k])], answer[k + 3], chunk.parts);
            } else if (Array.isArray(answer)) {
                if (!areMoved(chunk, answer))
                    fault ??= chunkRefusal(chunk, answer);
            } else if (answer.code === 'PARTS') {
                why = await reroute(groups, chunk, answer) ?? why;
            } else if (mayRetry(answer)) {
                // The Redis client may send later what waited for a connection.
                if (['UNKNOWN', 'UNREACHABLE'].includes(answer.code))
                    chunk.tasks.forEach((task) => { task.mayExist = true; });
                why = answer;
            } else {
                fault ??= answer;
            }
        }
        left = left.filter((task) => !there.has(task));
        onDone(there.size);
        if (fault !== null)
            throw fault;
        if (there.size > 0) {
            caller.deadline.restart();
            tries = news = 0;
        }
        if (left.length === 0 ||
            (why === null && (there.size > 0 || ++news < NEWS_MAX)))
            continue;
        if (!await caller.deadline.pause(++tries))
            throw why ?? new StintError('BUSY',
                                        'the group\'s parts keep changing');
    }
}

// Learns the group's parts. Returns an error if they are being changed.
async function reroute(groups, chunk, refusal) {
    const parts = Number(/ (\d+)/.exec(refusal.message)?.[1] ?? 0);
    if (parts > 0) {
        groups.learn(chunk.group, parts, true);
        return null;
    }
    await groups.refresh(chunk.group);
    return new StintError('BUSY', `the parts of group ${chunk.group} are ` +
        'being changed; if that does not end, run stint group again');
}

// Sends all tasks, parents first. Calls onProgress(done, all). place: of connection/call_order.js.
async function flightQueue(caller, groups, tasks, onProgress, place = undefined) {
    let done = 0;
    for (let from = 0, n; from < tasks.length; from += n) {
        n = windowSize(groups, tasks, from);
        await windowQueue(caller, groups, tasks.slice(from, from + n),
                          {place, isLast: from + n === tasks.length},
                          (more) => {
                              done += more;
                              if (more > 0)
                                  onProgress?.(done, tasks.length);
                          });
    }
}

module.exports = {chunkWords, bytesOf, flightQueue};
