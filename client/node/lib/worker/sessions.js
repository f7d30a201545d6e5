// SPDX-License-Identifier: MIT
// Holds the sessions of one run (worker/PROTOCOL.md, Sessions). A store stays here until the run
// completes, so a replay has to come to it again.
'use strict';
const {StintError} = require('../base/errors.js');
const {jsonRead, jsonWrite} = require('../base/json.js');
const {sessionText} = require('../control/state_and_signals.js');
const {failureFrame, isFinal, markFinal, markUnrun} = require('../runs/outcome.js');

const FIRST_N = 1e15; // of the frames that load. Those of the journal stay below.

// The method of a run that returns its RunSessions, also for another copy of the package.
const SESSIONS = Symbol.for('stint.sessions.1');

/** @typedef {import('../workflows/workflow.js').Workflow} Workflow */

class RunSessions {
    #run;
    #send;
    #flowGet;
    #isKnown;
    #n = FIRST_N;
    /** @type {Map<string, string>} the JSON of each, by its name */
    #loaded = new Map();
    /** @type {Map<string, string>} */
    #stored = new Map();
    /** @type {Map<number, PromiseWithResolvers<Record<string, any> | undefined>>} */
    #asked = new Map();
    #isSent = false;
    /** @type {Error | undefined} */
    #fault;

    /** @param {import('./run.js').Run} run @param {(text: string) => void} send
     * @param {() => Workflow | undefined} flowGet @param {boolean} isKnown the worker has sessions */
    constructor(run, send, flowGet, isKnown) {
        this.#run = run;
        this.#send = send;
        this.#flowGet = flowGet;
        this.#isKnown = isKnown;
    }

    get isLoading() {
        return this.#asked.size > 0;
    }

    /** Fails the run, whatever the handler catches. That is no failure of a step, which would let a
     * workflow undo its work.
     * @param {Error} err @returns {never} */
    #fail(err) {
        this.#fault ??= err;
        const flow = this.#flowGet();
        if (flow !== undefined)
            flow.journal.mustLeave = true;
        if (flow?.stepName() !== undefined) { // The worker would fail the steps that stay open.
            flow.journal.hangUp(err);
            for (const name of flow.journal.open.keys())
                this.#send(JSON.stringify({type: 'step', run: this.#run.runId, n: 0, op: 'abandon', name}));
        }
        throw err;
    }

    /** @param {string} name */
    #check(name) {
        if (!this.#isKnown)
            this.#fail(markUnrun(new Error(`the session ${name} needs a worker of 0.6`)));
    }

    /** @param {string} name */
    #ask(name) {
        const n = this.#n++, asked = Promise.withResolvers();
        this.#asked.set(n, asked);
        this.#flowGet()?.turnKept(asked.promise);
        this.#send(JSON.stringify({type: 'step', run: this.#run.runId, n, op: 'session', name}));
        return asked.promise;
    }

    /** Lets a new workflow wait for the loads that began before its first step.
     * @param {Workflow} flow */
    turnsKeep(flow) {
        this.#asked.forEach(({promise}) => flow.turnKept(promise));
    }

    /** @param {string} name */
    async load(name) {
        this.#check(name);
        if (!this.#stored.has(name) && !this.#loaded.has(name)) {
            const answer = this.#run.isCancelled ? undefined : await this.#ask(name);
            if (answer === undefined)
                throw this.#run.signal.reason;
            if (answer.code !== undefined) {
                const err = new StintError(answer.code, answer.error);
                this.#fail(['INVALID', 'STATE'].includes(answer.code) ? markFinal(err) : err);
            }
            this.#loaded.set(name, jsonWrite(answer.result ?? null));
        }
        return jsonRead(this.#stored.get(name) ?? this.#loaded.get(name));
    }

    /** @param {string} name @param {unknown} value */
    store(name, value) {
        this.#check(name);
        if (this.#flowGet()?.stepName() !== undefined)
            this.#fail(markFinal(new Error(`the session ${name} cannot be stored within a step, because a ` +
                'replay skips the step. Return the value, and store it then')));
        try {
            this.#stored.set(name, sessionText(name, value));
        } catch (err) {
            this.#fail(markFinal(err));
        }
    }

    /** @param {Record<string, any>} answer */
    hear(answer) {
        this.#asked.get(answer.n)?.resolve(answer);
        this.#asked.delete(answer.n);
    }

    hangUp() {
        this.#asked.forEach(({resolve}) => resolve(undefined));
        this.#asked.clear();
    }

    /** Sends the stores, once, if the run completes. Returns a frame that replaces its last one, or
     * undefined.
     * @param {Record<string, any>} last */
    end(last) {
        const [first] = this.#stored.keys();
        const isPause = !last.start_over && (last.workflow || 'patch' in last);
        if (first !== undefined && last.type === 'again' && !isPause)
            this.#fault ??= markFinal(new Error(`the session ${first} is stored before ${
                last.start_over ? 'startOver' : 'again'}, which would lose the value. Store it in the ` +
                'run that completes'));
        if (this.#fault !== undefined)
            return {...failureFrame(this.#fault), ...isFinal(this.#fault) && {retry: 'never'}};
        if (last.type === 'done' && !this.#isSent) {
            this.#isSent = true;
            for (const [name, text] of this.#stored)
                this.#send(`${JSON.stringify({type: 'store', run: this.#run.runId, name}).slice(0, -1)
                    },"value":${text}}`);
        }
        return undefined;
    }
}

module.exports = {FIRST_N, RunSessions, SESSIONS};
