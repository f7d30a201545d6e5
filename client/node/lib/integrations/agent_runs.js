// SPDX-License-Identifier: MIT
// Finds the step for each call of an agent's model. A replay gives each run of an agent the stored run with
// the same prompt, and else goes by the order of start. It warns if that order is chance.
//
// Each `durable` has a number, and its calls are the steps NAME.model, NAME.model#2 and so on, where NAME is
// `agent`, `agent:2` and so on. So one `durable` may hold many runs. Each step stores its Note as the member
// `agent`. Workflows under way know their steps by these names and notes, so neither may change.
'use strict';
const {createHash} = require('node:crypto');

const {StintError} = require('../base/errors.js');
const {STEP_NAME_BYTES_MAX} = require('../base/generated.js');
const {setTimeout} = require('../base/real_timers.js');
const {markFinal} = require('../runs/outcome.js');
const {isInRace} = require('../workflows/branches/causes.js');
const {isLateBranch, nMembers} = require('../workflows/branches/failed_alls.js');
const {LOOK_MS, PATIENCE_MS, exempted, hasTime, isFileBusy, isOutside,
       isWatched} = require('../workflows/branches/outside_awaits.js');
const {Trouble} = require('../workflows/journal/journal.js');
const {warn} = require('../workflows/warn.js');

/** @typedef {object} Note
 * @property {string} name of the agent
 * @property {number} number
 * @property {number} count
 * @property {number} [after] the count of the previous call of its run. Only a first call has the digests.
 * @property {string} [prompt] of the user's messages, or '' if these are known to change between replays
 * @property {string} [setting] of the instructions, the model and the tools */

/** What one `durable` is within one run of a task.
 * @typedef {object} Member
 * @property {number} place in the order of start
 * @property {number} [number] once it has one */

/** The first call of a run.
 * @typedef {{member: Member, prompt: string, setting: string, give?: (note: Note | Trouble) => void}} Start */

const KEPT = STEP_NAME_BYTES_MAX - 17; // of a name, before its digest

/** @param {string} name */
const plain = (name) => name.replace(/[^\w.:-]/g, '_');
/** @param {string} text @param {number} length */
const digestOf = (text, length) => createHash('sha256').update(text).digest('hex').slice(0, length);
/** @param {string} name @param {number} number */
const numbered = (name, number) => number === 1 ? name : `${name}:${number}`;
/** @param {{number: number, count: number}} note */
const keyOf = ({number, count}) => `${number}#${count}`;

/** Returns a valid name for a step. A model chooses a part of `name`.
 * @param {string} name */
function fitted(name) {
    return plain(name) === name && name.length <= STEP_NAME_BYTES_MAX ? name
        : `${plain(name).slice(0, KEPT)}-${digestOf(name, 16)}`;
}

/** Returns the digests of a call. Instructions often have the date, so they are no part of the prompt.
 * @param {{provider: string, modelId: string}} model @param {{prompt: any[], tools?: any[]}} options */
function digestsOf({provider, modelId}, {prompt, tools}) {
    /** @param {unknown} whole */
    const digest = (whole) => digestOf(JSON.stringify(whole, function (key, one) {
        return this[key] instanceof Uint8Array ? createHash('sha256').update(this[key]).digest('hex')
            : key === 'providerOptions' ? undefined : one;
    }), 12);
    const said = (by) => prompt.filter(({role}) => role === by).map(({content}) => content);
    return {prompt: digest(said('user')),
            setting: digest([said('system'), provider, modelId, tools?.map(({name}) => name)])};
}

/** Tells whether it is a call of a model that release 0.5.0 has stored. The worker stores a timeout, so
 * that has no note either.
 * @param {import('../workflows/journal/journal.js').Step} step without a note */
function isOfOldRelease({name, kind, result, cause}) {
    const isAnswer = result?.usage !== undefined && Array.isArray(result.parts ?? result.content);
    return kind === 'step' && (isAnswer || (cause !== undefined && /\.model(-\w{16})?(#\d+)?$/.test(name)));
}

// The runs of the agents with one name, within one run of a task.
class Agent {
    #flow;
    #name;
    /** @type {Map<string, Note>} the stored calls to which no run has come */
    #free = new Map();
    /** @type {Map<string, Note>} each stored call that follows another, by that one */
    #next = new Map();
    /** @type {Map<string, Note[]>} the stored first calls, by their prompts */
    #starts = new Map();
    /** @type {Set<string>} */
    #taken = new Set();
    /** @type {Map<number, {lowest: number, last: number}>} for each number that a member has, the lowest
     * count that is not taken, and that of its last run */
    #counts = new Map();
    /** @type {Set<string>} prompts that have got the stored run of another one */
    #changing = new Set();
    /** @type {Set<string>} the stored prompts of those runs */
    #replaced = new Set();
    /** @type {Map<string, Note>} for a prompt, the stored run that it has passed over although nothing raced */
    #passed = new Map();
    /** @type {Start[]} */
    #waiting = [];
    #isChance = false; // the order of start, since some run of this replay
    #mayRace = false; // Another branch may have come first in an earlier replay.
    #hasWarned = false;
    #isPatient = true;

    /** @param {import('../workflows/workflow.js').Workflow} flow @param {string} name */
    constructor(flow, name) {
        this.#flow = flow;
        this.#name = name;
    }

    /** @param {Note} note of a stored step */
    add(note) {
        if (this.#taken.has(keyOf(note)) || this.#free.has(keyOf(note)))
            return;
        this.#free.set(keyOf(note), note);
        if (note.after !== undefined)
            this.#next.set(keyOf({number: note.number, count: note.after}), note);
        else
            this.#starts.getOrInsert(note.prompt, []).push(note);
    }

    /** Returns the call that follows another one in its run.
     * @param {Note} last */
    after(last) {
        const stored = this.#next.get(keyOf(last));
        let {number, count} = last;
        while (this.#taken.has(keyOf({number, count})) || this.#free.has(keyOf({number, count})))
            count++;
        return this.#mark(stored && this.#free.has(keyOf(stored)) ? stored
            : {name: last.name, number, count, after: last.count});
    }

    /** Returns the first call of a run.
     * @param {Start} start @param {Arrival} arrival @returns {Note | Trouble | Promise<Note | Trouble>} */
    start(start, {isLate, races, isTwin}) {
        // The other branches may wait for a semaphore, and so come only after this run.
        this.#mayRace ||= races || (isLate && nMembers.get(this.#flow.run) > 1);
        if (isTwin)
            this.#warn();
        if (this.#free.size === 0)
            return this.#take(start);
        const isChance = isLate || this.#waiting.length > 0 || this.#isOneOutside();
        this.#isChance ||= isChance;
        const own = this.#free.get(keyOf(this.#byOrder(start.member)));
        if (own?.prompt === start.prompt && (own.setting === start.setting || !isChance))
            return this.#take(start, own);
        if (this.#alike(start).length === 0 && !(own && isChance))
            return this.#take(start);
        return new Promise((give) => {
            if (this.#waiting.push({...start, give}) === 1)
                this.#lookSoon(performance.now() + PATIENCE_MS, 1);
        });
    }

    /** Returns the number for the call of a tool that comes before that of the model, as after an approval.
     * It has no prompt, but its id finds its step, or those of an agent within it.
     * @param {Member} member @param {string} what the tool, with that id */
    numberOfTool({place}, what) {
        const {journal, names} = this.#flow, head = plain(this.#name);
        const stored = [...journal.steps.keys()].filter((step) => step.startsWith(head)).flatMap((step) => {
            const number = Number(/^:(\d+)/.exec(step.slice(head.length))?.[1] ?? 1);
            const name = `${numbered(this.#name, number)}.${what}`;
            return (step === fitted(name) && !names.counts.has(step)) || step.startsWith(`${plain(name)}.`) ? [number] : [];
        });
        return stored.includes(place) ? place : stored[0] ?? place;
    }

    #isOneOutside() {
        return isOutside(this.#flow.run) || isFileBusy(this.#flow.run);
    }

    /** Returns where the order of start puts the next run of a member. If nothing races, a stored run that
     * was passed over is one that a deployment has removed.
     * @param {Member} member */
    #byOrder({place, number}) {
        if (number === undefined) {
            number = this.#isChance && this.#counts.has(place) ? 1 : place;
            while (this.#counts.has(number))
                number++;
        }
        const {lowest = 1, last = 0} = this.#counts.get(number) ?? {};
        const at = {number, count: this.#isChance ? lowest : Math.max(lowest, last)};
        while (this.#taken.has(keyOf(at)) || this.#free.get(keyOf(at))?.after !== undefined)
            at.count++;
        return at;
    }

    /** Returns the stored runs with its prompt that a run may take, in their order.
     * @param {Start} start */
    #alike({member: {number}, prompt}) {
        return (this.#starts.get(prompt) ?? []).filter((one) => this.#free.has(keyOf(one)) &&
            (number === undefined ? !this.#counts.has(one.number) : one.number === number))
            .sort((a, b) => a.number - b.number || a.count - b.count);
    }

    /** The timer also keeps the run from pausing. @param {number} untilMs @param {number} nBefore */
    #lookSoon(untilMs, nBefore) {
        setTimeout(exempted(() => queueMicrotask(() => this.#look(untilMs, nBefore))), LOOK_MS);
    }

    /** Serves the runs whose prompts decide. The others may be new, so they let the branches that await
     * something else take their own stored runs first.
     * @param {number} untilMs @param {number} nBefore so many have waited at the last look */
    #look(untilMs, nBefore) {
        const {run} = this.#flow, nWaiting = this.#waiting.length;
        /** @param {(start: Start) => Note | undefined} find */
        const serve = (find) => {
            this.#waiting = this.#waiting.filter((start) => {
                const stored = find(start);
                if (stored !== undefined)
                    start.give(this.#take(start, stored));
                return stored === undefined;
            });
        };
        this.#mayRace ||= this.#isChance && nWaiting > nBefore && nBefore > 0;
        serve((start) => this.#alike(start).find((one) => one.setting === start.setting));
        this.#isPatient &&= performance.now() < untilMs && isWatched(run) && hasTime(run); // It may be a service.
        const goesOn = this.#free.size > 0 && this.#isPatient &&
            (this.#waiting.length < nWaiting || this.#isOneOutside());
        if (goesOn && this.#waiting.length > 0)
            return this.#lookSoon(untilMs, this.#waiting.length);
        serve((start) => this.#alike(start)[0]);
        return this.#waiting.splice(0).forEach((start) => start.give(this.#take(start)));
    }

    /** @param {Start} start @param {Note} [alike] the stored run with its prompt @returns {Note | Trouble} */
    #take({member, prompt, setting}, alike) {
        const passed = this.#passed.get(prompt);
        if (alike === undefined && (this.#replaced.has(prompt) || (passed && this.#free.has(keyOf(passed)))))
            return new Trouble(markFinal(new StintError('INVALID', `a run of the agent ${this.#name} has got ` +
                'the stored answer of another run, because their prompts or their order have changed. Let a ' +
                'step make what varies in a prompt, such as the time')));
        const at = this.#byOrder(member), own = this.#free.get(keyOf(at)), stored = alike ?? own;
        if (alike && own && own !== alike && !this.#isChance)
            this.#passed.set(prompt, own);
        if (stored && !alike) {
            this.#changing.add(prompt);
            this.#replaced.add(stored.prompt);
        }
        if (stored && this.#mayRace && (!alike || (alike.setting !== setting && this.#starts.get(prompt).length > 1)))
            this.#warn();
        // An earlier round of a loop would take a new run, if both have the date.
        const note = stored ?? {name: fitted(this.#name), ...at, prompt: this.#changing.has(prompt) ? '' : prompt, setting};
        member.number = note.number;
        this.#counts.getOrInsert(note.number, {lowest: 1, last: 0}).last = note.count;
        return this.#mark(note);
    }

    /** @param {Note} note */
    #mark(note) {
        const counts = this.#counts.get(note.number);
        this.#free.delete(keyOf(note));
        this.#taken.add(keyOf(note));
        while (this.#taken.has(keyOf({number: note.number, count: counts.lowest})))
            counts.lowest++;
        return note;
    }

    #warn() {
        if (!this.#hasWarned)
            warn(this.#flow.run, `branches run the agent ${this.#name}, and await something that is no step. ` +
                "Their prompts do not tell their stored runs apart, so one could get another's answer. Await " +
                'only steps, or run each in a child task.');
        this.#hasWarned = true;
    }
}

/** How a branch has come to the first call of a run.
 * @typedef {{isLate: boolean, races: boolean, isTwin: boolean}} Arrival */

// All agents within one run of a task.
class Agents {
    #flow;
    /** @type {Map<string, Agent>} */
    #agents = new Map();
    /** @type {Map<string, Note[]> | undefined} */
    #notes;
    /** @type {string[]} the names of the calls that release 0.5.0 has stored */
    #old = [];
    /** @type {object | undefined} the steps that these are from. A warm copy gets others in each run. */
    #steps;

    /** @param {import('../workflows/workflow.js').Workflow} flow */
    constructor(flow) {
        this.#flow = flow;
    }

    /** Returns the agents with a name, once the stored steps are known.
     * @param {string} name */
    async named(name) {
        if (this.#notes === undefined && this.#flow.replay !== undefined)
            await this.#flow.load().catch(() => {}); // The step that follows gets the same error.
        if (this.#steps !== this.#flow.journal.steps) {
            this.#steps = this.#flow.journal.steps;
            const {noted = [], rest = []} = Object.groupBy(this.#flow.journal.steps.values(),
                                                           (step) => step.agent ? 'noted' : 'rest');
            this.#notes = Map.groupBy(noted.map((step) => step.agent), (note) => note.name);
            this.#old = rest.filter(isOfOldRelease).map((step) => step.name);
            this.#agents.forEach((agent, its) => this.#withNotes(agent, its));
        }
        return this.#agents.getOrInsertComputed(name, () => this.#withNotes(new Agent(this.#flow, name), name));
    }

    /** @param {Agent} agent @param {string} name */
    #withNotes(agent, name) {
        if (!this.#old.some((one) => one.startsWith(plain(name).slice(0, KEPT)))) // or the order decides
            this.#notes.get(fitted(name))?.forEach((note) => agent.add(note));
        return agent;
    }

    /** Returns the first call of a run.
     * @param {string} name @param {Start} start */
    async start(name, start) {
        const {run} = this.#flow, isLate = isLateBranch(run);
        /** @param {string} key No step has a name with # at its start. */
        const races = (key) => isInRace(run, `#${key}`, `#${key}`, isLate) ?? false;
        const arrival = {isLate, races: races(name), isTwin: races(`${name} ${start.prompt} ${start.setting}`)};
        return (await this.named(name)).start(start, arrival);
    }
}

module.exports = {Agents, digestsOf, fitted, numbered};
