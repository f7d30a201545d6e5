// SPDX-License-Identifier: MIT
// Watches the waits of a workflow's run that overlap, because JavaScript cannot cancel the loser of
// a race. It reports a loser that takes a signal and does nothing with it, and one that begins steps
// while the handler waits for something else. Every replay sees the same, so the last run reports
// it, too.
'use strict';
const {currentRun} = require('../../runs/current.js');
const {inside} = require('../steps/current.js');
const {StepPromise, raceOf, stepsIn} = require('../steps/promise.js');
const {warn} = require('../warn.js');
const {OpenBranches} = require('./open_branches.js');

// Under this key, a run that has begun a step gives its Overlaps. A WeakMap would keep each run until
// a full collection.
const OVERLAPS = Symbol('overlaps');
let isWrapped = false;

// Only Promise.race itself tells that a wait has lost against steps.
function racesWatch() {
    if (isWrapped)
        return;
    isWrapped = true;
    Promise.race = new Proxy(Promise.race, {apply(plain, self, args) {
        const overlaps = inside.getStore() === undefined && currentRun()?.[OVERLAPS];
        if (!overlaps || typeof args[0]?.[Symbol.iterator] !== 'function')
            return Reflect.apply(plain, self, args);
        const members = [...args[0]];
        return overlaps.race(members, () => Reflect.apply(plain, self, [members]));
    }});
}

/** @param {string} name */
const givenOf = (name) => name.split('#')[0];

/** @typedef {object} Open a sleep, a call or a wait for a signal that has not ended
 * @property {boolean} isSignal
 * @property {boolean} isRaced It was open during a race. Any other wait for a signal is a listener.
 * @property {boolean} [isRacedAgain] A branch to which it may belong is in another race now.
 * @property {boolean} [isBehind] It was open when a race left a branch behind.
 * @property {string} [winner] what has outrun this wait for a signal
 * @property {number} [nActions] how often the handler had acted by then
 * @property {boolean} [yields] It has lost, and a later wait that wants its signal asks first. */

class Overlaps {
    branches = new OpenBranches();
    #run;
    #isWinVoid;
    /** @type {Map<string, Open>} */
    #open = new Map();
    /** @type {Map<string, Open>} those that nothing has outrun */
    #level = new Map();
    /** @type {Map<string, Open>} those that have a winner */
    #losers = new Map();
    /** @type {WeakMap<object, [string, Open][]> | undefined} for each branch, the rivals in its first race */
    #raced;
    #nBehind = 0;
    #nRaces = 0; // that go on
    #nActions = 0; // how often the handler has begun a step, or ended
    #isLostActing = false; // The handler acts on an outcome in a branch that has lost a race.
    #hasNotedLost = false;
    /** @type {(() => void) | undefined} what is due unless the handler acts */
    #unread;
    /** @type {string | undefined} a listener that has taken a signal, and has begun no step then */
    #heard;
    /** @type {Map<string, string>} for each signal, its last wait */
    #latest = new Map();
    #hasNotedSharing = false;

    /** @param {import('../../worker/run.js').Run} run
     * @param {(steps: StepPromise[]) => boolean} isWinVoid is asked when a race with these steps ends */
    constructor(run, isWinVoid) {
        this.#run = run;
        this.#isWinVoid = isWinVoid;
    }

    get isRacing() {
        return this.#nRaces > 0;
    }

    /** @param {string} name @returns {Readonly<Open> | undefined} */
    open(name) {
        return this.#open.get(name);
    }

    /** @param {string} name of an open wait */
    isOutrun(name) {
        return !this.#level.has(name);
    }

    /** @param {string} kind @param {string} name */
    begin(kind, name) {
        const wait = {isSignal: kind === 'signal', isRaced: this.isRacing};
        this.#open.set(name, wait);
        this.#level.set(name, wait);
        if (!wait.isSignal)
            return;
        for (const [other, loser] of this.#losers)
            loser.yields ||= givenOf(other) === givenOf(name);
        this.#sharingNote(name);
    }

    /** Returns the race that `begin` makes. The waits for signals that are open during all of it
     * have lost it.
     * @param {any[]} members @param {() => Promise<unknown>} begin */
    race(members, begin) {
        const rivals = [...this.#level].filter(([, wait]) => wait.isSignal);
        const branches = new Set(members.filter((one) => one instanceof Promise && !(one instanceof StepPromise)));
        const steps = stepsIn(members), branchesEnd = this.branches.race(steps, branches);
        const {race, asksEnd} = raceOf(steps, begin);
        branches.forEach((one) => one.then(() => branches.delete(one), () => branches.delete(one)));
        rivals.forEach(([, wait]) => { wait.isRaced = true; });
        const raced = this.#raced ??= new WeakMap();
        const again = new Set([...new Set([...branches].map((one) => raced.get(one)))]
            .flatMap((first) => first ?? []).map(([, wait]) => wait));
        branches.forEach((one) => raced.has(one) || raced.set(one, rivals));
        again.forEach((wait) => { wait.isRacedAgain = true; });
        const mixed = branches.size > 0 ? steps : [];
        mixed.forEach((one) => one.nMixedRaces++);
        this.#nRaces++;
        const end = () => {
            mixed.forEach((one) => one.nMixedRaces--);
            again.forEach((wait) => { wait.isRacedAgain = false; });
            this.#nRaces--;
            asksEnd();
            branchesEnd();
            rivals.forEach(([name]) => this.#outrun(name, 'a race'));
            if (branches.size === 0)
                return;
            this.#open.forEach((wait) => { wait.isBehind = true; });
            this.#nBehind = this.#open.size;
        };
        const ending = (give) => (outcome) => {
            if (this.#isWinVoid(steps))
                return new Promise(() => {});
            end();
            return give(outcome);
        };
        // The handler gets another promise, so Node.js still reports a rejection that nobody handles.
        return race.then(ending((value) => value), ending((err) => { throw err; }));
    }

    /** @param {string} name @param {string} winner */
    #outrun(name, winner) {
        const wait = this.#level.get(name);
        this.#level.delete(name);
        if (wait?.isSignal)
            this.#losers.set(name, Object.assign(wait, {winner, nActions: this.#nActions}));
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
        const {isRaced, isRacedAgain, isBehind, winner, nActions = Infinity} = this.#open.get(name) ?? {};
        for (const waits of [this.#open, this.#level, this.#losers])
            waits.delete(name);
        this.#nBehind -= isBehind ? 1 : 0;
        // Unless the handler has begun another wait since, or a race, it may await that branch.
        this.#isLostActing = Boolean(isBehind) && this.#open.size > this.#nBehind && !this.isRacing;
        if (nActions < this.#nActions && value !== null && !isRacedAgain)
            this.#unread = !isRaced ? () => { this.#heard = name; } : () => warn(this.#run,
                `step ${name} has taken a signal after ${winner} had ended. If the workflow does ` +
                'not await it again, that signal is lost. Instead of a race, give run.waitFor a ' +
                'timeout, or use run.waitAny.');
        for (const [other, {isSignal}] of kind === 'call' && !this.isRacing ? [] : this.#level) {
            if (!isSignal || (kind !== 'call' && givenOf(other) !== givenOf(name)))
                this.#outrun(other, `step ${name}`);
        }
    }

    /** Is told that the handler begins a step, or ends.
     * @param {string} [name] of that step */
    actionNote(name) {
        if (this.#isLostActing && name && !this.#hasNotedLost) {
            this.#hasNotedLost = true;
            warn(this.#run, `step ${name} begins in a branch that has lost a race, because nothing ` +
                'cancels such a branch. Race each wait or child by itself, or call startOver.');
        }
        this.#unread = undefined;
        this.#nActions++;
    }

    // Is told that the handler has done all that it does with the last outcome.
    report() {
        this.#isLostActing = false;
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

module.exports = {OVERLAPS, Overlaps, givenOf, racesWatch};
