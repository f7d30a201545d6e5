/* SPDX-License-Identifier: MIT */
/* The audit log: who changed what, when, and how many tasks. */
import {h} from '../base/dom.js';
import {get, may} from '../base/api.js';
import {count, time} from '../base/format.js';
import {Table} from '../widgets/table.js';
import {button, text} from '../widgets/parts.js';

/* "delete: tasks", "pause: groups/main" */
function what({method, path, details}) {
    const parts = path.split('/').slice(1);
    const verb = method === 'POST' ? parts.pop() : method === 'DELETE' ? 'delete' : 'change';
    return `${details.action ?? verb}: ${parts.join('/')}`;
}

function particulars({details: {action: _, filter, ...rest}}) {
    return Object.entries({...(typeof filter === 'object' ? filter : {filter}), ...rest})
        .filter(([, value]) => value || value === 0)
        .map(([name, value]) => `${name}=${value}`).join(', ');
}

/* "running: 5 → 2" for each setting that has changed */
function changed({changes}) {
    const shown = (value) => text(value === null ? '–'
        : typeof value === 'string' ? value : JSON.stringify(value), 200);
    return Object.entries(changes ?? {}).map(([name, change]) =>
        h('div', null, text(name), ': ', shown(change.old), ' → ', shown(change.new)));
}

/* A change of many tasks takes several requests. Makes one row of them. */
function joined(entries) {
    const rows = [];
    const open = new Map();
    for (const e of entries) {
        const key = JSON.stringify([e.user, e.path, e.details, e.status]);
        let row = open.get(key);
        if (row) Object.assign(row, {id: e.id, at: e.at, tasks: row.tasks + e.tasks});
        else rows.push(row = {...e});
        if (e.continues && e.tasks !== null) open.set(key, row);
        else open.delete(key);
    }
    return rows;
}

/* Returns a page of entries. It ends with a whole change. */
async function entriesFrom(from, signal) {
    const entries = [];
    let cursor = from;
    do {
        const told = await get('/audit', {cursor}, signal);
        entries.push(...told.entries);
        cursor = told.cursor;
    } while (cursor && entries.at(-1)?.continues);
    return {entries, cursor};
}

export function page(ctx) {
    ctx.head('Audit log');
    if (!may('admin')) {
        ctx.root.append(h('p', {class: 'empty'}, 'Only administrators may read the audit log.'));
        return;
    }
    let entries = []; /* newest first */
    let cursor = null; /* of those before them */
    const table = new Table('Changes by administrators', [
        {label: 'When', head: true, class: 'nowrap', cell: (e) => time(e.at)},
        {label: 'Who', class: 'user', cell: (e) => text(e.user || 'this host')},
        {label: 'From', class: 'opt nowrap', cell: (e) => text(e.address)},
        {label: 'What', cell: (e) => [text(what(e)),
            h('span', {class: 'sub'}, text(particulars(e), 1000)), changed(e),
            e.status >= 400 ? `Failed with ${e.status}; a part may be done.` : '']},
        {label: 'Tasks', class: 'num', cell: (e) => (e.tasks === null ? '–' : count(e.tasks))},
    ], {key: (e) => e.id});
    const empty = h('p', {class: 'empty', hidden: true}, 'Nobody has changed anything yet.');
    const show = (anew) => {
        table.show(joined(entries), {anew});
        empty.hidden = entries.length > 0;
        older.hidden = !cursor;
    };
    const look = async () => {
        const newest = await entriesFrom(null, ctx.signal);
        const at = entries.findIndex((e) => e.id === newest.entries.at(-1)?.id);
        /* The older entries stay, unless that would leave a gap. */
        if (at < 0 || !newest.cursor) ({entries, cursor} = newest);
        else entries = [...newest.entries, ...entries.slice(at + 1)];
        show(false);
    };
    const lookBack = async () => {
        const from = cursor;
        const told = await entriesFrom(from, ctx.signal);
        if (from !== cursor) return;
        entries.push(...told.entries);
        cursor = told.cursor;
        show(true);
    };
    const older = h('p', {hidden: true}, button('Show older changes', 'admin', lookBack));
    ctx.root.append(h('div', {class: 'card flush'}, table.node, empty), older);
    ctx.every(2000, look);
}
