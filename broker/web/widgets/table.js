/* SPDX-License-Identifier: MIT */
/* Tables. A row that did not change stays the same element when the table is
 * shown again, so that focus, selection and the reader's place stay too. On a
 * narrow screen a row is laid out as a card; the roles are written out because
 * a table that is laid out otherwise is none to a screen reader.
 *
 * No row moves while the pointer or the focus is in a table, and never in a
 * `steady` one. A button announces new rows, and rows that left turn grey. */
import {h, fill, isHeld} from '../base/dom.js';

const classOf = (column) => (column.say === 'Actions' ? `${column.class ?? ''} actions` : column.class);

function outdated(row) {
    row.tr.classList.add('outdated');
    row.tr.title = 'This row is no longer updated.';
    for (const button of row.tr.querySelectorAll('button')) button.disabled = true;
    return {...row, text: null};
}

/* columns: [{label, class, cell(item) → node or text, head: true for the cell
 * that names the row, say: a heading for screen readers only}]
 * sorted: by key. most: the rows of a full page. drawn(): the rows have changed. */
export class Table {
    constructor(caption, columns, {key, row, shownCaption = false, steady = false,
        sorted = false, most = Infinity, drawn} = {}) {
        Object.assign(this, {columns, steady, sorted, most, drawn});
        this.key = key ?? ((item) => item.id);
        this.rowClass = row;
        this.rows = new Map(); /* key → {item, text, tr} */
        this.latest = [];
        this.pressed = null;   /* key of the row whose button was pressed last */
        this.body = h('tbody', {role: 'rowgroup'});
        this.region = h('div', {class: 'scroll', role: 'region', tabindex: 0,
            'aria-label': caption},
        h('table', {role: 'table', class: 'cards'},
            h('caption', {class: shownCaption ? '' : 'unseen'}, caption),
            h('thead', {role: 'rowgroup'}, h('tr', {role: 'row'}, columns.map((c) =>
                h('th', {scope: 'col', role: 'columnheader', class: classOf(c)}, c.label
                    ?? h('span', {class: 'unseen'}, c.say))))),
            this.body));
        this.news = h('button', {type: 'button', class: 'main small', hidden: true,
            title: 'Bring the list up to date', on: {click: () => {
                this.show(this.latest, {anew: true});
                this.region.focus({preventScroll: true});
            }}});
        this.node = h('div', null,
            h('div', {class: 'news', 'aria-live': 'polite'}, this.news), this.region);
    }

    build(item) {
        const click = (e) => {
            if (e.target.closest('button')) this.pressed = this.key(item);
        };
        return h('tr', {role: 'row', class: this.rowClass?.(item), on: {click}},
            this.columns.map((c) => h(c.head ? 'th' : 'td', {class: classOf(c),
                scope: c.head ? 'row' : null, role: c.head ? 'rowheader' : 'cell',
                'data-label': c.class?.includes('num') ? c.label : null},
            c.cell(item))));
    }

    /* The items that the reader sees. */
    get items() {
        return [...this.rows.values()].map((r) => r.item);
    }

    /* The keys of the rows to draw. A row that the reader removed goes at once. */
    order(latest, anew) {
        const held = !anew && (this.steady || this.body.matches(':hover, :focus-within'));
        const kept = [...this.rows.keys()]
            .filter((key) => latest.has(key) || key !== this.pressed);
        if (held && kept.length) return kept;
        return this.sorted ? [...latest.keys()].sort() : [...latest.keys()];
    }

    announce(latest) {
        const come = [...latest.keys()].filter((key) => !this.rows.has(key)).length;
        const left = this.rows.size - (latest.size - come);
        const words = come ? `${come}${come >= this.most ? '+' : ''} new` : `${left} gone`;
        this.news.hidden = !come && !left;
        if (this.news.textContent !== words) this.news.textContent = words;
    }

    /* `fresh`: build every row anew, for what changes by the clock alone.
     * `anew`: the reader asked for these items, so rows may move. */
    show(items, {fresh = false, anew = false} = {}) {
        /* A dialog gives the focus back to its button, so that button must stay. */
        const asks = this.body.querySelector('[aria-busy]')
            && document.querySelector('dialog[open]');
        if (!anew && this.rows.size && (asks || isHeld(this.body))) return;
        const before = this.rows;
        const focus = this.place();
        const latest = new Map(items.map((item) => [this.key(item), item]));
        this.latest = items;
        this.rows = new Map(this.order(latest, anew).map((key) => {
            const [item, old] = [latest.get(key), before.get(key)];
            if (!item) return [key, outdated(old)];
            const text = JSON.stringify(item);
            return [key, old?.text === text && !fresh ? old
                : {item, text, tr: this.build(item)}];
        }));
        this.announce(latest);
        const wanted = [...this.rows.values()].map((r) => r.tr);
        const now = this.body.children;
        if (wanted.length !== now.length || wanted.some((tr, i) => tr !== now[i])) {
            fill(this.body, wanted);
            this.restore(focus);
        }
        this.drawn?.();
    }

    /* Which control of which row has the focus. */
    place() {
        const at = document.activeElement;
        if (!this.body.contains(at)) return null;
        for (const [key, {tr}] of this.rows) {
            if (tr.contains(at))
                return {key, index: [...tr.querySelectorAll(
                    'a,button,input,summary')].indexOf(at)};
        }
        return null;
    }

    restore(focus) {
        if (!focus) return;
        const control = this.rows.get(focus.key)?.tr
            .querySelectorAll('a,button,input,summary')[focus.index];
        (control ?? this.region).focus({preventScroll: true});
    }
}
