// SPDX-License-Identifier: MIT
// In an ES module made by esbuild, CommonJS code needs a global `require` to load the modules of
// Node.js. This package and its driver are such code, so index.js imports this file first.
import Module from 'node:module';
import path from 'node:path';

try {
    if (typeof require === 'function') // only in a bundle
        require('node:fs');
} catch {
    const {createRequire} = Module; // webpack rewrites a call that it recognizes
    globalThis.require = createRequire(path.resolve(process.argv[1] ?? 'program'));
}
