// SPDX-License-Identifier: MIT
// Opens a URL of stint(1) with node-redis, and copies or closes a client that was passed in.
'use strict';
const {setMaxListeners} = require('node:events');

const {StintError} = require('../base/errors.js');
const {optionalPackage} = require('../base/files.js');
const {credentials} = require('../base/secret_files.js');
const {Primary} = require('./sentinel.js');
const {tlsOptions} = require('./tls.js');
const {urlRead} = require('./url.js');

const NODES_KEPT = 16;

function userOf({user, password, own}) {
    return credentials(user, password, own.password_file);
}

function sentinelUserOf({own}) {
    return credentials(own.sentinel_user, own.sentinel_password,
                       own.sentinel_password_file);
}

function isFromFile(user) {
    return Object.getOwnPropertyDescriptor(user, 'password')?.get !== undefined;
}

// Reads the password again for each connection: libraries look at their copy of
// the options then.
function passwordFollow(conn, user) {
    if (isFromFile(user) && conn?.options !== undefined)
        Object.defineProperty(conn.options, 'password', {
            enumerable: true, configurable: true, get: () => user.password,
            set() {}});
    return conn;
}

// Returns the options of node-redis for a socket.
function socketAt(server, tlsAt) {
    const tls = tlsAt(server.host);
    return {...server, ...tls && {tls: true, ...tls}};
}

// node-redis 4 does not close a socket that is still connecting, and that keeps
// the program alive. So its sockets get a signal, which end() aborts.
const aborts = new WeakMap();

function abortable(make) {
    const abort = new AbortController();
    setMaxListeners(0, abort.signal); // one for each node of a cluster
    const conn = make(abort.signal);
    aborts.set(conn, abort);
    return conn;
}

// Reads the HOST:PORT of a node of a cluster.
function nodeAt(address) {
    const at = address.lastIndexOf(':');
    return {host: address.slice(0, at), port: Number(address.slice(at + 1))};
}

// ---- Connections ------------------------------------------------------------
// They speak RESP 2, because 3 needs more rights.

// Returns a connection to {host, port} or {path}, which connects again by itself.
function serverOpen(redis, url, server, user, db) {
    const conn = passwordFollow(abortable((signal) => redis.createClient({
        ...user, database: db, RESP: 2,
        // The timeout of version 6 would fail a command that only stands behind many others.
        commandOptions: {timeout: undefined},
        socket: {...socketAt(server, tlsOptions(url)), signal}})), user);
    conn.on('error', () => {}); // calls tell
    conn.connect().catch(() => {});
    return conn;
}

// Waits for a node that is away only after the first connection; before, it
// tries the next node. Version 4 would wait for ever.
function clusterOpen(redis, url, turn) {
    const tlsAt = tlsOptions(url), user = userOf(url);
    let isThere = false, cause;
    const reconnectStrategy = (tries) => isThere
        ? Math.min(1000, 50 * (tries + 1)) : new Error('it is away');
    const credentialsProvider = isFromFile(user) ? { // from version 5 on
        type: 'async-credentials-provider',
        credentials: async () => ({...user})} : undefined;
    const rootNodes = url.nodes.map((_, i) =>
        ({socket: socketAt(url.nodes[(turn + i) % url.nodes.length], tlsAt)}));
    const conn = abortable((signal) => redis.createCluster({
        rootNodes,
        nodeAddressMap: (address) => socketAt(nodeAt(address), tlsAt),
        RESP: 2, defaults: Object.defineProperties(
            {credentialsProvider, socket: {reconnectStrategy, signal}},
            Object.getOwnPropertyDescriptors(user))}));
    conn.on('error', (err) => {
        cause = err;
        // Version 4 tells the error before the node connects again.
        for (const node of conn.masters ?? conn.getMasters())
            passwordFollow(node.client, user);
    });
    return {conn, leave: () => { isThere = false; }, async connect() {
        cause = undefined;
        await conn.connect().catch((err) => {
            rootNodes.push(rootNodes.shift()); // 4.5 tries only the first
            throw cause ?? err; // err says only that no node answers
        });
        isThere = true;
    }};
}

// Returns the driver that this package depends on, or null. Its name is written out, and stands
// within `try`, so that a bundler takes it along if it is there.
function ownRedis() {
    try {
        // @ts-ignore: a checkout has no node_modules.
        return require('redis');
    } catch (err) {
        if (err.code !== 'MODULE_NOT_FOUND')
            throw err;
        return null;
    }
}

// Loading the driver blocks the event loop. `note` is called before that, and only once.
const loading = {isDone: false, note() {}};

// A package that is linked into node_modules, as from a checkout, has no driver of its own.
function library() {
    if (!loading.isDone)
        loading.note();
    loading.isDone = true;
    const redis = ownRedis() ?? optionalPackage('redis');
    if (redis === null)
        throw new StintError('INVALID', 'the package redis is not installed: npm install redis');
    return redis;
}

// Closes a connection at once.
async function end(conn) {
    try {
        if (typeof conn.call === 'function') // ioredis
            conn.disconnect();
        else
            await (conn.destroy !== undefined ? conn.destroy()
                                              : conn.disconnect());
    } catch {} // it was over
    aborts.get(conn)?.abort();
}

// Returns a new connection like one that was passed in, in the form of open().
/** @returns {any} */
function copyOf(given) {
    if (typeof given.call === 'function') // ioredis connects by itself
        return {conn: given.duplicate()};
    const conn = abortable((signal) => given.duplicate(
        given.options && {socket: {signal, ...given.options.socket}}));
    return {conn, connect: () => conn.connect()};
}

/** Returns some of the nodes that our own connection to a cluster knows.
 * @returns {{host: string, port: number}[]} */
function nodesOf(conn) {
    const all = conn.masters?.map((node) => nodeAt(node.address)) ??
        conn.getMasters().map((node) => node.client.options.socket); // before 4.6
    return all.slice(0, NODES_KEPT).map(({host, port}) => ({host, port}));
}

// Returns, for a URL:
// - conn, or primary, whose connection may change
// - connect: to be called before the first command
// - leave: to be called before the end
// - node: the address of a single server without TLS
// - url: as urlRead returns it
// nodes: more nodes of a cluster to try, as nodesOf returned them. turn: at which
// node to begin.
function open(text, nodes = [], turn = 0) {
    const url = urlRead(text);
    url.nodes.push(...nodes.filter(({host, port}) =>
        !url.nodes.some((one) => one.host === host && one.port === port)));
    const driver = library();
    const said = {url};
    if (url.kind === 'cluster')
        return {...clusterOpen(driver, url, turn), ...said};
    const user = userOf(url);
    if (url.kind === 'redis' && !url.tls)
        said.node = url.nodes[0];
    if (url.kind !== 'sentinel')
        return {conn: serverOpen(driver, url, url.kind === 'unix'
            ? {path: url.path} : url.nodes[0], user, url.db), ...said};
    const asker = sentinelUserOf(url);
    return {...said, primary: new Primary(url, {
        ask: (conn, argv) => conn.sendCommand(argv), end, openAt: (node, isSentinel) =>
            serverOpen(driver, url, node, isSentinel ? asker : user,
                       isSentinel ? 0 : url.db)})};
}

module.exports = {copyOf, end, loading, nodesOf, open};
