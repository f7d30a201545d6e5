// SPDX-License-Identifier: MIT
// main.mjs, whose verb `get` also checks the traces.
import assert from 'node:assert/strict';

import {keepsTrace} from './traced_tasks.mjs';
import './main.mjs';

if (process.argv[2] === 'get')
    keepsTrace().then((keeps) => assert.ok(keeps, 'the run has lost its trace'));
