/* SPDX-License-Identifier: MIT */
/* The dialogs that edit a waiting task and that queue a copy. Both send only the
 * fields that the reader changed; the broker knows the rest, hidden or not. */
import {h, toast} from './dom.js';
import {Problem, now, patch, post, seg} from './api.js';
import {open} from './dialog.js';
import {field, fieldErrors, taskPath} from './parts.js';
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
        body[name] = type === 'datetime-local' && value ? fromWall(value)
            : valueOf(control, errors) ?? null;
    }
    return body;
}

/* True once send(changes) has succeeded. */
function ask(title, verb, task, send) {
    return open(title, (close) => {
        const wrong = h('p', {class: 'notice bad', role: 'alert', hidden: true});
        const go = h('button', {type: 'submit', class: 'main'}, verb);
        const form = h('form', {on: {submit: save}}, fields(task), wrong,
            h('div', {class: 'row end'},
                h('button', {type: 'button', on: {click: () => close(null)}}, 'Cancel'),
                go));
        const before = new Map([...form.querySelectorAll('[name]')]
            .map((control) => [control, control.value]));

        async function save(e) {
            e.preventDefault();
            const errors = {};
            const body = changes(before, errors);
            fieldErrors(form, errors);
            if (Object.keys(errors).length) return;
            go.disabled = true;
            try {
                await send(body);
                close(true);
            } catch (problem) {
                go.disabled = false;
                go.focus();
                const others = fieldErrors(form, problem.errors ?? {});
                wrong.textContent = others.join('; ') || problem.message;
                wrong.hidden = !others.length && Object.keys(problem.errors ?? {}).length > 0;
                if (!wrong.hidden) wrong.scrollIntoView({block: 'nearest'});
            }
        }
        return [form];
    });
}

export function edit(task) {
    return ask('Edit this task', 'Save', task, async (body) => {
        for (const name of ['args', 'vars']) {
            if (JSON.stringify(body[name])?.includes(HIDDEN))
                throw new Problem(400, 'invalid', 'A hidden value would be lost.',
                    {[name]: `Type the real value in place of ${HIDDEN}.`});
        }
        const told = Object.keys(body).length > 0
            && await patch(`/tasks/${seg(task.id)}`, body, {group_name: task.group_name});
        toast(told.changed ? 'The task was changed.' : 'Nothing was changed.');
    });
}

export function copy(task) {
    const group = {group_name: task.group_name};
    const shown = {...task, next_run_time: null,
        stop_time: Date.parse(task.stop_time) > now() ? task.stop_time : null};
    return ask('Queue a copy of this task', 'Queue it', shown, async (body) => {
        const told = await post(`/tasks/${seg(task.id)}/copy`, body, group);
        toast(told.duplicate
            ? `Nothing new was queued: task ${told.id} has the unique key, and was ${told.duplicate}.`
            : `Queued as ${told.id}.`);
        location.hash = taskPath({...group, id: told.id});
    });
}
