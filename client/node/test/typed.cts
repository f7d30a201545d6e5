// SPDX-License-Identifier: MIT
// As typed.mts, for require('stint').
import stint = require('stint');

const twice = stint.task('twice', (run, n: number) => 2 * n);
twice.delay(1);
// @ts-expect-error
twice.delay('x');
