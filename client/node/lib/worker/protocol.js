// SPDX-License-Identifier: MIT
// Speaks the child's side of worker/PROTOCOL.md on a socket. What becomes of the
// process is its host's matter: process.js has a process of its own, and in_application.js
// is a guest in an application.
'use strict';
const fs = require('node:fs');

const {checkMode} = require('../base/check_mode.js');
const {ChurnMap} = require('../base/churn_map.js');
const {unsynchronized} = require('../client/declared_schedules.js');
const {loading} = require('../connection/open.js');
const {moduleName, sourceChecksum} = require('../functions/origin.js');
const {registry} = require('../functions/registry.js');
const {dutiesStart} = require('../outbox/outbox.js');
const {current} = require('../runs/current.js');
const {programsEnd, programsGone, programsBrand} = require('../runs/leftovers.js');
const {failureFrame, traceback} = require('../runs/outcome.js');
const {sharedUseForget, sharedWatch} = require('../runs/shared_callbacks.js');
const {allsWatch} = require('../workflows/branches/failed_alls.js');
const {racesWatch} = require('../workflows/branches/racing_waits.js');
const {Journal} = require('../workflows/journal/journal.js');
const {PAUSE} = require('../workflows/pause.js');
const {WarmCopy} = require('../workflows/warm.js');
const {FrameReader, FrameWriter} = require('./frames.js');
const {answerFrame, argsCheck, bareFrame, failedFrame, invoke, invokeBare, Outcomes} = require('./invoke.js');
const {flushed, outputFlushed, outputTap, outputUntap, outputWatch} = require('./output.js');
const {Run} = require('./run.js');
const {siblingsEnd, siblingsWatch} = require('./sibling_promises.js');
const {Suspended} = require('./suspended.js');

const {writeSync} = fs; // before output.js watches it
const PROTOCOL = 1;
const FAILED = '{"type":"failed"'; // how that frame begins
const DONE = '{"type":"done"';
const GRACE_S = 5; // unless the worker has been given another
// A handler usually goes on after an error that it has not caught. Nobody can end it in an
// application's process, where its next try would run beside it, so it has this long.
const GUEST_FAULT_MS = 30000;
const FAULT_MS = 1000; // elsewhere, or the grace while other runs keep the process busy anyway
const BLOCK_MS = 1000; // a handler that keeps other runs waiting so long is logged
const ROOM_MS = 0.2; // between two tries to write to a full socket
const NEVER_SET = new Int32Array(new SharedArrayBuffer(4)); // to sleep on

/** @typedef {object} Host
 * @property {boolean} isGuest the process is an application's, and nobody replaces it
 * @property {number} graceMs
 * @property {number} [fd] of the socket
 * @property {(fault?: string) => void} onEnd the worker is done, or breaks the protocol
 * @property {() => import('../client/client.js').Client} [clientGet] for the children of workflows
 * @property {(worker: string) => void} [onReady]
 * @property {() => unknown} [onDeclare] declares the schedules again
 * @property {() => void} [onTerminating] the worker begins to shut down
 * @property {() => void} [onIdle] the last run has ended */

/** @typedef {object} Going a run that has not been answered
 * @property {Run} run
 * @property {boolean} isSole
 * @property {boolean} hasDrafts the worker takes a draft of its answer
 * @property {string} [early] its last frame, by its own answer()
 * @property {{error: unknown}} [fault] what it threw where nobody caught it
 * @property {{error: unknown}} [disturbance] an error that no run under way explained
 * @property {boolean} [isExcused] the worker has heard of that
 * @property {(error: unknown) => void} [giveUp] ends the wait for its handler; it
 *     is there as long as the handler goes on
 * @property {boolean} [hasErred] An error of its own does not excuse its timeout.
 * @property {boolean} [hasFailed] It only waits for the rest of a Promise.all.
 * @property {boolean} [isCancelLate] Its first cancel came after that.
 * @property {NodeJS.Timeout} [timer] calls giveUp
 * @property {WarmCopy} [copy] with keep_warm
 * @property {boolean} [isSuspended] Its handler waits for a later run.
 * @property {Journal} [probe] finds out whether a suspended handler can do this run */

/** @param {boolean} isGuest a guest has told its worker which Redis to serve */
function helloFrame(isGuest) {
    const modules = new Map();
    const settings = [...registry.tasks.values()].map((definition) => {
        const {name, file, settings: own} = definition;
        if (!modules.has(file))
            modules.set(file, {module: moduleName(file), source: sourceChecksum(file)});
        return [name, {...modules.get(file), ...own, schedule: unsynchronized(definition)}];
    });
    const functions = [...registry.tasks.keys()];
    const concurrent = functions.filter((name) => registry.tasks.get(name).concurrent);
    return {type: 'hello', protocol: PROTOCOL, collect: true, large: true, functions,
            concurrent: concurrent.length === functions.length || concurrent,
            settings: Object.fromEntries(settings),
            ...registry.limits && {limits: Object.fromEntries(
                Object.entries(registry.limits).map(([name, one]) => [name, one.settings]))},
            ...Object.values(registry.limits ?? {}).some((one) => one.settings.session) && {sessions: true},
            ...!isGuest && process.env.STINT_URL && {url: process.env.STINT_URL},
            ...checkMode.isOn && {check: checkMode.schedules, came_to: true, named_groups:
                [...registry.tasks.values()].flatMap(({defaults}) => defaults.group ?? [])},
            name: `node ${process.versions.node}`};
}

/** Lets the sessions of a run send their stores, or fail it. Returns its last frame.
 * @param {Run} run @param {string} frame */
function withSessions(run, frame) {
    const other = Run.sessions(run)?.end(frame.startsWith(DONE) ? {type: 'done'} : JSON.parse(frame));
    return other === undefined ? frame : JSON.stringify(other);
}

/** Writes to the process's log, and to the output of no run.
 * @param {string} text */
function say(text) {
    current.storage.run(undefined, () => process.stderr.write(`stint: ${text}\n`));
}

/** Logs an error that nobody caught.
 * @param {unknown} err @param {string} whose */
function uncaughtLog(err, whose) {
    say(`uncaught: ${traceback(err)}\nstint: ${whose}`);
}

class Child {
    #socket;
    #host;
    #reader = new FrameReader();
    #unsent = new FrameWriter();
    /** @type {ChurnMap<string, Going>} by runId */
    #runs = new ChurnMap();
    #suspended = new Suspended();
    #isFlushDue = false;
    #outcomes = new Outcomes();
    /** @type {Set<string>} functions that were logged for blocking */
    #blockers = new Set();
    #isOver = false;
    #nTaken = 0; // runs
    #nBegun = 0; // their handlers
    /** @type {{error: unknown} | undefined} the last error that nobody caught */
    #erred;

    /** @param {import('node:stream').Duplex} socket @param {Host} host */
    constructor(socket, host) {
        const hello = helloFrame(host.isGuest);
        this.#socket = socket;
        this.#host = host;
        outputWatch();
        programsBrand(host.isGuest);
        sharedWatch(socket);
        siblingsWatch();
        racesWatch();
        allsWatch();
        loading.note = () => this.send({type: 'loading'});
        socket.on('data', (chunk, length) => this.#hear(chunk, length));
        socket.on('end', () => this.end(this.#reader.rest.length > 0
            ? 'the socket ended within a frame' : undefined));
        socket.on('error', (err) => this.end(err.message));
        const passes = registry.nAnnounced++ === 0 && dutiesStart();
        if (passes)
            passes.then(() => this.send(hello));
        else
            this.send(hello);
    }

    get isIdle() {
        return this.#runs.size === 0;
    }

    /** @param {object | string} frame
     * @param {boolean} mayWait for one microtask at most, to share a write with other runs */
    send(frame, mayWait = false) {
        this.#unsent.add(typeof frame === 'string' ? frame : JSON.stringify(frame));
        if (!mayWait || this.#runs.size === 1) {
            this.#flush();
        } else if (!this.#isFlushDue) {
            this.#isFlushDue = true;
            Promise.resolve().then(() => {
                this.#isFlushDue = false;
                this.#flush();
            });
        }
    }

    #flush() {
        const {bytes, length} = this.#unsent;
        this.#unsent.clear();
        if (this.#isOver || length === 0)
            return;
        const n = this.#writeAtOnce(bytes, length);
        if (n < length) // The stream keeps what it gets, so it needs a copy.
            this.#socket.write(Buffer.from(bytes.subarray(n, length)));
    }

    /** Passes by the stream, which costs as much as an empty run. It blocks while the socket
     * is full, because a crash would lose what waits in the stream. Returns how many bytes
     * have gone. The stream reports errors.
     * @param {Buffer} bytes @param {number} length */
    #writeAtOnce(bytes, length) {
        const {fd} = this.#host;
        if (fd === undefined || this.#socket.writableLength > 0 || !this.#socket.writable)
            return 0;
        let n = 0;
        while (n < length) {
            try {
                n += writeSync(fd, bytes, n, length - n);
            } catch (err) {
                if (err.code !== 'EAGAIN')
                    break;
                Atomics.wait(NEVER_SET, 0, 0, ROOM_MS);
            }
        }
        return n;
    }

    flushed() {
        return flushed(this.#socket);
    }

    /** Stops serving, and cancels the runs that are left.
     * @param {string} [fault] */
    end(fault) {
        if (this.#isOver)
            return;
        this.#isOver = true;
        registry.nAnnounced--;
        this.#suspended.close();
        for (const {run, probe} of this.#runs.values()) {
            probe?.hangUp('shutdown');
            outputUntap(run);
            current.storage.run(run, Run.cancel, run, 'shutdown');
        }
        this.#host.onEnd(fault);
    }

    /** @param {Buffer} chunk @param {number} [length] see FrameReader.push */
    #hear(chunk, length) {
        try {
            for (const frame of this.#reader.push(chunk, length))
                this.#take(frame);
        } catch (err) {
            this.end(err.message);
        }
    }

    /** @param {Record<string, any>} frame */
    #take(frame) {
        if (this.#isOver)
            return;
        switch (frame.type) {
        case 'run':
            this.#begin(frame);
            break;
        case 'check':
            argsCheck(frame.task).then((answer) => this.send({...answer, run: frame.run}));
            break;
        case 'cancel':
            this.#cancel(frame.run, String(frame.reason));
            break;
        case 'saved':
            if (this.#runs.get(frame.run) !== undefined)
                Run.saved(this.#runs.get(frame.run).run, frame.n, true);
            break;
        case 'stepped':
            if (this.#runs.get(frame.run)?.probe !== undefined)
                this.#runs.get(frame.run).probe.hear(frame);
            else if (this.#runs.get(frame.run) !== undefined)
                Run.stepped(this.#runs.get(frame.run).run, frame);
            break;
        case 'leave':
            if (this.#runs.get(frame.run) !== undefined)
                Run.leave(this.#runs.get(frame.run).run);
            break;
        case 'ping':
            if (this.#nBegun === this.#nTaken)
                this.send({type: 'pong', n: frame.n});
            else // the worker wants to know whether those handlers block
                setImmediate(() => this.send({type: 'pong', n: frame.n}));
            break;
        case 'declare':
            this.#host.onDeclare?.();
            break;
        case 'terminating':
            this.#suspended.close();
            this.#host.onTerminating?.();
            break;
        case 'ready':
            this.#host.onReady?.(frame.worker ?? '');
            break;
        case 'exit':
            this.end();
        }
    }

    // ---- Runs ---------------------------------------------------------------

    /** @param {Run} run @returns {Going | undefined} */
    #going(run) {
        const going = this.#runs.get(run?.runId);
        return going?.run === run ? going : undefined;
    }

    /** The frame may have crossed with the end of its run.
     * @param {string} runId @param {string} reason */
    #cancel(runId, reason) {
        const named = this.#runs.get(runId);
        named?.probe?.hangUp(reason);
        if (named)
            named.isCancelLate ??= named.hasFailed === true;
        if (named && reason === 'timeout' && !named.fault && !named.hasErred) {
            named.disturbance ??= this.#erred; // it may have ended a loop that runs wait for
            this.#excuse(named);
        }
        if (named?.disturbance) // the callback that its handler waits for may never come
            this.#giveUpAfter(named, named.disturbance.error, this.#host.graceMs / 2);
        const hasPrograms = named !== undefined && programsEnd(named.run, this.#host.graceMs / 2);
        for (const {run: owner} of named ? [named] : this.#runs.values())
            for (const run of [owner, ...owner.runs].filter((one) => one.runId === runId))
                current.storage.run(owner, Run.cancel, run, reason, hasPrograms);
    }

    /** @param {Record<string, any>} frame */
    #begin(frame) {
        const {isGuest} = this.#host, isSole = frame.concurrent !== true && !isGuest;
        if (isSole ? !this.isIdle : current.sole !== null)
            throw new Error('a second run at once');
        if (typeof frame.run !== 'string' || frame.task === null ||
            typeof frame.task !== 'object' ||
            !Array.isArray(frame.task.args ?? []))
            throw new Error('a run without its task');
        const keepWarm = registry.tasks.get(frame.task.function)?.keepWarm;
        const copy = keepWarm > 0 && frame.step_clock && !checkMode.isOn ? new WarmCopy(frame.task) : undefined;
        const run = new Run(
            frame, (one, more, mayWait) => this.send(
                typeof more === 'string' ? more : {...more, run: one.runId}, mayWait),
            (one, value) => this.#answer(one, value), this.#host.clientGet);
        const going = {run, isSole, hasDrafts: frame.drafts === true && !isGuest,
                       giveUp: undefined, copy};
        this.#enter(run.runId, going);
        this.#nTaken++;
        if (copy !== undefined) {
            Run.keepWarm(run, copy);
            copy.onSuspend = () => this.#suspend(going, keepWarm * 1000);
        }
        const earlier = copy && this.#suspended.take(run);
        if (earlier === undefined)
            this.#performSoon(going); // frames that came with this one are read first
        else
            this.#resume(earlier, going);
    }

    /** @param {string} runId @param {Going} going */
    #enter(runId, going) {
        this.#runs.set(runId, going);
        if (going.isSole)
            current.sole = going.run;
        else
            outputTap(going.run, this.#host.isGuest);
    }

    /** Reports a pause while the handler and its hooks stay open. Returns false if they cannot.
     * @param {Going} going @param {number} ms */
    #suspend(going, ms) {
        if (going.early || going.fault || going.disturbance || going.hasErred ||
            withSessions(going.run, PAUSE) !== PAUSE || !this.#suspended.add(going, ms))
            return false;
        Object.assign(going, {isSuspended: true, hasDrafts: false});
        this.#settle(going, PAUSE);
        return true;
    }

    /** Lets a suspended handler do a run that has not begun, or else drops that handler.
     * @param {Going} earlier @param {Going} going */
    async #resume(earlier, going) {
        const {run, isSole, hasDrafts} = going;
        going.probe = new Journal(run.runId, (text) => this.send(text, true));
        const fits = await earlier.copy.fits(going.copy, going.probe);
        going.probe = undefined;
        if (!(fits && earlier.copy.isStill) || run.isCancelled || earlier.run.isCancelled) {
            earlier.copy.drop();
            return this.#performSoon(going);
        }
        this.#nBegun++;
        sharedUseForget();
        this.#enter(run.runId, Object.assign(earlier, {isSole, hasDrafts, isSuspended: false}));
        return current.storage.run(earlier.run, Run.resume, earlier.run, run);
    }

    /** Each handler begins in a callback of its own, and not while the socket is full. So
     * the answers before it have left, should it block or crash.
     * @param {Going} going */
    #performSoon(going) {
        setImmediate(() => {
            if (this.#socket.writableLength > 0 && this.#socket.writable && !this.#isOver)
                this.flushed().then(() => this.#performSoon(going));
            else
                current.storage.run(going.run, () => this.#perform(going));
        });
    }

    /** @param {Going} going */
    #perform(going) {
        this.#outcomes.release();
        const {run} = going, startMs = performance.now();
        this.#nBegun++;
        sharedUseForget();
        const hadDriver = loading.isDone, bare = invokeBare(run);
        if (bare === undefined) {
            invoke(run, (working) => new Promise((resolve, reject) =>
                this.#watch(going, working, resolve, reject)))
                .then((frame) => this.#settle(going, frame));
        } else {
            this.#watch(going, bare, (frame) => this.#settle(going, frame),
                        (err) => this.#settle(going, failedFrame(run, err)),
                        (value) => this.#draft(going, bareFrame(run, value)));
        }
        if (loading.isDone === hadDriver)
            this.#blockingLog(run.function, performance.now() - startMs);
    }

    /** While the answer is held, another handler may go on, and crash or block. So the
     * worker gets a draft of the answer at once. Returns the frame.
     * @param {Going} going @param {string} frame */
    #draft(going, frame) {
        const nUnderWay = this.#runs.size - (this.#nTaken - this.#nBegun);
        if (nUnderWay > 1 && going.hasDrafts && !going.fault && this.#going(going.run))
            this.#sendLast(going.run, `{"draft":true,${withSessions(going.run, going.early ?? frame).slice(1)}`);
        return frame;
    }

    /** Finishes a run when its output has left, and its programs have ended.
     * @param {Going} going @param {string} frame */
    #settle(going, frame) {
        clearTimeout(going.timer);
        const waiting = going.isSole ? outputFlushed() : programsGone(going.run);
        if (waiting === undefined)
            this.#finish(going, frame);
        else
            waiting.then(() => this.#finish(going, frame));
    }

    /** Sends the last frame of a run, unless the run has had one.
     * @param {Going} going @param {string} frame */
    #finish(going, frame) {
        const {run} = going;
        if (this.#going(run) === undefined)
            return;
        let last = withSessions(run, going.early ?? frame);
        outputUntap(run);
        Run.close(run);
        this.#runs.delete(run.runId);
        if (going.isSole)
            current.sole = null;
        if (last.startsWith(FAILED)) {
            if (!going.fault)
                this.#excuse(going);
            if (going.isCancelLate)
                last = `{"before_cancel":true,${last.slice(1)}`;
            const readMs = Run.readLastMs(run);
            if (readMs !== undefined)
                last = `{"last":${Math.floor(performance.now() - readMs)},${last.slice(1)}`;
        }
        this.#sendLast(run, last, going.giveUp !== undefined && !going.isSuspended);
        if (this.isIdle)
            this.#host.onIdle?.();
    }

    /** @param {string} name @param {number} ms before its handler's first await */
    #blockingLog(name, ms) {
        if (ms < BLOCK_MS || this.#runs.size === 1 || this.#blockers.has(name))
            return;
        this.#blockers.add(name);
        say(`${name} blocked the event loop for ${Math.round(ms)} ms while the timeouts ` +
            'of other runs went on: give it {concurrent: false}');
    }

    /** Passes on the outcome of a handler, or rejects with what nobody caught meanwhile.
     * @param {Going} going @param {Promise<unknown>} working
     * @param {(value: any) => void} resolve @param {(error: unknown) => void} reject
     * @param {(value: unknown) => unknown} [prepare] gets the handler's value at once, and
     *     returns that for resolve */
    #watch(going, working, resolve, reject, prepare) {
        const settle = (how, outcome) => this.#outcomes.hold(() => {
            going.giveUp = undefined;
            if (going.hasDrafts && !this.#going(going.run)) // It was reported as lingering.
                this.send({type: 'settled', run: going.run.runId});
            if (going.fault)
                reject(going.fault.error);
            else
                how(outcome);
        });
        const fail = (err) => {
            const ending = siblingsEnd(going.run);
            if (ending === undefined)
                return settle(reject, err);
            going.hasFailed = true;
            this.#giveUpAfter(going, err, this.#host.graceMs);
            return void ending.then(() => settle(reject, err));
        };
        going.giveUp = reject;
        Run.follow(going.run, working,
                   (value) => settle(resolve, prepare ? prepare(value) : value), fail);
    }

    // ---- Errors that nobody caught ------------------------------------------

    /** Notes such an error. If no run explains it, it disturbs the runs under way.
     * @param {unknown} error @param {boolean} isExplained @param {Run} [owner] */
    errorNote(error, isExplained, owner = undefined) {
        if (this.#going(owner))
            this.#going(owner).hasErred = true;
        if (!isExplained || !this.#host.isGuest) // only a new process would mend a dead loop
            this.#erred = {error};
        for (const going of isExplained ? [] : this.#runs.values())
            going.disturbance ??= this.#erred;
    }

    /** Tells the worker of a disturbance once a run has failed or timed out after it.
     * @param {Going} going */
    #excuse(going) {
        if (going.disturbance === undefined || going.isExcused)
            return;
        going.isExcused = true;
        this.#erred = undefined;
        this.send({type: 'retire', broken: true, reason: 'an error that nobody caught: ' +
                   failureFrame(going.disturbance.error).error});
    }

    /** Fails a run by such an error. Returns false if its handler has ended, or if it is no
     * run of ours.
     * @param {Run | undefined} run @param {unknown} error @param {boolean} isRejection */
    blame(run, error, isRejection) {
        const going = this.#going(run);
        if (going?.giveUp === undefined)
            return false;
        if (going.fault) {
            uncaughtLog(error, `task ${going.run.id} fails because of an earlier error`);
            return true;
        }
        going.fault = {error}; // the last frame of the run has the stack
        say(`uncaught: ${failureFrame(error).error}: that fails task ${going.run.id}`);
        if (isRejection && Run.hasOpenSteps(run)) { // They end first, and no new one begins.
            Run.leave(run);
            return true;
        }
        current.storage.run(run, Run.abort, run, error);
        const {isGuest, graceMs} = this.#host;
        this.#giveUpAfter(going, error, Math.max(isGuest && isRejection ? GUEST_FAULT_MS : FAULT_MS,
                                                 this.#runs.size > 1 ? graceMs : 0));
        return true;
    }

    /** Returns the run that is under way, if there is only one. */
    get onlyRun() {
        return this.#runs.size === 1 ? [...this.#runs.values()][0].run : undefined;
    }

    /** Ends the run with that error unless its handler settles in time. It does so before
     * the timeout, which would replace the error, if the worker can end what is left.
     * @param {Going} going @param {unknown} error @param {number} ms */
    #giveUpAfter(going, error, ms) {
        const leftMs = Run.leftMs(going.run);
        if (!this.#host.isGuest && leftMs > 0)
            ms = Math.min(ms, leftMs / 2);
        going.timer ??= setTimeout(() => going.giveUp?.(error), ms).unref();
    }

    /** @param {Run} run @param {unknown} value */
    #answer(run, value) {
        const going = this.#going(run);
        if (going !== undefined) // that frame frees the process: it must wait
            going.early ??= answerFrame(run, value);
        else
            this.#sendLast(run, answerFrame(run, value));
    }

    /** @param {Run} run @param {string} frame without its run */
    #sendLast(run, frame, lingers = false) {
        this.send(`{"run":${JSON.stringify(run.runId)},${
            lingers ? '"lingers":true,' : ''}${frame.slice(1)}`);
    }
}

module.exports = {Child, GRACE_S, uncaughtLog};
