// SPDX-License-Identifier: MIT
// The task of bench/outbox.
import {appendFileSync} from 'node:fs';
import {createRequire} from 'node:module';

import {outbox, task} from '../../client/node/index.js';

outbox(new (createRequire(import.meta.url)('pg').Pool)());

task('note', () => appendFileSync(process.env.NOTES, `${Date.now() / 1000}\n`));
