/* SPDX-License-Identifier: MIT */
/* Sends a signal to a task. */
import {h, fresh, toast} from './dom.js';
import {get, parse, seg} from './api.js';
import {act} from './actions.js';
import {confirm} from './dialog.js';
import {short} from './format.js';
import {field} from './parts.js';

/* Returns the signals for which a workflow waits, unless it stands at another step than
 * `step`. The name of a wait need not be that of its signals, so only `why` knows them. */
async function signalsOf(task, step) {
    const {reason} = await get(`/tasks/${seg(task.id)}/why`, {group_name: task.group_name});
    const found = /At step (.+?), it waits for the signal (.+?)(?:; without it|\. |\.$)/.exec(reason);
    return found && (!step || step.name === found[1]) ? found[2].split('|') : [];
}

/* Asks for its name and data first. `step` is the wait that it is for, if any. True if it
 * was sent. */
export async function signalOne(task, step) {
    const names = await signalsOf(task, step);
    const id = fresh('data');
    const read = () => parse(input.value.trim() || 'true');
    const input = h('textarea', {id, spellcheck: 'false', on: {input: () => {
        try {
            read();
            input.setCustomValidity('');
        } catch (e) {
            input.setCustomValidity(`This is no JSON: ${e.message}`);
        }
    }}});
    const named = names.length > 1
        ? h('select', {required: true}, ['', ...names].map((value) => h('option', {value}, value)))
        : h('input', {value: names[0] ?? '', required: Boolean(step), autocomplete: 'off',
            spellcheck: 'false'});
    const more = [field('Name, if a workflow waits for one', named),
        h('div', {class: 'field'}, h('label', {for: id}, 'Data as JSON, if any'), input)];
    if (!await confirm('Signal this task?', 'Its next step gets the data.', 'Signal',
        {more})) return false;
    const told = await act('signal', task, {name: named.value || undefined, data: read()});
    if (told.waits_for)
        toast(`The task keeps the signal, but waits for ${short(told.waits_for)}.`, true);
    else if (told.signal === 'KEPT') toast('The task keeps the signal for its next wait.');
    else toast('The task has the signal.');
    return true;
}
