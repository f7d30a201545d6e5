// SPDX-License-Identifier: MIT
// Calls the scripts in Redis (docs/keys.md, Calling the functions), by EVALSHA
// if Redis has no functions. The library with them is loaded if it is missing
// or older than this package. Every call may be repeated: so calls without a
// reply, and those that Redis cannot serve yet, are repeated until the deadline.
'use strict';
const {checkMode} = require('../base/check_mode.js');
const {StintError} = require('../base/errors.js');
const {luaText} = require('../base/files.js');
const {CALL_DEADLINE_MS, SCRIPT_LIBRARY} = require('../base/generated.js');
const {clockAfter, clockMs} = require('./clock.js');
const {Deadline} = require('./deadline.js');
const {isReplyError, replyText} = require('./driver.js');
const {Scripts} = require('./evalsha.js');
const {isDriverFault, reasonOf} = require('./loss_reason.js');
const {memory} = require('./testing_switch.js');

const PROTOCOL = '1';
const RETRIED = ['UNKNOWN', 'UNREACHABLE', 'NOSCRIPT', 'LOADING', 'BUSY',
                        'READONLY'];
const OWN_WORDS = ['INVALID', 'EXISTS', 'NOTFOUND', 'STATE', 'STALE', 'LEASE',
                   'PROTOCOL', 'TOOBIG'];
const WORDS = [...OWN_WORDS, 'LOADING', 'READONLY', 'OOM', 'MISCONF', 'BUSY',
               'NOAUTH', 'NOSCRIPT', 'PARTS'];
// Redis did nothing, but may do it a little later.
const NOT_NOW = ['TRYAGAIN', 'CLUSTERDOWN', 'NOREPLICAS'];

const UNKNOWN_COMMAND =
    /^ERR ((unknown|unsupported) (sub)?command|command is not available)/i;

const LOAD_FAILED = 'cannot load Stint\'s functions into Redis';
const LOAD_DENIED = `Redis lacks version ${SCRIPT_LIBRARY} of Stint's functions, and this user ` +
    'may not load it: run `stint library load` as one who may (stint-deploy)';

function mayRetry(err) {
    return err instanceof StintError && RETRIED.includes(err.code);
}

function errorFromReply(text, cause, isCluster) {
    const word = text.split(' ', 1)[0];
    if (text.startsWith('ERR Function not found'))
        return new StintError('NOSCRIPT', text, {cause});
    // A client of a cluster has followed these for a while.
    if (NOT_NOW.includes(word) ||
        (isCluster && ['MOVED', 'ASK'].includes(word)))
        return new StintError('UNREACHABLE', text, {cause});
    if (word === 'MOVED' || word === 'ASK')
        return new StintError('INVALID', 'this Redis is a node of a cluster: ' +
            'pass a client of the whole cluster', {cause});
    if (['WRONGPASS', 'NOPERM', 'DENIED'].includes(word) ||
        /The user executing the script can't|ACL failure in script/.test(text))
        return new StintError('NOAUTH', text, {cause});
    if (word === 'OOM')
        return new StintError(word, `Redis is full; stint doctor says what to do (${text})`,
                              {cause});
    const code = word === 'MASTERDOWN' ? 'READONLY'
        : WORDS.includes(word) ? word : 'ERR';
    return new StintError(code, OWN_WORDS.includes(code)
        ? text.slice(word.length + 1) : text, {cause});
}

function replyChecked(reply) {
    if (!Array.isArray(reply) || reply.length === 0)
        throw new StintError('PROTOCOL', 'a reply that makes no sense');
    return reply;
}

function memoryCommand(argv) {
    try {
        return memory.active.command(argv);
    } catch (err) {
        throw isReplyError(err) ? errorFromReply(err.message, err, false) : err;
    }
}

// ---- The library ------------------------------------------------------------

// The text of the functions; null: the package came without it.
let library;
function libraryText() {
    return library ??= luaText('library');
}

function libraryNeeded() {
    const text = libraryText();
    if (text === null)
        throw new StintError('ERR', 'Redis does not have Stint\'s ' +
            'functions, and this package has come without library.lua: ' +
            'let `stint stats` load them, or install Stint');
    return text;
}

// ---- Calls ------------------------------------------------------------------

class Caller {
    #connection;
    #namespace;
    #loaded = null; // a promise, and then true
    #scripts = null; // if Redis has no functions
    #loading; // a promise for each script on its way
    #root = this; // has these three for all that timed() made of it

    constructor(connection, namespace, timeoutMs) {
        this.#connection = connection;
        this.#namespace = namespace;
        this.deadline = new Deadline(timeoutMs);
    }

    /** Returns a caller whose calls share one deadline, which starts now unless it
     * has started.
     * @returns {Caller} */
    timed() {
        if (this.deadline.hasStarted)
            return this;
        const timed = new Caller(this.#connection, this.#namespace, 0);
        timed.#root = this;
        timed.deadline = this.deadline.started();
        return timed;
    }

    get connection() {
        return this.#connection;
    }

    // The key that all keys of a group begin with; null: the fleet.
    base(group) {
        return group === null ? `{${this.#namespace}}`
                              : `{${this.#namespace}:${group}}`;
    }

    // Sends a command. Fails with StintError.
    command(key, argv) {
        return new Promise((resolve, reject) => {
            if (memory.active) {
                resolve(memoryCommand(argv));
                return;
            }
            const connection = this.#connection;
            connection.hold();
            let isOver = false;
            const end = (settle, outcome) => {
                if (isOver)
                    return;
                isOver = true;
                timer.unref?.(); // Node.js then keeps its list of such timers for the next
                clearTimeout(timer);
                connection.release();
                settle(outcome);
            };
            const fail = (thrown) => isOver || end(reject, this.#failure(thrown));
            const number = connection.nSent + 1, isBehind = connection.answered.number < number - 1;
            const waitMs = Math.min(CALL_DEADLINE_MS, Math.max(10, this.deadline.leftMs));
            const dueMs = clockAfter(waitMs);
            let hasQueued = false;
            const expire = () => {
                const ownMs = dueMs - clockMs();
                const leftMs = Math.max(ownMs, isBehind ? this.#patienceMs(number) : 0);
                if (leftMs > 0) {
                    hasQueued ||= leftMs > ownMs;
                    timer = setTimeout(expire, leftMs);
                    return;
                }
                const late = connection.isReady
                    ? new StintError('UNKNOWN', `the reply of ${
                        connection.shown} did not come: outcome unknown`)
                    : new StintError('UNREACHABLE', connection.why);
                connection.leaveIfSilent();
                fail(late);
            };
            let timer = setTimeout(expire, waitMs);
            connection.command(key, argv).then((reply) => {
                if (hasQueued && !isOver)
                    this.deadline.restart();
                end(resolve, reply);
            }, fail);
        });
    }

    /** Returns how much longer a command waits for its reply. It is not late while Redis
     * answers the commands that were sent before it.
     * @param {number} number of the command on its connection */
    #patienceMs(number) {
        const {answered} = this.#connection;
        return answered.number > number ? 0
            : answered.atMs + Math.min(CALL_DEADLINE_MS, this.deadline.timeoutMs) - clockMs();
    }

    #failure(thrown) {
        const err = this.#classify(thrown);
        if (err instanceof StintError && ['UNKNOWN', 'UNREACHABLE', 'READONLY'].includes(err.code))
            this.#connection.doubt();
        return err;
    }

    #classify(err) {
        if (err instanceof StintError || (err instanceof TypeError && !isDriverFault(err)))
            return err;
        const {denial, isCluster, isClosed, shown} = this.#connection;
        if (isReplyError(err) || denial)
            return errorFromReply(denial || replyText(err), err, isCluster);
        return new StintError(isClosed ? 'CLOSED' : 'UNKNOWN',
            `${shown}: ${reasonOf(err)}: outcome unknown`, {cause: err});
    }

    // Tries a call once. The reply is an array that begins with Redis's time.
    async once(verb, group, args) {
        if (memory.active)
            return this.#fcall(verb, group, args);
        const root = this.#root;
        root.#loaded ??= this.#load(null).then(() => { root.#loaded = true; }, (err) => {
            root.#loaded = null;
            throw err;
        });
        if (root.#loaded !== true)
            await root.#loaded;
        try {
            return await this.#fcall(verb, group, args);
        } catch (err) {
            if (err instanceof StintError && err.code === 'NOSCRIPT')
                await this.#loadOnce(this.base(group), () => this.#load(group));
            throw err;
        }
    }

    /** Repeats a call until there is a reply. Sets seen.isRepeated if Redis may
     * have carried it out more than once.
     * @param {import('./verbs.js').Verb} verb */
    call(verb, group, args, seen = {}) {
        return this.timed().#call(verb, group, args, seen);
    }

    async #call(verb, group, args, seen) {
        const losses = this.#connection.losses;
        for (let tries = 1; ; tries++) {
            try {
                return await this.once(verb, group, args);
            } catch (err) {
                if (!mayRetry(err) || !await this.deadline.pause(tries))
                    throw err;
                seen.isRepeated = true;
            } finally {
                seen.isRepeated ||= this.#connection.losses !== losses;
            }
        }
    }

    // Redis's clock.
    async nowMs() {
        return replyMs(await this.call('fleet_list', null, ['none']));
    }

    // Goes over to scripts if the error says that Redis has no functions.
    #lacksFunctions(err) {
        if (memory.active || !UNKNOWN_COMMAND.test(err.message))
            return false;
        this.#root.#scripts ??= new Scripts(libraryNeeded());
        return true;
    }

    // Loads a script or the functions, once for calls that miss them together.
    #loadOnce(name, load) {
        const loading = this.#root.#loading ??= new Map();
        if (!loading.has(name))
            loading.set(name, load().finally(() => loading.delete(name)));
        return loading.get(name);
    }

    async #evalsha(verb, key, args) {
        const argv = ['EVALSHA', this.#root.#scripts.sha1(verb), '1', key, PROTOCOL, '0', ...args];
        try {
            return await this.command(key, argv);
        } catch (err) {
            if (err.code !== 'NOSCRIPT')
                throw err;
            await this.#loadOnce(`${verb} ${key}`, () =>
                this.command(key, ['SCRIPT', 'LOAD', this.#root.#scripts.text(verb)]));
            if (verb === 'queue_task') // queueing/send.js repeats chunks in order
                throw err;
            return this.command(key, argv);
        }
    }

    async #fcall(verb, group, args) {
        const key = this.base(group);
        if (this.#root.#scripts === null || memory.active) {
            try {
                return replyChecked(await this.command(
                    key, [checkMode.isOn ? 'FCALL_RO' : 'FCALL', `stint_${verb}`, '1', key, PROTOCOL, '0', ...args]));
            } catch (err) {
                if (!this.#lacksFunctions(err))
                    throw err;
            }
        }
        return replyChecked(await this.#evalsha(verb, key, args));
    }

    // Loads the functions unless the group's node has them, or newer ones.
    // Another build of the same version stays: its workers may need it.
    async #load(group) {
        if (checkMode.isOn)
            return;
        try {
            const reply = await this.#fcall('fleet_list', group, ['none']);
            if (Number.parseInt(reply[2], 10) >= SCRIPT_LIBRARY ||
                libraryText() === null)
                return;
        } catch (err) {
            if (err.code !== 'NOSCRIPT')
                throw err;
        }
        const text = libraryNeeded();
        try {
            await this.command(this.base(group),
                               ['FUNCTION', 'LOAD', 'REPLACE', text]);
        } catch (err) {
            if (this.#lacksFunctions(err))
                return;
            if (err instanceof StintError)
                err.message = `${err.code === 'NOAUTH' ? LOAD_DENIED : LOAD_FAILED}: ${err.message}`;
            throw err;
        }
    }
}

// Redis's clock at the time of a reply.
function replyMs(reply) {
    return Math.floor(Number(reply[0]) / 1000);
}

module.exports = {Caller, RETRIED, mayRetry, replyMs};
