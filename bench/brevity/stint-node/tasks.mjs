// SPDX-License-Identifier: MIT
import {readFileSync} from 'node:fs';
import {task} from 'stint';

export default task('total', {retry_failed: 3, retry_delay: 1}, (run, path) =>
    JSON.parse(readFileSync(path)).reduce((a, b) => a + b));
