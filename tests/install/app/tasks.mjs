// SPDX-License-Identifier: MIT
// The tasks that every installation of the Node.js package must run.
import {execSync} from 'node:child_process';

import {task} from 'stint';

export const add = task('add', {retry_failed: 3}, (run, a, b) => a + b);

export const version = task('version', () => String(execSync('stint --version')));

export const broken = task('broken', function breakDown() {
    throw new Error('broken');
});
