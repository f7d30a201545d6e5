// SPDX-License-Identifier: MIT
// In an ES module made by esbuild, CommonJS code needs a global `require` to load
// the modules of Node.js. Our .cjs files and the Redis driver are such code, so
// index.js imports this file first.
import {createRequire} from 'node:module';
import path from 'node:path';

import {canRequire} from './files.cjs';

if (!canRequire())
    globalThis.require = createRequire(path.resolve(process.argv[1] ?? 'program'));
