// SPDX-License-Identifier: MIT
// Runs the calls of a scenario in Node.js, as interpreter.py does in Python.
import {appendFileSync, readFileSync, writeFileSync} from 'node:fs';
import {setTimeout} from 'node:timers/promises';

import {Blob, ChildFailed, Client, NoRetry, Retry, session, StepFailed, task} from 'stint';

export const chats = session('chat', {ttl: null});
export const host = {hang: (signal) => setTimeout(3_600_000, null, {signal})};

// Returns how often the trial has had an effect with this name.
function note(trial, ...effect) {
    appendFileSync(`${trial}.effects`, `${JSON.stringify(effect)}\n`);
    return readFileSync(`${trial}.effects`, 'utf8').split('\n')
        .filter((one) => one.startsWith(`["${effect[0]}"`)).length;
}

async function work(run, trial, name, c, shown, signal = run.signal) {
    const tries = note(trial, c.effect ?? name, ...shown[0] instanceof Blob ? [{blob: await shown[0].get()}] : shown);
    if (c.does === 'stop') {
        const client = new Client();
        await client.stopTask(run.id).finally(() => client.close());
    } else if (c.does === 'hang' && tries === 1) {
        await host.hang(signal);
    } else if (c.does === 'store') {
        chats.store(run, name);
    } else if (c.does === 'linger') {
        await setTimeout(100);
        note(trial, `end of ${name}`);
    }
    if (tries <= c.fails)
        throw new (c.final ? NoRetry : Error)(`${name} fails`);
    if (c.integer)
        return BigInt(c.integer);
    return c.bytes ? 'x'.repeat(c.bytes) : c.value ?? name;
}

async function undo(run, {trial, call, given}) {
    await work(run, trial, `undo ${call.undo}`, call, [call.with ? given : run.undoneValue]);
}

class Flow {
    results = [];
    cause = new NoRetry('it gives up'); // or the last failure

    constructor(run, {trial, given}) {
        Object.assign(this, {run, trial, known: {given}}); // values by their names
    }

    keep(name, value) {
        this.known[name] = value;
        this.results.push(value instanceof Blob ? 'blob' : value);
    }

    async do(c) {
        const {run, trial} = this, shown = c.with ? [this.known[c.with]] : [];
        const given = {trial, given: shown[0] ?? null}, child = {function: 'child', ...c.options};
        if (c.step || c.blob) {
            const name = c.step ?? c.blob;
            this.keep(name, await run[c.step ? 'step' : 'blob'](
                name, ({signal}) => work(run, trial, name, c, shown, signal), c.options));
        } else if (c.plain) {
            this.keep(c.plain, await work(run, trial, c.plain, c, shown));
        } else if (c.load) {
            this.keep(c.load, await chats.load(run));
            if (c.is && c.is !== this.known[c.load])
                throw new Error('another value');
        } else if ('store' in c) {
            chats.store(run, c.bytes ? 'x'.repeat(c.bytes) : c.store);
        } else if (c.sleep) {
            await run.sleep(c.sleep, c.seconds);
        } else if (Array.isArray(c.wait)) {
            const got = await run.waitAny(c.wait, {timeout: c.seconds});
            this.results.push(got && [got.name, got.data]);
        } else if (c.wait) {
            this.keep(c.wait, await run.waitFor(c.wait, {timeout: c.seconds}));
        } else if (c.call) {
            this.keep(c.call, await run.call(c.call, child, {...given, code: c.code}));
        } else if (c.map) {
            const items = Array(c.times ?? 1).fill(c.codes).flat().map((code) => ({...given, code}));
            this.keep(c.map, await run.map(c.map, child, items, {until: c.until, timeout: c.seconds}));
        } else if (c.undo) {
            const {as = c.undo, ...call} = c;
            run.undo(as, c.function ? `${trial}.${c.function}` : 'undo', {...given, call});
        } else if (c.patched) {
            await this.doAll(await run.patched(c.patched, {before: c.before}) ? c.then : c.else);
        } else if (c.try) {
            try {
                await this.doAll(c.try);
            } catch (err) {
                if (!(err instanceof StepFailed))
                    throw err;
                this.cause = err;
                this.results.push(caught(err));
                await this.doAll(c.catch);
            }
        } else if (c.raise === 'final') {
            throw new NoRetry('it gives up');
        } else if (c.raise === 'bug') {
            throw new Error('it has a bug');
        } else if (c.raise === 'own') {
            throw new Error('the order has failed', {cause: this.cause});
        } else if (c.raise === 'retry') {
            throw new Retry({cause: this.cause});
        } else if (c.start_over) {
            await run.startOver({...given, code: c.start_over});
        } else {
            throw new Error(`unknown call ${JSON.stringify(c)}`);
        }
    }

    async doAll(calls = []) {
        for (const c of calls)
            await this.do(c);
    }
}

function caught(err) {
    return err instanceof ChildFailed
        ? {failed: err.step, results: err.results,
           failures: Object.fromEntries(err.failures.map(({index, status}) => [index, status]))}
        : {failed: err.step};
}

// Returns the code for this run. Each run uses up a version but the last.
function deployed(trial) {
    const path = trial + (process.env.STINT_CHECK ? '.checked' : '.code');
    const [code, ...later] = JSON.parse(readFileSync(path, 'utf8'));
    if (later.length > 0)
        writeFileSync(path, JSON.stringify(later));
    return code;
}

async function flow(run, given) {
    const own = new Flow(run, given);
    await own.doAll(given.code ?? deployed(given.trial));
    return own.results;
}

// In turns, some functions are dropped after a moment, and others never.
const WARM = {always: [600], turns: [0.05, 0.3, 600]}[process.env.TABLE_WARM] ?? [0];

for (const [name, {options, undoes}] of Object.entries(JSON.parse(readFileSync('functions.json', 'utf8'))))
    task(name, {...options, keep_warm: WARM[Math.floor(Math.random() * WARM.length)]}, undoes ? undo : flow);
