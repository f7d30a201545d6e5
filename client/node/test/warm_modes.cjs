// SPDX-License-Identifier: MIT
// Lets the tests within testing() run with warm workflows, which testing() itself never has. Load it
// before the package. With WARM=always, one process keeps all functions. Otherwise two processes take the
// runs, and drop their copies at random. It stands in for worker/protocol.js, which warm.test.mjs tests.
'use strict';
const assert = require('node:assert/strict');

const fakeWorker = require('../lib/testing/fake_worker.js');
const invoking = require('../lib/worker/invoke.js');
const {current} = require('../lib/runs/current.js');
const {Run} = require('../lib/worker/run.js');
const {Journal} = require('../lib/workflows/journal/journal.js');
const {hasEnded} = require('../lib/workflows/journal/replay.js');
const {PAUSE} = require('../lib/workflows/pause.js');
const {WarmCopy} = require('../lib/workflows/warm.js');

const processesMake = () => process.env.WARM === 'always' ? [new Map()] : [new Map(), new Map()];
const ofCode = new Map();
let processes = processesMake();
const {invoke} = invoking, {stepped} = Run, {changes} = Journal.prototype, heldOf = new WeakMap();
let seed = 1, nResumed = 0;
const below = (end) => (seed = seed * 48271 % 2147483647) % end;

// Each version of the code has its own processes, so a rollback finds a copy that is behind.
globalThis.warmDeploy = (code) => { processes = ofCode.getOrInsertComputed(code, processesMake); };
process.on('exit', () => assert.ok(nResumed > 0 || process.execArgv.includes('--test'), 'no function has stayed warm'));

fakeWorker.Held = class extends fakeWorker.Held {
    constructor(call, taken, steps, replays) {
        super(call, taken, steps, replays);
        if (steps && !replays)
            heldOf.set(this.run, this);
    }
};

// Here, a version lists the steps that have ended.
Run.stepped = (run, frame) => stepped(run, {...frame, version: ''});
Journal.prototype.changes = async function (since) {
    const {steps} = await changes.call(this, ''), known = new Set(JSON.parse(since || '[]'));
    const keyOf = ({name, stop, status}) => `${name} ${stop} ${status}`, ended = steps.filter(hasEnded).map(keyOf);
    return known.isSubsetOf(new Set(ended))
        ? {steps: steps.filter((step) => !known.has(keyOf(step))), version: steps.length > 0 ? JSON.stringify(ended) : ''} : undefined;
};

invoking.invoke = async (run) => {
    const held = heldOf.get(run), kept = processes[below(processes.length)], earlier = kept.get(run.id);
    if (held === undefined)
        return invoke(run);
    const copy = new WarmCopy(run.task), {promise, resolve} = Promise.withResolvers();
    Run.keepWarm(run, copy);
    if (processes.length > 1 && below(5) === 0)
        earlier?.copy.drop();
    if (earlier?.copy.isStill && await earlier.copy.fits(copy, Run.flowOf(run).journal) && earlier.copy.isStill) {
        nResumed++;
        Run.close(run);
        Object.defineProperty(earlier.run, 'deadline', Object.getOwnPropertyDescriptor(run, 'deadline'));
        earlier.resolve = resolve;
        current.storage.run(held.run = earlier.run, Run.resume, earlier.run, run);
        return promise;
    }
    earlier?.copy.drop();
    const own = {run, copy, resolve};
    copy.onSuspend = () => {
        kept.set(run.id, own);
        own.resolve(PAUSE);
        return true;
    };
    copy.onDrop = () => kept.delete(run.id);
    invoke(run).then((frame) => own.resolve(frame));
    return promise;
};
