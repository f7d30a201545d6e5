// SPDX-License-Identifier: MIT
// Opens a URL of stint(1) with node-redis, or else with ioredis.
import {createRequire} from 'node:module';
import path from 'node:path';

import {StintError} from './errors.js';
import {OWN_FOLDER, ownRedis} from './files.cjs';
import {Primary} from './primary.js';
import {credentials, tlsOptions} from './secrets.js';
import {urlRead} from './url.js';

// Returns a module that the program or this package can load, or null.
export function moduleOf(name) {
    const program = process.argv[1] ?? path.join(process.cwd(), 'program');
    for (const from of [program, OWN_FOLDER ?? program]) {
        try {
            return createRequire(from)(name);
        } catch (err) {
            if (err.code !== 'MODULE_NOT_FOUND')
                throw err;
        }
    }
    return null;
}

function userOf({user, password, own}) {
    return credentials(user, password, own.password_file);
}

function sentinelUserOf({own}) {
    return credentials(own.sentinel_user, own.sentinel_password,
                       own.sentinel_password_file);
}

// Reads the password again for each connection: libraries look at their copy of
// the options then.
function passwordFollow(conn, user) {
    if (Object.getOwnPropertyDescriptor(user, 'password')?.get !== undefined)
        Object.defineProperty(conn.options, 'password', {
            enumerable: true, get: () => user.password, set() {}});
    return conn;
}

// ---- The libraries ----------------------------------------------------------

// one: a connection to {host, port} or {path}, which connects again by itself.
// cluster: of all nodes. ask: sends a command without a key. RESP 2: 3 needs
// more rights.
const REDIS = {
    one(redis, url, place, user, db) {
        const tls = tlsOptions(url);
        const conn = passwordFollow(redis.createClient({
            ...user, database: db, RESP: 2,
            socket: {...place, ...tls && {tls: true, ...tls}}}), user);
        conn.on('error', () => {}); // calls tell
        conn.connect().catch(() => {});
        return conn;
    },
    // Waits for a node that is away only after the first connection; before, it
    // tries the next node. Version 4 would wait for ever.
    cluster(redis, url) {
        const tls = tlsOptions(url);
        let isThere = false;
        const reconnectStrategy = (tries) => isThere
            ? Math.min(1000, 50 * (tries + 1)) : new Error('it is away');
        const conn = redis.createCluster({
            rootNodes: url.nodes.map((node) => ({socket: node})), RESP: 2,
            defaults: {...userOf(url), socket: {
                reconnectStrategy, ...tls && {tls: true, ...tls}}}});
        conn.on('error', () => {});
        return {conn, leave: () => { isThere = false; }, async connect() {
            await conn.connect();
            isThere = true;
        }};
    },
    ask: (conn, argv) => conn.sendCommand(argv)};

const IOREDIS = {
    one(Redis, url, place, user, db) {
        const conn = passwordFollow(new Redis({
            autoResendUnfulfilledCommands: false, maxRetriesPerRequest: null,
            ...place, ...user, db, tls: tlsOptions(url)}), user);
        conn.on('error', () => {});
        return conn;
    },
    cluster(Redis, url) {
        const conn = new Redis.Cluster(url.nodes, {
            redisOptions: {...userOf(url), tls: tlsOptions(url)}});
        conn.on('error', () => {});
        return {conn};
    },
    ask: (conn, argv) => conn.call(...argv)};

function library() {
    const redis = moduleOf('redis');
    if (redis !== null)
        return [REDIS, redis];
    const ioredis = moduleOf('ioredis');
    if (ioredis !== null)
        return [IOREDIS, ioredis.default ?? ioredis];
    if (ownRedis() !== null) // in a bundle
        return [REDIS, ownRedis()];
    throw new StintError('INVALID', 'neither redis nor ioredis is installed: ' +
                         'npm install redis');
}

// Closes a connection at once.
export async function end(conn) {
    try {
        if (typeof conn.call === 'function') // ioredis
            conn.disconnect();
        else
            await (conn.destroy !== undefined ? conn.destroy()
                                              : conn.disconnect());
    } catch {} // it was over
}

// Returns, for a URL:
// - conn, or primary, whose connection may change
// - connect: to be called before the first command
// - leave: to be called before the end
// - node: the address of a single server without TLS
// - namespace, or undefined, and shown: the URL for messages
export function open(text) {
    const url = urlRead(text);
    const [how, module] = library();
    const said = {namespace: url.own.namespace, shown: url.shown};
    if (url.kind === 'cluster')
        return {...how.cluster(module, url), ...said};
    const user = userOf(url);
    if (url.kind === 'redis' && !url.tls)
        said.node = url.nodes[0];
    if (url.kind !== 'sentinel')
        return {conn: how.one(module, url, url.kind === 'unix'
            ? {path: url.path} : url.nodes[0], user, url.db), ...said};
    const asker = sentinelUserOf(url);
    return {...said, primary: new Primary(url, {
        ask: how.ask, end, openAt: (node, isSentinel) =>
            how.one(module, url, node, isSentinel ? asker : user,
                    isSentinel ? 0 : url.db)})};
}
