// SPDX-License-Identifier: MIT
// The workflow `ingest` of backlog_tasks.py, in Node.js.
import {task} from 'stint';

const measure = task('node.measure', async (_, blob) => (await blob.get()).length);

task('node.ingest', async (run, waits) => {
    const stored = await run.blob('download', () => 'x'.repeat(1 << 20));
    if (waits)
        await run.waitFor('go');
    return run.call('measure', measure, stored);
});
