// SPDX-License-Identifier: MIT
// A task in TypeScript that Node.js cannot run by itself, because it has an enum.
import 'dotenv/config';
import {task} from 'stint';

enum Sign {Plus = 1}

export const add = task('add', (run, a: number, b: number) => a + Sign.Plus * b);
