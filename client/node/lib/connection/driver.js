// SPDX-License-Identifier: MIT
// Sends commands by node-redis or ioredis, over the program's connection or one
// of our own. Both libraries write the commands of one turn at once, so calls
// made together travel together.
'use strict';
const net = require('node:net');

const {StintError} = require('../base/errors.js');
const {clockAfter} = require('./clock.js');
const {isDriverFault, reasonOf} = require('./loss_reason.js');
const {copyOf, end, nodesOf, open} = require('./open.js');
const {ReplyOrder} = require('./reply_order.js');
const {memory, NOWHERE} = require('./testing_switch.js');
const {urlRead} = require('./url.js');

const REPLY_ERRORS = ['ErrorReply', 'SimpleError', 'BlobError', 'ReplyError'];
// A minifier renames those classes, so the first word of the text counts too.
const REPLY_WORDS = new RegExp('^(ERR|WRONGTYPE|WRONGPASS|NOAUTH|NOPERM|DENIED|NOSCRIPT|' +
    'LOADING|READONLY|MASTERDOWN|OOM|MISCONF|BUSY|NOREPLICAS|UNBLOCKED|MOVED|ASK|' +
    'TRYAGAIN|CLUSTERDOWN|CROSSSLOT|INVALID|EXISTS|NOTFOUND|STATE|STALE|LEASE|PROTOCOL|' +
    'TOOBIG|PARTS)( |$)');

// Is it an error reply of Redis?
function isReplyError(err) {
    return REPLY_ERRORS.includes(err?.constructor?.name) ||
        REPLY_ERRORS.includes(err?.name) ||
        (err?.code === undefined && REPLY_WORDS.test(err?.message));
}

// Returns the text of an error reply. Redis 6 puts words of its own before the
// error of a command in a script.
function replyText(err) {
    return err.message.replace(
        /^ERR Error running script .*?: -?(?=(READONLY|OOM|MISCONF|NOREPLICAS) )/,
        '');
}

const WITH_KEY = ['FCALL', 'EVALSHA', 'BZPOPMIN'];
const LATE_MS = 1000;   // an answer that may come from a primary that hung
const SILENT_MS = 4500; // a little less than a call waits for its reply
const IDLE_MS = 100;    // `unref` keeps a program alive so long
const TRUST_MS = 30000; // that the library looks for the primary after one

// How often each connection was lost.
const losses = new WeakMap();

function lossesCount(conn) {
    if (losses.has(conn))
        return;
    losses.set(conn, 0);
    for (const event of ['reconnecting', 'close'])
        conn.on?.(event, () => losses.set(conn, losses.get(conn) + 1));
}

// Returns why Redis closed a new connection, or ''. In protected mode it says
// so before it is asked, and libraries miss that.
function firstWords(node) {
    return new Promise((resolve) => {
        const socket = net.connect({...node, timeout: 500});
        socket.once('data', (data) => {
            const text = data.toString().split('\r\n', 1)[0];
            resolve(text.startsWith('-DENIED') ? text.slice(1) : '');
            socket.destroy();
        });
        for (const event of ['error', 'timeout', 'close'])
            socket.once(event, () => {
                resolve('');
                socket.destroy();
            });
        socket.unref();
    });
}

class Connection {
    #conn = null;
    #isOwn = false;
    #hasEnded = false; // by close()
    #primary; // where #conn may become another one
    #connect; // undefined: calls wait for the connection by themselves
    #connected = null; // a promise
    #leave;
    #why = ''; // it was lost
    #node; // that may be in protected mode; null: has been asked
    #lateMs = -Infinity; // when an answer came late
    #askedMs = Infinity; // since when no command has been answered
    #answered = {number: 0, atMs: -Infinity}; // the command that has got the latest reply
    #url;
    #nodes = []; // of a cluster: they outlive a connection, as the URL's may be gone
    #turn = 0; // counts the connections that reached no node of a cluster
    #given; // the program's connection, if we have left it for a copy
    #calls = 0; // that are on their way
    #idle; // the timer of `unref`
    #isDropped = false; // until the next call
    #order; // of the replies on #conn
    #isBySentinel = false;
    nSent = 0; // commands so far, and so the number of the latest
    isCluster = false;
    onLoss; // called if a connection of our own is lost
    namespace; // that the URL says; undefined: none
    serverDurability = process.env.STINT_SERVER_DURABILITY; // or the URL's
    shown = 'Redis'; // where it is, for messages

    // given: a connected client of redis or ioredis, or a URL. unref: an idle
    // connection to a URL lets the program end.
    constructor(given, unref = false) {
        if (memory.active || given === 'memory:') {
            this.#take(NOWHERE);
            if (typeof given === 'string' && given !== 'memory:')
                this.namespace = urlRead(given).own.namespace;
        } else if (typeof given === 'string') {
            this.#url = given;
            this.#isOwn = true;
            this.#open();
            if (unref)
                this.#idle = setTimeout(() => this.#rest(), IDLE_MS).unref();
        } else {
            this.#take(given);
        }
    }

    #open() {
        const {conn, connect, leave, primary, node, url} =
            this.#url === undefined ? copyOf(this.#given)
                : open(this.#url, this.#nodes, this.#turn);
        this.#leave = leave;
        this.#node = node;
        this.#connect = connect;
        this.#connected = null;
        this.#askedMs = Infinity;
        this.#primary = primary;
        if (url !== undefined) {
            this.namespace = url.own.namespace;
            this.serverDurability = url.own.server_durability;
            this.shown = `Redis at ${url.shown}`;
        }
        if (conn !== undefined)
            this.#take(conn);
        this.#isDropped = false;
    }

    // A call begins. Its own timer keeps the program alive until release().
    hold() {
        if (this.#isDropped && !this.#hasEnded)
            this.#open();
        this.#calls++;
    }

    release() {
        this.#calls--;
        this.#idle?.refresh();
    }

    // Lets the program end. Only a working connection to one server can stay
    // open for that: the others have timers and sockets that we cannot reach.
    #rest() {
        if (this.#calls > 0 || this.#isDropped)
            return;
        const socket = this.#primary !== undefined || this.isCluster ? undefined
            : this.#conn.stream ?? this.#conn;
        socket?.unref?.();
        if (socket?.unref === undefined || !this.isReady)
            this.#drop();
    }

    // Returns a new connection to the same Redis, or null if there is no way.
    another() {
        if (this.#url !== undefined)
            return new Connection(this.#url);
        if (this.#conn.duplicate === undefined)
            return null;
        const {conn, connect} = copyOf(this.#given ?? this.#conn);
        const other = new Connection(conn);
        other.#isOwn = true;
        other.#take(conn);
        other.#connect = connect;
        return other;
    }

    #take(conn) {
        if (typeof conn?.call !== 'function' &&
            typeof conn?.sendCommand !== 'function')
            throw new TypeError('Client: pass a connected client of redis or ' +
                                'ioredis, or a URL');
        const before = this.losses;
        this.#conn = conn;
        lossesCount(conn);
        this.#order = ReplyOrder.of(conn);
        this.isCluster = conn.isCluster === true || typeof conn.getSlotMaster === 'function' ||
            typeof conn.slotNodeClient === 'function' || conn.constructor?.name === 'RedisCluster';
        this.#isBySentinel = conn.options?.sentinels?.length > 0 ||
            typeof conn.getSentinelNode === 'function';
        if (this.#primary !== undefined || this.#isDropped)
            losses.set(conn, before + 1);
        if (this.#isOwn) {
            conn.on('error', (err) => {
                this.#lost((isDriverFault(err) && this.#why) || reasonOf(err));
            });
            conn.on('close', () => { this.#lost(this.#why); });
            conn.on('ready', () => {
                this.#why = '';
                this.#idle?.refresh();
            });
        }
    }

    #lost(why) {
        if (this.#idle !== undefined)
            setImmediate(() => this.#rest());
        if (this.onLoss !== undefined) {
            setImmediate(this.onLoss);
            return;
        }
        if (!this.#why.startsWith('DENIED'))
            this.#why = why;
        if (this.#node)
            firstWords(this.#node).then((text) => {
                if (text && !this.isReady)
                    this.#why = text;
            });
        this.#node = null;
    }

    // If it grows during a call, the library may have sent the call twice.
    get losses() {
        return losses.get(this.#conn) ?? 0;
    }

    get isReady() {
        return this.#conn?.isReady ?? this.#conn?.status === 'ready';
    }

    // Was it closed for good?
    get isClosed() {
        return this.#isOwn ? this.#hasEnded
            : this.#conn?.isOpen === false || this.#conn?.status === 'end';
    }

    // What Redis in protected mode says, as far as known, or ''.
    get denial() {
        return this.#why.startsWith('DENIED') ? this.#why : '';
    }

    // The text for a Redis that cannot be reached.
    get why() {
        const why = this.#primary?.why || this.#why;
        return `${this.shown} cannot be reached${why && `: ${why}`}`;
    }

    // The number of the command that has got the latest reply, and its time on the clock of clock.js.
    get answered() {
        return this.#answered;
    }

    // Sends a command. key: tells in a cluster where it goes.
    async command(key, argv) {
        const number = ++this.nSent;
        const conn = this.#primary === undefined ? this.#conn
            : await this.#primary.connection() ?? this.#conn;
        if (conn !== this.#conn)
            this.#take(conn);
        const sent = performance.now();
        this.#askedMs = Math.min(this.#askedMs, sent);
        const order = this.#order;
        let reply;
        try {
            if (this.#connect !== undefined)
                await this.#connectOnce();
            reply = await this.#send(conn, key, argv);
        } catch (err) {
            // node-redis 6 has a timeout of its own, which may come before the caller's.
            if (conn === this.#conn && err?.constructor?.name === 'TimeoutError')
                this.leaveIfSilent();
            this.#askedMs = Infinity;
            if (order.isInDoubt && isReplyError(err))
                await this.#orderCheck(conn, key);
            if (conn === this.#conn && isReplyError(err) &&
                /^(READONLY|MASTERDOWN) /.test(replyText(err)))
                this.#leaveServer();
            throw err;
        }
        this.#askedMs = Infinity;
        this.#answered = {number, atMs: clockAfter(0)};
        if (order.isInDoubt)
            await this.#orderCheck(conn, key);
        if (!(this.#primary === undefined ? this.#isTimely(sent)
                                          : await this.#primary.isStill(conn,
                                                                        sent)))
            throw new StintError('UNKNOWN', 'the answer came from a primary that ' +
                                            'may have been replaced since');
        return reply;
    }

    /** Throws unless the reply that has just come belongs to its command.
     * @param {object} conn @param {string} key */
    async #orderCheck(conn, key) {
        const verdict = await ReplyOrder.of(conn).judge(
            this.isCluster ? key.slice(0, key.indexOf('}')) : '',
            async (argv) => this.#send(conn, key, argv));
        if (verdict === 'right')
            return;
        if (verdict === 'shifted' && conn === this.#conn)
            this.#replace();
        throw new StintError(this.isClosed ? 'CLOSED' : 'UNKNOWN', `${this.shown}: the ` +
            'connection was lost, and the reply may be that to another command: outcome unknown');
    }

    // A failover may have moved the host name, while the old primary keeps our
    // connection. The next call opens a new one, which resolves the name again.
    #leaveServer() {
        if (this.#primary === undefined && !this.isCluster && !this.#isBySentinel)
            this.#replace();
    }

    // Lets the next call open a new connection. The program's own connection is
    // not ours to close, so we take a copy.
    #replace() {
        if (this.#isDropped)
            return;
        if (this.#isOwn) {
            this.#drop();
        } else if (this.#conn.duplicate !== undefined) {
            this.#given = this.#conn;
            this.#isOwn = this.#isDropped = true;
            this.#idle = setTimeout(() => this.#rest(), IDLE_MS).unref();
        }
    }

    // Tells that a reply has not come. If none has for long, the next call opens a
    // new connection: the name may point to another server by now. Also,
    // node-redis 4.5 stops reading for good if a reply is split within the length
    // of an empty array.
    leaveIfSilent() {
        // Our own connection may also have gone silent while it was set up.
        if ((this.isReady || this.#isOwn) &&
            performance.now() - this.#askedMs >= SILENT_MS)
            this.#leaveServer();
    }

    // Is the reply from the primary? A client that was passed in asks the
    // sentinels by itself, but may hear late that a primary hung: so a late
    // reply does not count.
    #isTimely(sentMs) {
        if (!this.#isBySentinel)
            return true;
        const now = performance.now();
        if (now - sentMs < LATE_MS ||
            (sentMs > this.#lateMs && now - this.#lateMs < TRUST_MS))
            return true;
        this.#lateMs = Math.max(this.#lateMs, now);
        return false;
    }

    // Checks the primary before the next call.
    doubt() {
        this.#primary?.doubt();
    }

    #connectOnce() {
        return this.#connected ??= this.#connect().catch((err) => {
            this.#connected = null;
            throw err;
        });
    }

    #send(conn, key, argv) {
        if (typeof conn.call === 'function') // ioredis
            return conn.isCluster && !WITH_KEY.includes(argv[0])
                ? this.#toAll(argv) : conn.call(...argv);
        if (this.isCluster)
            return conn.sendCommand(key, false, argv);
        return typeof conn.getSentinelNode === 'function' // of createSentinel
            ? conn.sendCommand(false, argv) : conn.sendCommand(argv);
    }

    // Sends a command without a key to all nodes: ioredis cannot choose one.
    async #toAll(argv) {
        const replies = await Promise.all(this.#conn.nodes('master').map(
            (node) => node.call(...argv)));
        return replies[0];
    }

    // Closes the connection, unless it was passed in.
    async close() {
        this.#hasEnded = true;
        await this.#drop();
    }

    async #drop() {
        this.#isDropped = true;
        const nodes = this.#url !== undefined && this.isCluster ? nodesOf(this.#conn) : [];
        if (nodes.length > 0)
            this.#nodes = nodes;
        else
            this.#turn++;
        this.#leave?.();
        if (this.#primary !== undefined)
            this.#primary.close();
        else if (this.#isOwn && this.#conn !== this.#given)
            await end(this.#conn);
    }
}

module.exports = {Connection, isReplyError, replyText};
