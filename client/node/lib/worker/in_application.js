// SPDX-License-Identifier: MIT
// Runs tasks inside an application: starts `stint worker --attach` beside it, and
// serves as that worker's child.
'use strict';
const {spawn} = require('node:child_process');

const {StintError} = require('../base/errors.js');
const {ownProgram} = require('../base/files.js');
const {groupOf, inSnakeCase, namesCheck} = require('../base/option_names.js');
const {inSeconds} = require('../base/time.js');
const {Client} = require('../client/client.js');
const {syncAgain} = require('../client/declared_schedules.js');
const {embeddedUrl} = require('../client/default_client.js');
const {ownWorker} = require('../control/declaring.js');
const {registry} = require('../functions/registry.js');
const {dutiesLeave} = require('../outbox/outbox.js');
const {current} = require('../runs/current.js');
const {hooksStart, hooksStop} = require('../runs/hooks.js');
const {traceback} = require('../runs/outcome.js');
const {sharedCaller, sharedUnwatch} = require('../runs/shared_callbacks.js');
const {Child, GRACE_S} = require('./protocol.js');
const {handledWatch, uncaughtJudge} = require('./uncaught.js');

const FLAGS = ['concurrency', 'group', 'name', 'namespace', 'prefetch', 'heartbeat',
               'grace', 'shutdown', 'release', 'log', 'log_level'];
const SPANS = ['heartbeat', 'grace', 'shutdown'];
const TAIL_CHARS = 2000; // of the worker's log, for an error

/** @type {Set<Child>} */
const children = new Set();
let nWorkers = 0; // the first calls the start hooks, and the last the stop hooks
/** @type {Promise<void>} */
let hooksDone = Promise.resolve();
let isGuarding = false;

// Keeps what a run leaves uncaught from ending the application. A listener would
// also hide the application's own errors, which must go their usual way.
function errorsGuard() {
    if (isGuarding)
        return;
    isGuarding = true;
    handledWatch(children);
    process.emit = new Proxy(process.emit, {apply(emit, self, args) {
        const [event, err, origin] = args;
        if (event !== 'uncaughtException')
            return Reflect.apply(emit, self, args);
        const shared = sharedCaller();
        if (current.storage.getStore() !== undefined || shared?.isUsedByRun) {
            uncaughtJudge([...children], err, origin === 'unhandledRejection');
            return true;
        }
        if (shared !== undefined) // a listener may keep the process alive
            children.forEach((child) => child.errorNote(err, false));
        return Reflect.apply(emit, self, args);
    }});
}

async function hooksEnter() {
    if (nWorkers++ === 0)
        hooksDone = hooksDone.catch(() => {}).then(hooksStart);
    await hooksDone.catch((err) => {
        nWorkers--;
        throw err;
    });
}

async function hooksLeave() {
    if (--nWorkers > 0)
        return;
    hooksDone = dutiesLeave().then(() => hooksStop((err) =>
        process.stderr.write(`stint: onStop: ${traceback(err)}\n`)));
    await hooksDone;
    if (nWorkers === 0 && children.size === 0)
        sharedUnwatch();
}

/** @param {Record<string, any>} options */
function programStart({program, url, ...options}) {
    const given = {concurrency: 1, ...options, group: groupOf(options)};
    const flags = FLAGS.filter((name) => given[name] !== undefined).flatMap((name) =>
        [`--${name.replace('_', '-')}`, String(given[name])]);
    // Ctrl-C is for the application, so the worker needs a session of its own. A given
    // program may be a wrapper, which would not make one. Other users can read the
    // arguments, so the URL goes into the environment.
    const detached = program !== undefined;
    return spawn(program ?? ownProgram() ?? 'stint', ['worker', '--attach', '3', ...flags], {
        detached, stdio: ['ignore', 'inherit', 'pipe', 'pipe'],
        env: {...process.env, ...!detached && {STINT_SETSID: '1'},
              ...url !== undefined && {STINT_URL: url}}});
}

/** Returns why the program failed once it has ended, or undefined.
 * @param {import('node:child_process').ChildProcess} program
 * @returns {Promise<string | undefined>} */
function programEnd(program) {
    let tail = '';
    program.stderr.setEncoding('utf8').on('data', (text) => {
        process.stderr.write(text);
        tail = (tail + text).slice(-TAIL_CHARS);
    });
    return new Promise((resolve) => {
        program.on('error', (err) => resolve(`cannot start the program stint (${
            err.message}): install it, or pass its path as the option program`));
        program.on('close', (status, signal) => resolve(status === 0 ? undefined
            : `the worker ended ${signal ? `by ${signal}` : `with status ${status}`}: ${
                tail.trim()}`));
    });
}

/** Serves until the program has ended. Throws if it failed.
 * @param {Record<string, any>} options
 * @param {(program: import('node:child_process').ChildProcess) => void} onReady */
async function serveAttached(options, onReady) {
    if (registry.tasks.size === 0)
        throw new StintError('INVALID', 'startWorker: there is no task to serve: ' +
                             'import the module of the tasks first');
    const [clash] = registry.clashes.values();
    if (clash !== undefined)
        throw new StintError('INVALID', `startWorker: ${clash}`);
    errorsGuard();
    const program = programStart(options), ended = programEnd(program);
    const forget = () => ended.then(() => child.isIdle && children.delete(child));
    const {url, namespace} = options;
    /** @type {Client | undefined} the children of workflows belong in this worker's Redis */
    let client;
    const clientGet = (url ?? namespace) === undefined ? undefined : () => client ??=
        new Client(url ?? (process.env.STINT_URL || embeddedUrl()), {namespace, unref: true});
    const child = new Child(/** @type {any} */ (program.stdio[3]), {
        isGuest: true, graceMs: (Number(options.grace) || GRACE_S) * 1000, clientGet,
        onReady: (name) => {
            ownWorker.name = name;
            void syncAgain(); // in the worker's name
            onReady(program);
        },
        onDeclare: syncAgain,
        onIdle: () => program.stdio[3].destroyed && forget(),
        onEnd: () => program.stdio[3].destroy()});
    children.add(child);
    const why = await ended;
    ownWorker.name = '';
    child.end();
    await forget();
    await client?.close();
    if (why !== undefined)
        throw new StintError('ERR', `startWorker: ${why}`);
}

/** See index.d.cts.
 * @param {Record<string, any>} given */
async function startWorker(given = {}) {
    namesCheck(inSnakeCase(given), [...FLAGS, 'program', 'url']);
    const options = {...inSnakeCase(given)};
    for (const name of SPANS)
        options[name] = inSeconds(options[name]);
    if (process.env.STINT_CHILD_FD !== undefined || registry.served !== null)
        throw new StintError('INVALID', 'startWorker: a worker has started this ' +
            'process, and serves its tasks: call startWorker() in another module');
    await hooksEnter();
    let closed;
    const program = await new Promise((resolve, reject) => {
        let isReady = false;
        closed = serveAttached(options, (ready) => {
            isReady = true;
            resolve(ready);
        }).finally(hooksLeave).then(() => {
            reject(new StintError('ERR', 'startWorker: the worker ended at its start'));
        }, (err) => {
            if (isReady)
                throw err;
            reject(err);
        });
    });
    let isClosing = false;
    const close = () => {
        if (!isClosing) // a second signal would end the runs at once
            program.kill('SIGTERM');
        isClosing = true;
        return closed;
    };
    return {pid: program.pid, closed, close};
}

module.exports = {startWorker};
