// SPDX-License-Identifier: MIT
// Finds the files and the program of this package, and the optional packages that an application
// may install. A bundler may have copied this code elsewhere.
'use strict';
const {existsSync, readFileSync} = require('node:fs');
const Module = require('node:module');
const {machine} = require('node:os');
const path = require('node:path');

/** The folder lib, with a slash at its end; null in a bundle.
 * @type {string | null} */
const OWN_FOLDER = typeof __filename === 'string' && /lib[\\/]base[\\/]files\.js$/.test(__filename)
    ? __filename.slice(0, -'base/files.js'.length) : null;

/** Jest hands out a subclass of Module, whose loader refuses the import() in wasmoon.
 * @param {string} location */
function createRequire(location) {
    return (Object.getPrototypeOf(Module)?.createRequire ?? Module.createRequire)(location);
}

/** Returns what load() returns, or null if the module or file that it wants is not there.
 * @template T @param {() => T} load @returns {T | null} */
function unlessMissing(load) {
    try {
        return load();
    } catch (err) {
        if (err.code !== 'ENOENT' && err.code !== 'MODULE_NOT_FOUND')
            throw err;
        return null;
    }
}

/** Returns the text of a Lua file, or null if the package came without it.
 * @param {'library' | 'testing'} name
 * @returns {string | null} */
function luaText(name) {
    const given = process.env.STINT_LIBRARY;
    if (given)
        return unlessMissing(() => readFileSync(
            name === 'library' ? given : path.join(given, '../testing.lua'), 'utf8'));
    try { // within `try`, a bundler lets the file be missing
        // @ts-ignore: `lua/join node` writes it when the package is built.
        return require('../../lua.cjs')[name];
    } catch (err) {
        if (err.code !== 'MODULE_NOT_FOUND')
            throw err;
        return null;
    }
}

/** Returns a package that the application has installed for Stint, or null. A bundler must not
 * take it along: wasmoon reads a file that lies beside its code.
 * @param {'drizzle-orm' | 'kysely' | 'redis' | 'wasmoon-lua5.1'} name */
function optionalPackage(name) {
    const from = (location) => unlessMissing(() => createRequire(location)(name));
    return from(path.resolve(process.argv[1] ?? 'program')) ?? (OWN_FOLDER && from(__filename));
}

// ---- The program ------------------------------------------------------------
// Finds the program that came with this package, or with that of the platform.

/** @type {Record<string, string[]>} npm's name of each processor, and the loader of its glibc */
const MACHINES = {x86_64: ['x64', '/lib64/ld-linux-x86-64.so.2'],
                  aarch64: ['arm64', '/lib/ld-linux-aarch64.so.1']};

/** @returns {string} such as linux-x64 */
function platformName() {
    const [cpu, loader] = MACHINES[machine()] ?? [machine(), '/'];
    const lacksGlibc = !existsSync(loader) || existsSync('/etc/alpine-release');
    return `${process.platform}-${cpu}${process.platform === 'linux' && lacksGlibc ? '-musl' : ''}`;
}

/** @returns {string | undefined} */
function ownProgram() {
    if (OWN_FOLDER === null)
        return undefined;
    const own = path.join(OWN_FOLDER, '../program', platformName(), 'bin/stint');
    if (existsSync(own))
        return own;
    // With pnpm and Yarn, only the application may see what it has installed.
    const from = (location) => unlessMissing(
        () => createRequire(location).resolve(`stint-${platformName()}/bin/stint`));
    return from(__filename) ?? from(path.resolve(process.argv[1] ?? 'program')) ?? undefined;
}

module.exports = {OWN_FOLDER, luaText, optionalPackage, ownProgram, platformName};
