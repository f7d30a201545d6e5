/* SPDX-License-Identifier: MIT */
/* Sends a signal to a task. */
import {h, fresh, toast} from './dom.js';
import {parse} from './api.js';
import {act} from './actions.js';
import {confirm} from './dialog.js';
import {short} from './format.js';
import {field} from './parts.js';

/* Asks for its name and data first. True if it was sent. */
export async function signalOne(task, name = '') {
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
    const named = h('input', {value: name, autocomplete: 'off', spellcheck: 'false'});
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
