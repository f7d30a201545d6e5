/* SPDX-License-Identifier: MIT */
/* The circuit breaker of a group: the functions that it holds, and its setting. */
import {h, toast} from '../base/dom.js';
import {get, post, seg} from '../base/api.js';
import {formDialog, input, valuesOf} from '../widgets/form.js';
import {count} from '../base/format.js';
import {button, field, taskLink, text, when} from '../widgets/parts.js';
import {Table} from '../widgets/table.js';
import {readNumber} from '../base/values.js';

const pathOf = (group) => `/groups/${seg(group)}/breaker`;

export function breakerButton(group) {
    return button('Breaker…', 'admin', async () => {
        const set = await get(pathOf(group));
        const failures = input('failures', {value: String(set.failures)});
        const seconds = input('window', {value: String(set.window || 60)});
        await formDialog('Circuit breaker', 'Set', [
            h('p', null, 'It holds the tasks of a function that keeps failing with the same error.'),
            field('Failures that open it (0: never)', failures), field('Within, in seconds', seconds),
        ], async () => {
            const body = valuesOf([failures, seconds], (one) => readNumber(one.value.trim()));
            /* The broker takes both values at once, and a colleague may have changed the other. */
            const latest = await get(pathOf(group));
            if (failures.value === String(set.failures)) body.failures = latest.failures;
            if (seconds.value === String(set.window || 60)) body.window = latest.window || 60;
            await post(pathOf(group), body);
            toast(body.failures ? 'The breaker is set.' : 'The breaker is off.');
        });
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
