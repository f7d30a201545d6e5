// SPDX-License-Identifier: MIT
// Finds the program that came with this package, as bin/stint does.
'use strict';
const {existsSync} = require('node:fs');
const {machine} = require('node:os');
const path = require('node:path');

const {OWN_FOLDER} = require('./files.js');

/** @returns {string} such as linux-x64 */
function platformName() {
    const cpu = {x86_64: 'x64', aarch64: 'arm64'}[machine()] ?? machine();
    return `${process.platform}-${cpu}${existsSync('/etc/alpine-release') ? '-musl' : ''}`;
}

/** @returns {string | undefined} */
function ownProgram() {
    if (OWN_FOLDER === null)
        return undefined;
    // Installed from a git URL, this package is the folder client/node of stint.
    const installed = path.dirname(OWN_FOLDER).replace(/\/client\/node$/, '');
    return [path.join(OWN_FOLDER, '../program', platformName(), 'bin/stint'),
            path.join(installed, `../stint-${platformName()}`, 'bin/stint')].find(existsSync);
}

module.exports = {ownProgram, platformName};
