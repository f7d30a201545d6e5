/* SPDX-License-Identifier: MIT */
/* Sends a signal to a task. */
import {h, toast} from '../base/dom.js';
import {get, seg} from '../base/api.js';
import {act} from '../widgets/actions.js';
import {formDialog, input, valuesOf} from '../widgets/form.js';
import {short} from '../base/format.js';
import {newId} from '../widgets/once.js';
import {field} from '../widgets/parts.js';
import {readJson} from '../base/values.js';
import {waitingSteps} from '../widgets/waits.js';

/* Returns the step at which a workflow waits and its signals, unless that is another step
 * than `step`. The name of a wait need not be that of its signals, so only `why` knows them. */
async function waitOf(task, step) {
    const {reason} = await get(`/tasks/${seg(task.id)}/why`, {group_name: task.group_name});
    const found = /At step (.+?), it waits for the signal (.+?)(?:; without it|\. |\.$)/.exec(reason);
    const at = found && (step ? [step] : await waitingSteps(task)).find((one) => one.name === found[1]);
    return {at, names: at ? found[2].split('|') : []};
}

/* Asks for its name and data first. `step` is the wait that it is for, if any. True if it
 * was sent, or if that wait has ended meanwhile. */
export async function signalOne(task, step) {
    const {at, names} = await waitOf(task, step);
    const key = newId(); /* Signals with the same key count once. */
    const data = h('textarea', {name: 'data', spellcheck: 'false'});
    const named = names.length > 1
        ? h('select', {name: 'name', required: true},
            ['', ...names].map((value) => h('option', {value}, value)))
        : input('name', {value: names[0] ?? '', required: Boolean(step)});
    return formDialog('Signal this task?', 'Signal', [h('p', null, 'Its next step gets the data.'),
        field('Name, if a workflow waits for one', named), field('Data as JSON, if any', data),
    ], async () => {
        const meant = step ?? (names.includes(named.value) ? at : null);
        const told = await act('signal', task, {key, name: named.value || undefined, step: meant?.name,
            ...valuesOf([data], () => readJson(data.value.trim() || 'true'))})
            .catch((e) => (meant && e.type === 'state' ? {refusal: e.message} : Promise.reject(e)));
        if (told.refusal) toast(told.refusal, true);
        else if (told.signal === 'AGAIN') toast('The task has the signal of your earlier try, and gets no second one.');
        else if (told.waits_for)
            toast(`The task keeps the signal, but waits for ${short(told.waits_for)}.`, true);
        else if (told.signal === 'KEPT') toast('The task keeps the signal for its next wait.');
        else toast('The task has the signal.');
    });
}
