// SPDX-License-Identifier: MIT
// npm runs this in a checkout, before it packs or installs the package. It writes
// the Lua files and manual/, and builds the program into program/. If that cannot be
// built, it leaves a note there that says why. docs/install.md explains
// STINT_BUILD_PROGRAM and STINT_BUILD_DIR.
'use strict';
const {execFileSync} = require('node:child_process');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');

const {platformName} = require('./lib/base/files.js');

const ROOT = path.join(__dirname, '../..');
const PROGRAM = path.join(__dirname, 'program');
const MANUAL = path.join(__dirname, 'manual');
const WANTED = process.env.STINT_BUILD_PROGRAM || 'auto';

/** @param {string} text @returns {never} */
function die(text) {
    console.error(`stint: ${text}`);
    process.exit(1);
}

/** @param {string[]} args @returns {string} */
function sh(...args) {
    try {
        return execFileSync('sh', args, {cwd: ROOT, encoding: 'utf8', maxBuffer: 1 << 26});
    } catch (err) {
        if (err.code !== 'ENOENT')
            throw err;
        return die('installing from source needs sh in PATH, such as that of Git ' +
                   'for Windows. Or install a built archive.');
    }
}

/** @returns {string} why the program is not built; empty if it is */
function obstacle() {
    if (WANTED === 'no')
        return 'this package was built as the client alone';
    if (process.platform !== 'linux')
        return 'it runs only on Linux';
    if (!fs.existsSync(path.join(ROOT, 'cmake/missing')))
        return "this package was built without the program's source";
    return sh('cmake/missing').trim();
}

/** @returns {string} why the build failed; empty if it did not */
function programBuild() {
    const kept = process.env.STINT_BUILD_DIR;
    const tree = kept ? path.resolve(ROOT, kept)
                      : fs.mkdtempSync(path.join(os.tmpdir(), 'stint-build-'));
    // `npm pack` prints the archive's name on stdout, and nothing else may.
    const cmake = (...args) => execFileSync('cmake', args, {stdio: ['ignore', 2, 2]});
    try {
        if (!fs.existsSync(path.join(tree, 'cmake_install.cmake')))
            cmake('-S', ROOT, '-B', tree, '-DBUILD_TESTING=OFF');
        cmake('--build', tree, '--target', 'stint-bundled', '-j', `${os.cpus().length || 1}`);
        cmake('--install', tree, '--component', 'bundle', '--strip',
              '--prefix', path.join(PROGRAM, platformName()));
        return '';
    } catch {
        fs.rmSync(PROGRAM, {recursive: true, force: true});
        return 'its build failed (`npm install --foreground-scripts` shows why)';
    } finally {
        if (!kept)
            fs.rmSync(tree, {recursive: true});
    }
}

if (!['auto', 'yes', 'no'].includes(WANTED))
    die('STINT_BUILD_PROGRAM must be auto, yes or no');
for (const [file, what] of [['library.lua', 'library'], ['testing.lua', 'testing'],
                            ['lua.cjs', 'node']])
    fs.writeFileSync(path.join(__dirname, file), sh('lua/join', what));
fs.rmSync(MANUAL, {recursive: true, force: true});
for (const entry of fs.readFileSync(path.join(ROOT, 'docs/manual.txt'), 'utf8').trim().split(/\s+/))
    fs.cpSync(path.join(ROOT, entry), path.join(MANUAL, entry), {
        recursive: true,
        filter: (file) => !['__pycache__', 'node_modules'].includes(path.basename(file))});
fs.rmSync(PROGRAM, {recursive: true, force: true});
const why = obstacle() || programBuild();
if (why && WANTED === 'yes')
    die(`the program cannot be built: ${why}`);
if (why) {
    console.error(`stint: building the client without the program: ${why}`);
    fs.mkdirSync(PROGRAM);
    fs.writeFileSync(path.join(PROGRAM, 'absent.txt'), `${why}\n`);
}
