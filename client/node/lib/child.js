// SPDX-License-Identifier: MIT
// Runs tasks as a child process of a worker (worker/PROTOCOL.md).
import {createRequire} from 'node:module';
import net from 'node:net';
import {StringDecoder} from 'node:string_decoder';
import {pathToFileURL} from 'node:url';

import {current} from './current.cjs';
import {failureFrame, isError, traceback} from './failure.js';
import {FrameReader, frameBytes} from './frames.js';
import {jsonWrite} from './json.js';
import {RESULT_BYTES_MAX} from './generated.js';
import {Run} from './run.js';

const PROTOCOL = 1;

export const handlers = new Map(); // function -> {handler, collect}
let isServing = false;
let servesUnasked = false;

// Lets workers run `handler(run, ...args)` for tasks of that function. The
// result is what it returns, or what its promise brings. With `collect` it is
// `handler(runs)`, see index.d.cts.
export function task(name, handler, {collect = false} = {}) {
    if (typeof name !== 'string' || !/^[A-Za-z0-9_.:/-]{1,128}$/.test(name))
        throw new TypeError('task: a name of 1 to 128 of A-Za-z0-9_.:/- ' +
                            'is wanted');
    if (typeof handler !== 'function')
        throw new TypeError(`task ${name}: a function is wanted`);
    // Outside a worker the last one counts: a bundler such as Next evaluates a
    // module several times.
    if (handlers.has(name) && process.env.STINT_CHILD_FD !== undefined)
        throw new Error(`task ${name}: there is one already`);
    if (isServing)
        throw new Error(`task ${name}: comes after serve()`);
    handlers.set(name, {handler, collect});
    if (process.env.STINT_CHILD_SERVE === '1')
        serveWhenLoaded();
    return handler;
}

// Serves once the main module has run to its end, awaits included. Importing it
// again only waits for that.
function serveWhenLoaded() {
    delete process.env.STINT_CHILD_SERVE;
    setImmediate(async () => {
        if (!isServing && process.argv[1] !== undefined) {
            const main = createRequire(process.argv[1]).resolve(process.argv[1]);
            await import(pathToFileURL(main).href);
            await new Promise(setImmediate); // index.cjs registers a turn later
        }
        if (!isServing) {
            serve();
            servesUnasked = true;
        }
    });
}

// Sends what a concurrent run writes to its own output. isOpen(run): it goes on.
function outputDivert(stream, isOpen) {
    const plain = stream.write.bind(stream);
    const decoders = new WeakMap(); // a character may come in two writes
    stream.write = (chunk, ...rest) => {
        const run = current.storage.getStore();
        if (run === undefined || !isOpen(run) || chunk === '')
            return plain(chunk, ...rest);
        if (!decoders.has(run))
            decoders.set(run, new StringDecoder());
        run.log(decoders.get(run).write(chunk));
        if (typeof rest.at(-1) === 'function')
            process.nextTick(rest.at(-1), null);
        return true;
    };
}

// Waits until all output is in the pipe. What comes after the frame "done"
// would be lost.
function flushed(stream) {
    return new Promise((resolve) => {
        if (stream.destroyed || stream.writableLength === 0)
            resolve();
        else
            stream.write('', () => resolve());
    });
}

function outputFlushed() {
    return Promise.all([flushed(process.stdout), flushed(process.stderr)]);
}

const LEAVE_MS = 2000; // should nobody read the pipes any more

async function leave(status) {
    setTimeout(() => process.exit(status), LEAVE_MS);
    await outputFlushed();
    process.exit(status);
}

// ---- The socket -------------------------------------------------------------

class Child {
    #socket;
    #reader = new FrameReader();
    #runs = new Map(); // those going on, by runId
    #early = new WeakMap(); // a run's last frame, by its own answer()
    #isDiverting = false;
    #isLeaving = false;

    constructor(fd) {
        this.#socket = new net.Socket({fd, readable: true, writable: true});
        this.#socket.on('data', (chunk) => this.#hear(chunk));
        this.#socket.on('end', () => this.#end());
        this.#socket.on('error', (err) => this.#fault(err.message));
        process.on('uncaughtException', (err) => this.#uncaught(err));
        this.#send({type: 'hello', protocol: PROTOCOL, collect: true,
                    concurrent: true,
                    functions: [...handlers.keys()],
                    name: `node ${process.versions.node}`});
    }

    #send(frame) {
        if (!this.#isLeaving)
            this.#socket.write(frameBytes(
                typeof frame === 'string' ? frame : JSON.stringify(frame)));
    }

    #leave(status) {
        if (this.#isLeaving)
            return;
        this.#isLeaving = true;
        leave(status);
    }

    // Leaves, since the worker breaks the protocol.
    #fault(text) {
        if (this.#isLeaving)
            return;
        process.stderr.write(`stint: from the worker: ${text}\n`);
        this.#leave(1);
    }

    #end() {
        if (this.#reader.rest.length > 0)
            this.#fault('the socket ended within a frame');
        else
            this.#leave(0);
    }

    #hear(chunk) {
        if (this.#isLeaving)
            return;
        try {
            for (const frame of this.#reader.push(chunk))
                this.#take(frame);
        } catch (err) {
            this.#fault(err.message);
        }
    }

    #take(frame) {
        if (this.#isLeaving)
            return;
        const named = this.#runs.get(frame.run);
        switch (frame.type) {
        case 'run':
            this.#begin(frame);
            break;
        case 'cancel': // may have crossed with the end of its run
            for (const run of named ? [named] : current.sole?.runs ?? [])
                if (run.runId === frame.run)
                    Run.cancel(run, String(frame.reason));
            break;
        case 'saved':
            if (named !== undefined)
                Run.saved(named, frame.n, true);
            break;
        case 'ping':
            this.#send({type: 'pong', n: frame.n});
            break;
        case 'exit':
            this.#leave(0);
        }
    }

    // ---- Runs ---------------------------------------------------------------

    #has(run) {
        return this.#runs.get(run.runId) === run;
    }

    #begin(frame) {
        const isConcurrent = frame.concurrent === true;
        if (isConcurrent ? current.sole !== null : this.#runs.size > 0)
            throw new Error('a second run at once');
        if (typeof frame.run !== 'string' || frame.task === null ||
            typeof frame.task !== 'object' ||
            !Array.isArray(frame.task.args ?? []))
            throw new Error('a run without its task');
        const run = new Run(
            frame, (one, more) => this.#send(
                typeof more === 'string' ? more : {...more, run: one.runId}),
            (one, value) => this.#answer(one, value));
        this.#runs.set(run.runId, run);
        current.sole = isConcurrent ? null : run;
        if (isConcurrent && !this.#isDiverting) {
            this.#isDiverting = true;
            for (const stream of [process.stdout, process.stderr])
                outputDivert(stream, (one) => this.#has(one) && !this.#isLeaving);
        }
        // Frames that came with this one are read first.
        setImmediate(() => isConcurrent
            ? current.storage.run(run, () => this.#perform(run))
            : this.#perform(run));
    }

    async #perform(run) {
        let frame;
        try {
            frame = doneFrame(await invoke(run));
            frame = Run.againFrame(run) ?? frame;
        } catch (err) {
            frame = JSON.stringify(failureFrame(err));
        }
        await this.#finish(run, this.#early.get(run) ?? frame);
    }

    #answer(run, value) {
        if (this.#has(run)) // that frame frees the process: it must wait
            this.#early.set(run, this.#early.get(run) ?? answerFrame(value));
        else if (!this.#isLeaving)
            this.#sendLast(run, answerFrame(value));
    }

    #sendLast(run, frame) {
        this.#socket.write(frameBytes(
            `{"run":${JSON.stringify(run.runId)},${frame.slice(1)}`));
    }

    // Sends the last frame of a run, once.
    async #finish(run, frame) {
        if (run === current.sole)
            await outputFlushed();
        if (!this.#has(run) || this.#isLeaving)
            return;
        Run.close(run);
        this.#runs.delete(run.runId);
        current.sole = null;
        this.#sendLast(run, frame);
    }

    // Ends the process: after an error that nobody caught its state is unknown.
    async #uncaught(err) {
        const run = current.sole ?? current.storage.getStore();
        if (this.#isLeaving)
            return;
        this.#isLeaving = true;
        process.stderr.write(`stint: uncaught: ${traceback(err)}\n`);
        if (run !== undefined && this.#has(run)) {
            const frame = {...failureFrame(err), run: run.runId};
            await outputFlushed();
            this.#socket.end(frameBytes(JSON.stringify(frame)));
            await flushed(this.#socket);
        }
        leave(1);
    }
}

// Calls the handler of a run, and returns the run's result.
export function invoke(run) {
    const {handler, collect} = handlers.get(run.function) ?? {};
    if (handler === undefined)
        throw new Error(`there is no task ${run.function} here`);
    if (collect)
        return answerEach(handler, run.runs.length > 0 ? run.runs : [run]);
    if (run.runs.length > 0)
        throw new TypeError(`the worker collects tasks of ${
            run.function}: it needs {collect: true}`);
    return handler(run, ...run.task.args ?? []);
}

export async function answerEach(handler, runs) {
    const answers = await handler([...runs]);
    if (answers === undefined)
        return;
    if (!Array.isArray(answers) || answers.length !== runs.length)
        throw new TypeError(`the handler must return nothing or an array of ${
            runs.length} answers`);
    await Promise.all(runs.map((run, i) => Promise.resolve(answers[i]).then(
        (value) => run.answer(value),
        (err) => run.answer(isError(err) ? err : new Error(String(err))))));
}

// Returns the text of the frame for a result or an Error, without its run.
export function answerFrame(value) {
    try {
        if (typeof value?.then === 'function')
            throw new TypeError('the answer is a promise: await it');
        return isError(value) ? JSON.stringify(failureFrame(value))
                              : doneFrame(value);
    } catch (err) {
        return JSON.stringify(failureFrame(err));
    }
}

// Returns the text of the frame "done", without its run.
export function doneFrame(value) {
    let text;
    try {
        text = jsonWrite(value);
    } catch (err) {
        throw new TypeError(`the result ${err.message}`, {cause: err});
    }
    if (text === undefined && value !== undefined)
        throw new TypeError(`the result is a ${typeof value}, not JSON`);
    if (text === undefined)
        return '{"type":"done"}';
    const bytes = Buffer.byteLength(text);
    if (bytes > RESULT_BYTES_MAX)
        throw new RangeError(`the result has ${bytes} bytes, more than ${
            RESULT_BYTES_MAX}`);
    return `{"type":"done","result":${text}}`;
}

// Runs tasks until the worker has no more, then ends the process. It does not
// return.
export function serve() {
    if (servesUnasked)
        return;
    const fd = process.env.STINT_CHILD_FD;
    if (fd === undefined || !/^\d+$/.test(fd))
        throw new Error('serve: there is no worker. It starts this program: ' +
            '{"tasks": {"NAME": {"child": ["node", "FILE"]}}}');
    if (isServing)
        throw new Error('serve: is called twice');
    if (handlers.size === 0)
        throw new Error('serve: there is no task to serve');
    delete process.env.STINT_CHILD_FD; // programs of ours are no children
    isServing = true;
    new Child(Number(fd));
}
