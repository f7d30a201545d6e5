/* SPDX-License-Identifier: MIT */
/* Sends a signal to a task. */
import {h, fresh, toast} from './dom.js';
import {parse} from './api.js';
import {act} from './actions.js';
import {confirm} from './dialog.js';

/* Asks for its data first. True if it was sent. */
export async function signalOne(task) {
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
    const more = h('div', {class: 'field'},
        h('label', {for: id}, 'Data as JSON, if any'), input);
    if (!await confirm('Signal this task?', 'Its next step gets the data.', 'Signal',
        {more})) return false;
    const told = await act('signal', task, {data: read()});
    toast(told.signal === 'KEPT' ? 'The task keeps the signal for its next wait.'
        : 'The task has the signal.');
    return true;
}
