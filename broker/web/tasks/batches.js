/* SPDX-License-Identifier: MIT */
/* Batches: how far each has come, and what can be done with it as a whole. */
import {h, toast} from '../base/dom.js';
import {get, post, remove, seg} from '../base/api.js';
import {confirm} from '../widgets/dialog.js';
import {address} from '../widgets/filter.js';
import {count, duration, rate} from '../base/format.js';
import {Table} from '../widgets/table.js';
import {bar, button} from '../widgets/parts.js';
import {countFirst} from '../widgets/actions.js';
import {effectsList} from '../widgets/effects.js';

const failures = (b) => b.failed + b.timeout;

const CHANGES = [
    {label: 'Close', past: 'closed', role: 'queue', fits: (b) => b.status === 'open',
        told: 'Only running tasks can add more. It ends with its last task.'},
    {label: 'Requeue', past: 'requeued', fits: (b) => failures(b) > 0, action: 'requeue',
        told: 'Its FAILED and TIMEOUT tasks run again.'},
    {label: 'Stop', past: 'stopped', danger: true, fits: (b) => b.pending > 0, action: 'stop',
        told: 'Its tasks are stopped, and nobody can add more.'},
    {label: 'Delete', past: 'deleted', danger: true, fits: () => true, action: 'stop',
        told: 'All its tasks are removed, with their results and their children. Those that have not ended are '
            + 'stopped first.'},
];

function changeButton(name, {label, past, role = 'admin', danger, told, action}, done) {
    const path = `/batches/${seg(name)}`;
    return button([label, h('span', {class: 'unseen'}, ` ${name}`)], role, async () => {
        const found = action && await countFirst('/tasks/actions', {action, filter: {batch: name}});
        if (found === null || !await confirm(`${label} batch ${name}?`, told, label,
            {danger, more: found && await effectsList(found)})) return;
        await (label === 'Delete' ? remove(path) : post(`${path}/${label.toLowerCase()}`));
        toast(`The batch was ${past}.`);
        await done();
    }, {class: 'small'});
}

export function page(ctx) {
    ctx.head('Batches');
    const empty = h('p', {class: 'empty'}, 'There is no batch yet. The first task that names '
        + 'a batch creates it.');
    const look = async () => {
        const {batches} = await get('/batches', null, ctx.signal);
        table.show(batches);
        empty.hidden = batches.length > 0;
    };
    const table = new Table('Batches', [
        {label: 'Batch', head: true, cell: ({batch}) =>
            h('a', {href: address({batch})}, batch)},
        {label: 'Status', cell: (b) => b.status},
        {label: 'Ended', cell: (b) => {
            const words = `${count(b.total - b.pending)} of ${count(b.total)}`;
            return [bar(b.total - b.pending, b.total, words), ' ', words];
        }},
        {label: 'Completed', class: 'num opt', cell: (b) => count(b.completed)},
        {label: 'Failed', class: 'num', cell: (b) => h('a', {
            href: address({batch: b.batch, status: 'FAILED,TIMEOUT'}),
            class: failures(b) ? 'bad-text' : ''}, count(failures(b)))},
        {label: 'Rate', class: 'num opt', cell: (b) => (b.rate ? rate(b.rate) : '–')},
        {label: 'Remaining', class: 'num', cell: (b) =>
            (b.remaining_s ? duration(b.remaining_s) : '–')},
        {say: 'Actions', class: 'right', cell: (b) => CHANGES
            .filter((c) => c.fits(b)).flatMap((c) => [changeButton(b.batch, c, look), ' '])},
    ], {key: (b) => b.batch, steady: true});
    ctx.root.append(h('div', {class: 'card flush'}, table.node, empty));
    ctx.every(2000, look);
}
