/* SPDX-License-Identifier: MIT */
/* What a workflow waits for. While it waits, its next_run_time is the end of that wait. */
import {get, seg} from '../base/api.js';
import {confirm} from './dialog.js';

/* Returns the steps at which the task waits now. Only a workflow has any. */
export async function waitingSteps({id, group_name: group}) {
    const {steps} = await get(`/tasks/${seg(id)}/steps`, {group_name: group});
    return steps.filter((step) => step.status === 'WAITING');
}

/* Call it before "Run now". It asks if one of the tasks sleeps or waits for a signal, because that
 * wait would end. Returns false if the reader declines. */
export async function mayRunNow(...tasks) {
    const kinds = (await Promise.all(tasks.map(waitingSteps))).flat().map((step) => step.kind);
    const sleep = kinds.includes('sleep') ? 'The sleep ends early, and the next steps run at once.' : '';
    const [title, sentence] = kinds.includes('signal') ? ['Go on without the signal?', 'The wait ends as if '
        + `it had timed out. To approve something, send its signal instead. ${sleep}`] : ['Skip the sleep?', sleep];
    return !sentence || Boolean(await confirm(title, sentence, 'Run now', {danger: true}));
}
