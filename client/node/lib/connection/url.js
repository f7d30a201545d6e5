// SPDX-License-Identifier: MIT
// Reads the URLs of stint(1), as core/redis/url/conf.c does
// (tests/vectors/urls.json). No message repeats the URL: it may hold a
// password.
'use strict';
const {StintError} = require('../base/errors.js');
const {isGroup} = require('../base/ids.js');
const {PASSWORD_BYTES_MAX} = require('../base/secret_files.js');

const SCHEMES = ['redis', 'rediss', 'unix', 'redis+cluster', 'rediss+cluster',
                 'redis+sentinel', 'rediss+sentinel'];
const NODES_MAX = 16;

// Parameters behind the ?: for which URLs, and the environment variable that
// sets them if the URL does not.
const QUERIES = {
    namespace: [null, null],
    password_file: [null, 'STINT_PASSWORD_FILE'],
    sentinel_user: ['redis+sentinel://', null],
    sentinel_password: ['redis+sentinel://', null],
    sentinel_password_file: ['redis+sentinel://', null],
    tls_ca: ['rediss://', 'STINT_TLS_CA'],
    tls_cert: ['rediss://', 'STINT_TLS_CERT'],
    tls_key: ['rediss://', 'STINT_TLS_KEY'],
    tls_name: ['rediss://', 'STINT_TLS_NAME'],
    tls_verify: ['rediss://', 'STINT_TLS_VERIFY'],
    tls_fingerprint: ['rediss://', 'STINT_TLS_FINGERPRINT'],
    server_durability: [null, 'STINT_SERVER_DURABILITY'],
    eviction: [null, null]};

// What other clients call them.
const SYNONYMS = new Map([
    ['ssl_ca_certs', 'tls_ca'], ['ssl_ca_path', 'tls_ca'],
    ['ssl_certfile', 'tls_cert'], ['ssl_keyfile', 'tls_key'],
    ['ssl_cert_reqs', 'tls_verify'], ['ssl_check_hostname', 'tls_verify']]);

// The ways to say tls_verify: the words for a message, and what each value means.
const VERIFY = {
    tls_verify: ['full, ca or none', {full: 'full', ca: 'ca', none: 'none'}],
    ssl_cert_reqs: ['required or none', {
        none: 'none', cert_none: 'none', optional: 'full',
        cert_optional: 'full', required: 'full', cert_required: 'full'}],
    ssl_check_hostname: ['true or false', {true: 'full', false: 'ca'}]};

// A /, ? or # stands between a : and an @, which is not in a parameter's value.
const PASSWORD_CUT = /^[^/?#:]*:[^/?#]*(?=[/?#])[^?]*(\?[^=]*)?@/;

function refuse(text) {
    throw new StintError('INVALID', text);
}

function decode(text, what) {
    let decoded = '';
    try {
        decoded = decodeURIComponent(text);
    } catch {
        refuse(`the ${what} of the URL ${/%(?![0-9a-f]{2})/i.test(text)
            ? 'has a % that two hex digits do not follow' : 'is not UTF-8'}`);
    }
    if (decoded.includes('\0'))
        refuse(`the ${what} of the URL has a NUL in it`);
    return decoded;
}

function number(text, least, most, what) {
    if (!/^\d{1,6}$/.test(text) || Number(text) < least || Number(text) > most)
        refuse(`the ${what} of the URL must be a number from ${least} to ${
            most}`);
    return Number(text);
}

// Returns the text before and behind the first separator.
function split(text, separator) {
    const at = text.indexOf(separator);
    return at < 0 ? [text, undefined]
        : [text.slice(0, at), text.slice(at + separator.length)];
}

// Reads host[:port].
function nodeRead(text, port) {
    if (/^\[[^\]]*$/.test(text))
        refuse('the host of the URL has a [ without a ]');
    const [, v6, name, rest] = /^(?:\[(.*?)\]|([^:]*))(.*)$/s.exec(text);
    if (!(v6 ?? name))
        refuse('the URL has no host');
    if (rest !== '' && rest[0] !== ':')
        refuse('after the host of the URL a :PORT or a /DB is expected');
    return {host: decode(v6 ?? name, 'host'),
            port: rest === '' ? port : number(rest.slice(1), 1, 65535, 'port')};
}

function addressRead(to, hosts, address, end) {
    if (to.kind === 'unix') {
        if (hosts !== '' || address === '')
            refuse('the path of a unix:// URL must start with / ' +
                   '(unix:///path)');
        to.path = decode(address, 'path');
        return;
    }
    const several = to.kind === 'redis' ? [hosts] : hosts.split(',');
    if (several.length > NODES_MAX)
        refuse(`the URL names more than ${NODES_MAX} nodes (it need not name all)`);
    to.nodes = several.map((node) =>
        nodeRead(node, to.kind === 'sentinel' ? 26379 : 6379));
    let db = address.slice(1);
    if (to.kind === 'cluster' && (db !== '' || end[0] === '#'))
        refuse('nothing but a ? may follow the nodes of a redis+cluster:// ' +
               'URL (a cluster has database 0 only)');
    if (to.kind === 'sentinel') {
        const [master, rest] = split(db, '/');
        if (master === '')
            refuse('the URL must name the primary after the sentinels ' +
                   '(redis+sentinel://h1,h2/NAME)');
        to.master = decode(master, 'primary\'s name');
        db = rest ?? '';
    }
    if (db !== '')
        to.db = number(db, 0, 999999, 'db');
}

function hasUse(to, name) {
    const [use] = QUERIES[name];
    return use === null || (use === 'rediss://' ? to.tls
                                                : to.kind === 'sentinel');
}

// Of several ways to say tls_verify, the weakest holds.
function weakest({own}, name, value) {
    const [words, means] = VERIFY[name], word = value.toLowerCase();
    if (!Object.hasOwn(means, word))
        refuse(`${name} must be ${words}`);
    return ['none', 'ca', 'full'].find((one) =>
        one === own.tls_verify || one === means[word]);
}

// Parameters of other clients that change neither where nor how safely a client connects.
const HARMLESS = new RegExp('^(?:family=0$|(?:socket_timeout|socket_connect_timeout|socket_keepalive|' +
    'retry_on_timeout|health_check_interval|max_connections|decode_responses|client_name|' +
    'connectTimeout|commandTimeout|keepAlive|maxRetriesPerRequest|connectionName)=)');

/** Takes a parameter that is meant for a client of Redis, and returns false if Stint would not do
 * what it says. Programs may have such parameters in the URL of a single server.
 * @param {any} to @param {string} part */
function foreignRead(to, part) {
    const [name, value] = split(part, '=');
    if (['cluster', 'sentinel'].includes(to.kind) || !/^\w+=/.test(part))
        return false;
    if (name === 'username')
        return (to.user ||= decode(value, 'user')) === decode(value, 'user');
    if (name === 'password')
        return (to.password ||= decode(value, 'password')) === decode(value, 'password');
    return HARMLESS.test(part);
}

function queryRead(to, text) {
    if (text !== '' && text[0] !== '?')
        refuse('the URL ends with something unknown');
    if (text === '?')
        refuse('nothing follows the ? of the URL');
    for (const part of text === '' ? [] : text.slice(1).split('&')) {
        const [name, value] = split(part, '=');
        if (name === 'db' && to.kind !== 'cluster') {
            to.db = number(value ?? '', 0, 999999, 'db');
            continue;
        }
        const ours = SYNONYMS.get(name) ?? name;
        if (!Object.hasOwn(QUERIES, ours) && foreignRead(to, part))
            continue;
        if (!Object.hasOwn(QUERIES, ours))
            refuse(`the URL ${/^\w{1,40}=/.test(part) ? `has the unknown parameter ${name}`
                                                     : 'ends with something unknown'} (${
                to.kind === 'cluster' ? '' : '?db=NUMBER is known, and ' +
                'others: '}see stint(1))`);
        if (!hasUse(to, ours))
            refuse(`${name} is of no use in this URL (it is for ${
                QUERIES[ours][0]})`);
        if (!value || (to.own[ours] !== undefined && ours !== 'tls_verify'))
            refuse(`the URL has ${name} ${value ? 'twice'
                                                : 'without a value'}`);
        to.own[ours] = ours === 'tls_verify' ? weakest(to, name, value)
                                             : decode(value, name);
    }
}

function environmentRead(to) {
    for (const [name, [, variable]] of Object.entries(QUERIES)) {
        const value = variable !== null && process.env[variable];
        if (value && hasUse(to, name) &&
            (name !== 'password_file' || to.password === ''))
            to.own[name] ??= name === 'tls_verify' ? weakest(to, name, value)
                                                   : value;
    }
}

function check({user, password, own}) {
    const has = (name) => own[name] !== undefined;
    const wrong = [
        [password !== '' && has('password_file'),
         'the URL has a password and a password_file'],
        [user !== '' && password === '' && !has('password_file'),
         'the URL has a user without a password (a password alone is written ' +
         ':PASSWORD@)'],
        [has('sentinel_password') && has('sentinel_password_file'),
         'the URL has a sentinel_password and a sentinel_password_file'],
        [has('sentinel_user') && !has('sentinel_password') &&
         !has('sentinel_password_file'),
         'the URL has a sentinel_user without a password'],
        [has('namespace') && !isGroup(own.namespace),
         'the namespace of the URL must be 1 to 128 of A-Za-z0-9_.-'],
        [has('tls_cert') !== has('tls_key'),
         'a certificate and its key come together: tls_' +
         `${has('tls_cert') ? 'key' : 'cert'} is missing`],
        [has('tls_fingerprint') &&
         !/^[0-9a-f]{64}(,[0-9a-f]{64}){0,7}$/.test(own.tls_fingerprint),
         'tls_fingerprint must be the 64 hex digits of a SHA-256, or up to 8 ' +
         'of these with commas between them'],
        [!/^[0-3]$/.test(own.server_durability ?? '0'),
         'server_durability must be 0, 1, 2 or 3'],
        [(own.eviction ?? 'accept') !== 'accept', 'eviction must be accept'],
    ].find(([isWrong]) => isWrong);
    if (wrong !== undefined)
        refuse(wrong[1]);
}

// Writes the URL for messages, without the password.
function show(scheme, user, {kind, password, path, db, nodes, master}) {
    const who = user.slice(0, 60) + (password !== '' ? ':***@'
        : user !== '' ? '@' : '');
    const list = nodes.map(({host, port}) =>
        host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`).join();
    return `${scheme}://${who}${{
        unix: path + (db > 0 ? `?db=${db}` : ''), redis: `${list}/${db}`,
        cluster: list, sentinel: `${list}/${master}/${db}`}[kind]}`;
}

function restRead(scheme, rest) {
    const to = {kind: scheme.split('+')[1] ?? scheme.replace('ss', 's'),
                tls: scheme.startsWith('rediss'), user: '', password: '',
                nodes: [], path: '', master: '', db: 0, own: {}};
    const [, authority, address, end] =
        /^([^/?#]*)([^?#]*)(.*)$/s.exec(rest);
    const at = authority.lastIndexOf('@');
    const [user, password] = split(authority.slice(0, Math.max(at, 0)), ':');
    to.user = decode(user, 'user');
    to.password = decode(password ?? '', 'password');
    if (Buffer.byteLength(to.password) > PASSWORD_BYTES_MAX)
        refuse('the password of the URL is too long (at most ' +
               `${PASSWORD_BYTES_MAX} bytes)`);
    if (password === '' && to.user !== '')
        refuse('the URL has a user with an empty password');
    addressRead(to, authority.slice(at + 1), address, end);
    queryRead(to, end);
    environmentRead(to);
    to.own.tls_fingerprint &&=
        to.own.tls_fingerprint.replaceAll(':', '').toLowerCase();
    check(to);
    to.shown = show(scheme, user, to);
    return to;
}

// kind: redis, unix, cluster or sentinel. own: the parameters.
function urlRead(url) {
    const [scheme, rest] = split(url.replace(/^valkey/, 'redis'), '://');
    if (rest === undefined || !SCHEMES.includes(scheme))
        refuse('the URL of Redis must start with redis://, rediss://, ' +
               'unix://, redis+sentinel:// or redis+cluster://');
    try {
        return restRead(scheme, rest);
    } catch (err) {
        if (PASSWORD_CUT.test(rest))
            refuse('the password of the URL has a /, ? or # in it: write ' +
                   'them as %2F, %3F and %23');
        throw err;
    }
}

module.exports = {urlRead};
