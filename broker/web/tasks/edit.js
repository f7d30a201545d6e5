/* SPDX-License-Identifier: MIT */
/* The dialogs that edit a waiting task and that queue a copy. Both send only the
 * fields that the reader changed; the broker knows the rest, hidden or not. */
import {h, toast} from '../base/dom.js';
import {now, patch, seg} from '../base/api.js';
import {declaredText} from '../widgets/declared.js';
import {formDialog, input, refusal, valuesOf} from '../widgets/form.js';
import {short, time} from '../base/format.js';
import {queuer} from '../widgets/once.js';
import {field, isSchedule} from '../widgets/parts.js';
import {valueOf} from './queue.js';
import {keepsNumbers} from '../base/values.js';
import {waitingSteps} from '../widgets/waits.js';
import {fromWall, toWall, zone} from '../base/zone.js';

/* `start`: the time, the label and the hint of the field start_time. */
function fields(task, start) {
    const line = (label, name, hint, props) =>
        field(label, input(name, {value: task[name], ...props}), {hint});
    const moment = (name, at, label, hint) => line(`${label}, ${zone()}`, name, hint,
        {type: 'datetime-local', step: 1, value: toWall(at).slice(0, 19)});
    const json = (label, name) => task[name] !== null && field(label,
        h('textarea', {name, rows: 3, spellcheck: 'false', readonly: !keepsNumbers,
            value: JSON.stringify(task[name])}),
        {wide: true, hint: !keepsNumbers && 'This browser is too old to edit them exactly.'});
    return h('div', {class: 'fields'},
        moment('start_time', ...start),
        moment('stop_time', task.stop_time, 'Not after'),
        line('Priority', 'priority', 'higher goes first'),
        line('Timeout of a run, s', 'timeout'),
        json('Arguments', 'args'), json('Named arguments', 'vars'),
        line('Cron expression', 'cronline', task.cronline && 'empty: one run, unless you change the period'),
        line('Its time zone', 'timezone', null, {placeholder: 'UTC'}),
        line('Repeats', 'repeats', '0: without end'), line('Period, s', 'period'),
        line('Tries after a failure', 'retry_failed'),
        line('Delay of a try, s', 'retry_delay'));
}

/* True once send(changes) has succeeded. An emptied field means the default. */
function ask(title, verb, note, node, send) {
    const before = new Map([...node.querySelectorAll('[name]')]
        .map((control) => [control, control.value]));
    const changed = (control) => {
        const {type, value} = control;
        if (value === before.get(control)) return undefined;
        return type === 'datetime-local' && value ? fromWall(value) : valueOf(control) ?? null;
    };
    return formDialog(title, verb, [Boolean(note) && h('p', {class: 'notice warn'}, note), node],
        () => send(valuesOf(before.keys(), changed)));
}

/* A start_time only holds a waiting workflow back. Throws if this one would change nothing. */
function checkHold(at, steps) {
    const sleepEnds = steps.every((step) => step.kind === 'sleep')
        ? Math.min(...steps.map((step) => Date.parse(step.until))) : 0;
    if (Date.parse(at) > Math.max(now(), sleepEnds)) return;
    throw refusal({start_time: `This would change nothing. Choose a time ${sleepEnds > now()
        ? `after ${time(sleepEnds)}` : 'that lies ahead'}, or use Run now to end the wait.`});
}

export async function edit(task) {
    const steps = await waitingSteps(task);
    const waits = steps.length > 0;
    const note = (waits ? `The workflow waits at step ${short(steps[0].name, 60)}. `
        + 'An edit neither ends that wait nor moves its end.' : '') + await declaredText(task);
    const start = waits ? [null, 'Hold it until', 'nothing wakes it before'] : [task.next_run_time, 'Not before',
        isSchedule(task) ? 'a new cron expression or period moves it' : 'empty: now'];
    return ask('Edit this task', 'Save', note, fields(task, start), async (body) => {
        const holds = waits && body.start_time;
        /* Without its cronline, the task would fall back to a start_time that has long passed. */
        if (body.cronline === null && !waits) body = {start_time: task.next_run_time, ...body};
        if (holds) checkHold(body.start_time, steps);
        const told = Object.keys(body).length > 0
            && await patch(`/tasks/${seg(task.id)}`, body, {group_name: task.group_name});
        toast(!told.changed ? 'Nothing was changed.' : `The task was changed.${
            holds ? ` Nothing wakes it before ${time(body.start_time)} ${zone()}.` : ''}`);
        if (told.warning) toast(told.warning, true);
    });
}

export function copy(task) {
    const queue = queuer(`/tasks/${seg(task.id)}/copy`, {group_name: task.group_name});
    const shown = {...task, stop_time: Date.parse(task.stop_time) > now() ? task.stop_time : null};
    const note = isSchedule(task) && 'This task is a schedule, so its copy is a second schedule, '
        + 'which repeats too. For a single run, empty the cron expression and set Repeats to 1.';
    return ask(`Queue a copy of this ${note ? 'schedule' : 'task'}`, 'Queue it', note,
        fields(shown, [null, 'Not before', 'empty: now']), (body) => queue(body, task.group_name));
}
