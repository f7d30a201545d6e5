// SPDX-License-Identifier: MIT
// Finds the module that defines a task, and gives it a name that is the same on
// every host, in every release, and before and after compiling.
'use strict';
const {createHash} = require('node:crypto');
const {readFileSync} = require('node:fs');
const path = require('node:path');
const {fileURLToPath} = require('node:url');

const SOURCE_FOLDERS = /^((src|dist|build|lib|out)\/)+/;
const moduleNames = new Map(); // by file

/** Returns the file that called `callee`, or '' if there is none.
 * @param {Function} callee @returns {string} */
function callerFile(callee) {
    const {prepareStackTrace, stackTraceLimit} = Error;
    const probe = {stack: ''};
    try {
        Error.prepareStackTrace = (_, sites) =>
            sites.map((site) => site.getFileName()).find(Boolean) ?? '';
        Error.stackTraceLimit = 3; // Array.forEach and the like have no file
        Error.captureStackTrace(probe, callee);
        return probe.stack.startsWith('file:') ? fileURLToPath(probe.stack)
                                               : probe.stack.replace(/\?.*/, '');
    } finally {
        Object.assign(Error, {prepareStackTrace, stackTraceLimit});
    }
}

/** @param {string} folder @returns {string | undefined} */
function packageName(folder) {
    try {
        return JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8')).name;
    } catch {
        return undefined;
    }
}

/** Returns billing.jobs.mail for src/jobs/mail.ts of the package billing. Outside
 * a package with a name it returns mail.
 * @param {string} file @returns {string} */
function moduleName(file) {
    if (!moduleNames.has(file))
        moduleNames.set(file, moduleNameRead(file));
    return moduleNames.get(file);
}

/** @param {string} file @returns {string} */
function moduleNameRead(file) {
    let name = path.basename(file);
    for (let at = path.dirname(file); at !== path.dirname(at); at = path.dirname(at)) {
        const owner = packageName(at);
        if (typeof owner === 'string') {
            name = `${owner}/${path.relative(at, file).replace(SOURCE_FOLDERS, '')}`;
            break;
        }
    }
    return name.replace(/^@|\.[cm]?[jt]sx?$/g, '').replaceAll('/', '.')
        .replace(/[^\w.-]/g, '_').slice(-200) || 'main';
}

/** Returns 0 for a file that cannot be read.
 * @param {string} file @returns {number} */
function sourceChecksum(file) {
    try {
        return createHash('sha256').update(readFileSync(file)).digest().readUInt32BE();
    } catch {
        return 0;
    }
}

module.exports = {callerFile, moduleName, sourceChecksum};
