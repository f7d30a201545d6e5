/* SPDX-License-Identifier: MIT */
/* The dialog that edits a waiting task. It sends only the fields that the reader
 * changed, so a value that the broker hides is never written back. */
import {h, toast} from './dom.js';
import {patch, seg} from './api.js';
import {open} from './dialog.js';
import {field, fieldErrors} from './parts.js';
import {valueOf} from './queue.js';
import {fromWall, toWall, zone} from './zone.js';

const HIDDEN = '"(hidden)"';

function fields(task) {
    const input = (label, name, props, hint) => field(label, h('input', {name,
        value: task[name], autocomplete: 'off', spellcheck: 'false', ...props}), {hint});
    const number = (label, name, hint) =>
        input(label, name, {type: 'number', step: 'any'}, hint);
    const moment = (label, name, at, hint) => input(`${label}, ${zone()}`, name,
        {type: 'datetime-local', step: 1, value: toWall(at).slice(0, 19)}, hint);
    const json = (label, name) => task[name] !== null && field(label,
        h('textarea', {name, rows: 3, spellcheck: 'false',
            value: JSON.stringify(task[name])}), {wide: true});
    return h('div', {class: 'fields'},
        moment('Not before', 'start_time', task.next_run_time, 'empty: now'),
        moment('Not after', 'stop_time', task.stop_time),
        number('Priority', 'priority', 'higher goes first'),
        number('Timeout of a run, s', 'timeout'),
        json('Arguments', 'args'), json('Named arguments', 'vars'),
        input('Cron expression', 'cronline'),
        input('Its time zone', 'timezone', {placeholder: 'UTC'}),
        number('Repeats', 'repeats', '0: without end'), number('Period, s', 'period'),
        number('Tries after a failure', 'retry_failed'),
        number('Delay of a try, s', 'retry_delay'));
}

/* `before`: control → its first text. An emptied field means the default. */
function changes(before, errors) {
    const body = {};
    for (const [control, was] of before) {
        const {name, type, value} = control;
        if (value === was) continue;
        if (was.includes(HIDDEN) && value.includes(HIDDEN))
            errors[name] = `Type the real value in place of ${HIDDEN}, or it would be lost.`;
        body[name] = type === 'datetime-local' && value ? fromWall(value)
            : valueOf(control, errors) ?? null;
    }
    return body;
}

/* True if the task was saved. */
export function edit(task) {
    return open('Edit this task', (close) => {
        const wrong = h('p', {class: 'notice bad', role: 'alert', hidden: true});
        const form = h('form', {on: {submit: save}}, fields(task), wrong,
            h('div', {class: 'row end'},
                h('button', {type: 'button', on: {click: () => close(null)}}, 'Cancel'),
                h('button', {type: 'submit', class: 'main'}, 'Save')));
        const before = new Map([...form.querySelectorAll('[name]')]
            .map((control) => [control, control.value]));

        async function save(e) {
            e.preventDefault();
            const errors = {};
            const body = changes(before, errors);
            fieldErrors(form, errors);
            if (Object.keys(errors).length) return;
            try {
                const told = Object.keys(body).length > 0 && await patch(
                    `/tasks/${seg(task.id)}`, body, {group_name: task.group_name});
                toast(told.changed ? 'The task was changed.' : 'Nothing was changed.');
                close(true);
            } catch (problem) {
                const others = fieldErrors(form, problem.errors ?? {});
                wrong.textContent = `Not saved: ${others.join('; ') || problem.message}`;
                wrong.hidden = false;
            }
        }
        return [form];
    });
}
