// SPDX-License-Identifier: MIT
// The files of this package, also when a bundler has copied its code elsewhere.
// No module may use import.meta: it is empty in a CommonJS bundle.
'use strict';

/** This folder, with a slash at its end; null in a bundle.
 * @type {string | null} */
const OWN_FOLDER = typeof __filename === 'string' && /lib[\\/]files\.cjs$/.test(__filename)
    ? __filename.slice(0, -'files.cjs'.length) : null;

/** Returns the text of a Lua file, or null if the package came without it.
 * @param {'library' | 'testing'} name
 * @returns {string | null} */
function luaText(name) {
    const given = process.env.STINT_LIBRARY;
    try {
        if (!given) {
            // @ts-ignore: `lua/join node` writes it when the package is built.
            return require('../lua.cjs')[name];
        }
        return require('node:fs').readFileSync(name === 'library' ? given
            : require('node:path').join(given, '../testing.lua'), 'utf8');
    } catch (err) {
        if (err.code !== 'ENOENT' && err.code !== 'MODULE_NOT_FOUND')
            throw err;
        return null;
    }
}

/** Returns the driver that this package depends on, or null. Its name is
 * written out so that a bundler takes it along. */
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

/** @returns {boolean} false in an ES module that esbuild has made */
function canRequire() {
    try {
        require('node:fs');
        return true;
    } catch {
        return false;
    }
}

module.exports = {OWN_FOLDER, canRequire, luaText, ownRedis};
