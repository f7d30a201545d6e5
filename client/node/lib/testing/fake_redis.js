// SPDX-License-Identifier: MIT
// The server of testing(): the rules and testing/lua/, run by Lua 5.1 in
// WebAssembly.
'use strict';
const {createHash} = require('node:crypto');

const {StintError} = require('../base/errors.js');
const {luaText, optionalPackage} = require('../base/files.js');
const {registry} = require('../functions/registry.js');
const {cronNextMs, cronParse} = require('../queueing/cron.js');
const {rulesOf} = require('../queueing/inheritance.js');

class ReplyError extends Error {}

/** @param {string} text */
function sha1hex(text) {
    return createHash('sha1').update(text).digest('hex');
}

/** @param {string} json @param {string} afterMs */
function cronNext(json, afterMs) {
    const {cronline, timezone = 'UTC'} = JSON.parse(json);
    return String(cronNextMs(cronParse(cronline), timezone, Number(afterMs)) ?? '');
}

/** @typedef {(...words: (string | number)[]) => any} Call */

// Tests share one state of Lua, because compiling takes longer than most of them.
const SERVERS = `
local server, library = assert(loadstring(text)), assert(loadstring('--' .. rules, '=library.lua'))
local servers = {}
function open(n) servers[n] = server(library, sha1hex, cronNext) end
function ask(n, request) return servers[n](request) end
function drop(n) servers[n] = nil end
text, rules = nil, nil`;
/** @type {ReturnType<typeof compile> | undefined} */
let compiled;
let nServers = 0;

async function compile() {
    const wasmoon = optionalPackage('wasmoon-lua5.1');
    if (wasmoon === null)
        throw new StintError('INVALID', 'testing() needs a package: ' +
                             'npm install --save-dev wasmoon-lua5.1');
    const text = luaText('testing'), rules = luaText('library');
    if (text === null || rules === null)
        throw new StintError('INVALID', 'this package has come without its Lua ' +
                             'files: let npm run its script `prepare`');
    const lua = await wasmoon.Lua.create();
    for (const [name, value] of Object.entries({text, rules, sha1hex, cronNext}))
        lua.global.set(name, value);
    lua.doStringSync(SERVERS);
    return ['open', 'ask', 'drop'].map((name) => lua.global.get(name));
}

/** @returns {Promise<{call: Call, close: () => void}>} */
async function serverMake() {
    const [open, ask, drop] = await (compiled ??= compile()), n = ++nServers;
    open(n);
    let isClosed = false;
    /** @type {import('../tasks/settings.js').Definition[]} */
    let declared = [];
    /** @type {typeof registry.limits} */
    let limits;
    /** @type {Call} */
    const call = (...words) => {
        if (isClosed)
            throw new StintError('STATE', 'this test has ended');
        const all = [...registry.tasks.values()];
        if (all.length !== declared.length || all.some((one, i) => one !== declared[i])) {
            declared = all;
            call('DECLARE', ...all.flatMap(({name, defaults}) => [name, rulesOf(defaults)]));
        }
        if (limits !== registry.limits) {
            limits = registry.limits;
            call('LIMITS', ...Object.entries(limits).flatMap(([name, {words}]) => [name, words.join(' ')]));
        }
        const [why, reply] = JSON.parse(ask(n, words.map((word) =>
            `${String(word).replace(/[%\0\n]/g, encodeURIComponent)}\n`).join('')));
        if (why !== null)
            throw new ReplyError(why);
        return reply;
    };
    return {
        call,
        close() {
            isClosed = true;
            drop(n);
        }};
}

module.exports = {serverMake};
