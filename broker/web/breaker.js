/* SPDX-License-Identifier: MIT */
/* The circuit breaker of a group: the functions that it holds, and its setting. */
import {h, toast} from './dom.js';
import {get, post, seg} from './api.js';
import {confirm} from './dialog.js';
import {count} from './format.js';
import {button, field, taskLink, text, when} from './parts.js';
import {Table} from './table.js';

const pathOf = (group) => `/groups/${seg(group)}/breaker`;

export function breakerButton(group) {
    return button('Breaker…', 'admin', async () => {
        const set = await get(pathOf(group));
        const failures = h('input', {name: 'failures', type: 'number', min: 0, max: 1000,
            required: true, value: String(set.failures)});
        const seconds = h('input', {name: 'window', type: 'number', min: 0.001, max: 86400,
            step: 'any', required: true, value: String(set.window || 60)});
        const go = await confirm('Circuit breaker',
            'It holds the tasks of a function that keeps failing with the same error.',
            'Set', {more: h('div', null, field('Failures that open it (0: never)', failures),
                field('Within, in seconds', seconds))});
        if (!go) return;
        await post(pathOf(group),
            {failures: failures.valueAsNumber, window: seconds.valueAsNumber});
        toast(failures.valueAsNumber ? 'The breaker is set.' : 'The breaker is off.');
    });
}

/* A card that is hidden while nothing is held. */
export function breakerCard(group, ctx) {
    const node = h('div', {class: 'card flush', hidden: true});
    const table = new Table('Held by the circuit breaker', [
        {label: 'Function', head: true, cell: (b) => text(b.function, 80)},
        {label: 'State', cell: (b) => h('span',
            {class: b.state === 'open' ? 'bad-text' : ''}, b.state)},
        {label: 'Held', class: 'num', cell: (b) => count(b.tasks_held)},
        {label: 'Since', class: 'opt', cell: (b) => when(b.since)},
        {label: 'Next trial', class: 'opt', cell: (b) => when(b.next_trial)},
        {label: 'Opened by', cell: (b) => taskLink({id: b.task_id, group_name: group})},
        {label: 'Action', cell: (b) => (b.state !== 'open' ? '–'
            : button('Close', 'admin', async () => show(
                await post(`${pathOf(group)}/close`, {function: b.function}))))},
    ], {key: (b) => b.function, shownCaption: true});
    function show({functions}) {
        table.show(functions);
        node.hidden = functions.length === 0;
    }
    node.append(table.node);
    ctx.every(2000, async () => show(await get(pathOf(group), null, ctx.signal)));
    return node;
}
