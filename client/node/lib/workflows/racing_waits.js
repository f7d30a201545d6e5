// SPDX-License-Identifier: MIT
// Watches the waits of a workflow's run that overlap. The loser of a race stays open, and may take
// a signal that nobody reads. That is reported if the handler has gone on without that wait, and
// does nothing when the wait ends. Every replay sees the same, so the last run reports it, too.
'use strict';
const {warnOnce} = require('../base/warn.js');
const {memory} = require('../connection/testing_switch.js');
const {currentRun} = require('../runs/current.js');
const {inside} = require('./branches.js');
const {LostBranches} = require('./lost_branches.js');
const {raceOf} = require('./step_promise.js');

/** @type {WeakMap<object, Overlaps>} of each run that has begun a step */
const overlapsOf = new WeakMap();
let isWrapped = false;

// Only Promise.race itself tells that a wait has lost against steps.
function racesWatch() {
    if (isWrapped)
        return;
    isWrapped = true;
    Promise.race = new Proxy(Promise.race, {apply(plain, self, args) {
        const overlaps = inside.getStore() === undefined && overlapsOf.get(currentRun());
        const begin = () => Reflect.apply(plain, self, args);
        return overlaps ? overlaps.raceNote(args[0], raceOf(args[0], begin)) : begin();
    }});
}

/** Neither a test nor a worker within an application shows anybody the output of a run.
 * @param {import('../worker/run.js').Run} run @param {string} text */
function warn(run, text) {
    run.log(`stint: ${text} (task ${run.id})\n`);
    if (memory.active || process.env.STINT_WORKER === undefined)
        warnOnce(`${run.function}: ${text}`);
}

/** @param {string} name */
const givenOf = (name) => name.split('#')[0];

class Overlaps {
    #run;
    /** @type {Set<string>} the sleeps, calls and waits for signals that nothing has outrun */
    #level = new Set();
    /** @type {Set<string>} the waits for signals that have not ended */
    #signals = new Set();
    /** @type {Map<string, string>} those that were outrun, each with what has ended */
    #winners = new Map();
    /** @type {Set<string>} those without which the handler has gone on since */
    #left = new Set();
    /** @type {Set<string>} those that were open during a race. Any other one is a listener. */
    #raced = new Set();
    #nRaces = 0; // that go on
    #lost = new LostBranches();
    #hasNotedLost = false;
    /** @type {(() => void) | undefined} what is due unless the handler acts */
    #unread;
    /** @type {string | undefined} a listener that has taken a signal, and has begun no step then */
    #heard;
    /** @type {Set<string>} the losers whose signal a later wait wants. It asks first. */
    yielding = new Set();
    /** @type {Map<string, string>} for each signal, its last wait */
    #latest = new Map();
    #hasNotedSharing = false;

    /** @param {import('../worker/run.js').Run} run */
    constructor(run) {
        this.#run = run;
        overlapsOf.set(run, this);
    }

    get isRacing() {
        return this.#nRaces > 0;
    }

    /** @param {string} kind @param {string} name */
    begin(kind, name) {
        this.#level.add(name);
        this.#lost.begin(name);
        if (kind !== 'signal')
            return;
        if (this.isRacing)
            this.#raced.add(name);
        for (const loser of this.#winners.keys()) {
            if (givenOf(loser) === givenOf(name))
                this.yielding.add(loser);
        }
        this.#signals.add(name);
        this.#sharingNote(name);
    }

    /** The waits for signals that are open during a whole race have lost it. Returns the race.
     * @param {unknown} members @param {Promise<unknown>} race */
    raceNote(members, race) {
        this.#lost.raceNote(members, race);
        const open = [...this.#level].filter((name) => this.#signals.has(name));
        const note = () => {
            this.#nRaces--;
            open.filter((name) => this.#level.delete(name))
                .forEach((name) => this.#winners.set(name, 'a race'));
        };
        this.#nRaces++;
        open.forEach((name) => this.#raced.add(name));
        race.then(note, note);
        return race;
    }

    /** @param {string} name */
    #sharingNote(name) {
        for (const signal of givenOf(name).split('|')) {
            const other = this.#latest.get(signal) ?? name;
            this.#latest.set(signal, name);
            if (this.#hasNotedSharing || !this.#level.has(other) ||
                givenOf(other) === givenOf(name))
                continue;
            this.#hasNotedSharing = true;
            warn(this.#run, `steps ${other} and ${name} both wait for the signal ${signal}, but ` +
                'a signal ends only one wait. To end all branches, race them against one ' +
                'run.waitFor.');
        }
    }

    /** Is told that the handler gets the outcome of a wait.
     * @param {string} kind @param {string} name @param {unknown} value */
    end(kind, name, value) {
        this.#lost.end(name, this.isRacing);
        const isRaced = this.#raced.delete(name), winner = this.#winners.get(name);
        if (this.#left.has(name) && value !== null)
            this.#unread = !isRaced ? () => { this.#heard = name; } : () => warn(this.#run,
                `step ${name} has taken a signal after ${winner} had ended. If the workflow does ` +
                'not await it again, that signal is lost. Instead of a race, give run.waitFor a ' +
                'timeout, or use run.waitAny.');
        for (const names of [this.#level, this.#signals, this.#winners, this.#left])
            names.delete(name);
        for (const other of kind === 'call' ? [] : this.#level) {
            const isSignal = this.#signals.has(other);
            if (isSignal && givenOf(other) === givenOf(name))
                continue;
            this.#level.delete(other);
            if (isSignal)
                this.#winners.set(other, `step ${name}`);
        }
    }

    /** @param {string} name of an open wait */
    isLeftBehind(name) {
        return this.#lost.has(name);
    }

    /** @param {string} name of an open wait */
    isOutrun(name) {
        return !this.#level.has(name);
    }

    /** Is told that the handler begins a step, or ends.
     * @param {string} [name] of that step */
    actionNote(name) {
        if (this.#lost.acting && name && !this.#hasNotedLost) {
            this.#hasNotedLost = true;
            warn(this.#run, `step ${name} begins in a branch that has lost a race, because nothing ` +
                'cancels such a branch. Race each wait or child by itself, or call startOver.');
        }
        this.#unread = undefined;
        if (this.#left.size < this.#winners.size)
            this.#left = new Set(this.#winners.keys());
    }

    // Is told that the handler has done all that it does with the last outcome.
    report() {
        this.#lost.acting = undefined;
        this.#unread?.();
        this.#unread = undefined;
    }

    // Is told that the run ends by starting over.
    startOverNote() {
        if (this.#heard !== undefined)
            warn(this.#run, `step ${this.#heard} has taken a signal in the background, and ` +
                'startOver forgets it. Look at what it has set just before you start over.');
    }
}

module.exports = {Overlaps, racesWatch, warn};
