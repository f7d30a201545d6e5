/* SPDX-License-Identifier: MIT */
/* Tasks: searched, a page at a time, and acted on. A page is 100 tasks however
 * many there are; a search goes on until the page is full or the reader stops it. */
import {fill, h, refill, say, toast} from '../base/dom.js';
import {ageNote, get, madeAt, overview} from '../base/api.js';
import {ACTIONS, actOnAll, actOnSome, fits} from '../widgets/actions.js';
import {countKept, forgetCounts} from '../widgets/counts.js';
import {brief, count, short, tasks as some} from '../base/format.js';
import {KINDS, address, filterForm, read} from '../widgets/filter.js';
import {ENDED, STATES, badge, button, groupLink, limitLinks, nextRun, select, taskLink, text, waits, when}
    from '../widgets/parts.js';
import {visit} from '../base/visit.js';
import {noteHolds} from '../widgets/holds.js';
import {restUntil} from '../widgets/scan.js';
import {notice} from '../widgets/suggestions.js';
import {Table} from '../widgets/table.js';
import {lastLine} from '../widgets/traceback.js';

const PAGE = 100;
const CALLS_MAX = 8; /* a search that takes more calls is not repeated by itself */
const COUNTED_BESIDE = ['group_name', 'status', 'kind'];

/* The address of the list that was shown last. */
export let lastList = '#/tasks';

const keyOf = (task) => `${task.group_name}/${task.id}`;

/* What is passed to a task, in a line. */
function payload(task) {
    if (task.locked && task.args === null) return '(encrypted)';
    const parts = [];
    if (task.args?.length) parts.push(JSON.stringify(task.args));
    if (task.vars && Object.keys(task.vars).length)
        parts.push(JSON.stringify(task.vars));
    /* This comes first, because the line is cut. */
    if (task.cut?.includes('vars')) parts.unshift('(large named arguments)');
    if (task.cut?.includes('args')) parts.unshift('(large arguments)');
    return parts.join(' ');
}

function named(task) {
    return [text(task.function, 60), task.task_name !== task.function
        && [' ', h('span', {class: 'muted'}, text(task.task_name, 60))], limitLinks(task),
    h('span', {class: 'sub line-cut'}, taskLink(task), ' ',
        payload(task) && h('span', {class: 'mono'}, text(payload(task), 120)))];
}

/* The moment that matters in the task's state. */
function moment(task) {
    if (waits(task))
        return [nextRun(task, when), h('span', {class: 'sub'}, 'next run')];
    return [when(task.last_run_time), h('span', {class: 'sub'},
        task.status === 'RUNNING' ? 'started' : 'last run')];
}

/* times_run counts the runs that have succeeded, and times_failed those that have failed since. */
function runs({times_run: good, times_failed: bad}) {
    if (!good && !bad) return '–';
    return [good > 0 && h('div', null, `${count(good)} succeeded`),
        bad > 0 && h('div', {class: 'bad-text'}, `${count(bad)} failed`)];
}

class List {
    constructor(ctx) {
        this.ctx = ctx;
        this.chosen = new Map(); /* key → task */
        this.stack = [];         /* cursors of the pages before this one */
        this.filter = {};
        this.cursor = '';
        this.next = null;
        this.loading = null;
        this.head = h('input', {type: 'checkbox',
            on: {change: () => this.chooseAll(this.head.checked)}});
        this.table = new Table('Tasks', this.columns(), {key: keyOf, steady: true,
            most: PAGE, drawn: () => this.drawn(),
            row: (task) => (this.chosen.has(keyOf(task)) ? 'chosen' : '')});
        fill(this.table.node.querySelector('thead th'), h('label', {class: 'check'},
            this.head, h('span', null, 'Select this page')));
        this.form = filterForm((filter) => this.go(filter));
        this.tabs = h('div', {class: 'tabs states', role: 'navigation',
            'aria-label': 'Tasks by state'});
        this.kinds = h('div', {class: 'tabs kinds', role: 'navigation',
            'aria-label': 'Queued tasks by kind'});
        this.counts = {};        /* of the kinds: the last answer, its group, and `rest` */
        this.totals = {};        /* of the states: `kept`, and its group */
        this.told = h('p', {class: 'empty', role: 'status'});
        this.build();
    }

    columns() {
        return [
            {say: 'Select', class: 'pick early', cell: (task) => h('input', {
                type: 'checkbox', checked: this.chosen.has(keyOf(task)),
                'aria-label': `Select ${short(task.function, 40)} ${task.id}`,
                on: {change: (e) => this.choose(task, e.target)}})},
            {label: 'State', class: 'early', cell: (task) => [badge(task.status),
                task.kind && h('span', {class: 'sub'}, task.kind)]},
            {label: 'Task', class: 'roomy', head: true, cell: named},
            {label: 'Group', class: 'opt', cell: (task) => groupLink(task.group_name)},
            {label: 'When', class: 'nowrap early end', cell: moment},
            {label: 'Runs', class: 'num opt', cell: runs},
            {label: 'Error or reason', class: 'wordy', cell: (task) => [
                text(lastLine(task.error) || task.reason || '', 120),
                task.worker && h('span', {class: 'sub opt'}, text(task.worker, 50))]},
        ];
    }

    build() {
        this.scope = select('scope', [['some', 'the selected'], ['all', 'all that match']],
            'some', {class: 'inline'});
        this.prev = h('button', {type: 'button', 'data-key': 'p',
            on: {click: () => this.back()}}, '‹ Previous');
        this.more = h('button', {type: 'button', 'data-key': 'n',
            on: {click: () => this.forth()}}, 'Next ›');
        this.live = h('input', {type: 'checkbox', checked: true});
        this.where = h('span', {class: 'muted'});
        this.actions = h('span', {class: 'row'});
        this.progress = h('span', {role: 'status'});
        this.searching = h('div', {class: 'pager', hidden: true},
            h('button', {type: 'button', class: 'small', on: {click: () => this.stop()}},
                'Stop searching'), this.progress);
        const bulk = h('div', {class: 'row', role: 'group',
            'aria-label': 'Act on several tasks'},
        h('label', {class: 'inline'}, 'With', this.scope), this.actions);
        this.ctx.head('Tasks', h('label', {class: 'check'}, this.live, 'Live'),
            h('a', {class: 'button', href: '#/queue'}, 'Queue a task'));
        this.ctx.root.append(this.form.node, this.tabs, this.kinds,
            h('div', {class: 'card flush'},
                h('div', {class: 'pager top-bar'}, bulk), this.searching,
                this.table.node, this.told,
                h('div', {class: 'pager'}, this.prev, this.more, this.where)));
    }

    /* Shows what the address says. */
    update(query) {
        const filter = read(query);
        const same = JSON.stringify(filter) === JSON.stringify(this.filter);
        const cursor = query.get('cursor') ?? '';
        if (!same) {
            this.stack = [];
            this.chosen.clear();
            this.scope.value = 'some';
        }
        const at = this.stack.indexOf(cursor);
        if (visit.list) this.stack = [...visit.list.stack];
        else if (at >= 0) this.stack.length = at;
        else if (same && cursor && cursor !== this.cursor) this.stack.push(this.cursor);
        this.filter = filter;
        this.cursor = cursor;
        lastList = address(filter, cursor);
        this.form.set(filter);
        this.drawTabs();
        this.drawKinds();
        this.countTabs().catch((e) => this.fail(e));
        this.drawActions();
        /* After Back the same rows are there at once, and are then brought up to date. */
        const before = visit.list?.result;
        if (before) this.show(before, true);
        this.look(!before, before?.stopped ? before.calls : Infinity)
            .catch((e) => this.fail(e));
        if (query.get('find')) this.form.search.focus();
    }

    fail(e) {
        if (e.name === 'AbortError') return;
        this.told.hidden = false;
        this.told.textContent = e.message;
    }

    go(filter) {
        location.hash = address(filter, '');
        if (JSON.stringify(filter) === JSON.stringify(this.filter))
            this.look(true).catch((e) => this.fail(e));
    }

    back() {
        const to = this.stack.length ? this.stack.at(-1) : '';
        location.hash = address(this.filter, to);
    }

    forth() {
        if (this.next) location.hash = address(this.filter, this.next);
    }

    /* The counts are those of the group. So they are left out beside other filters,
     * whose lists hold fewer tasks. */
    mayShow({group}) {
        return group === this.filter.group_name
            && Object.keys(this.filter).every((name) => COUNTED_BESIDE.includes(name));
    }

    drawTabs() {
        const kept = this.mayShow(this.totals) && this.totals.kept;
        const number = (states) => [' ', h('span', {class: 'number'},
            !kept.complete && states.length === 1 && ENDED.includes(states[0]) && '≈',
            brief(states.reduce((n, status) => n + (kept[status.toLowerCase()] ?? 0), 0)))];
        const tab = (label, status) => {
            const here = (this.filter.status ?? '').toUpperCase().split(',').includes(status);
            return h('a', {href: address({...this.filter, status, kind: ''}, ''),
                'aria-current': here ? 'page' : null}, label,
            kept && number(status ? [status] : STATES));
        };
        refill(this.tabs, tab('All', ''), STATES.map((w) =>
            tab(w[0] + w.slice(1).toLowerCase(), w)));
    }

    drawKinds() {
        const {kinds, complete} = this.counts;
        const shows = kinds && this.mayShow(this.counts);
        refill(this.kinds, h('span', {class: 'muted tabs-name'}, 'Queued:'),
            Object.entries(KINDS).map(([kind, about]) => h('a', {title: about,
                href: address({...this.filter, status: 'QUEUED', kind}, ''),
                'aria-current': this.filter.kind?.split(',').includes(kind) ? 'page' : null},
            kind, shows && [' ', h('span', {class: 'number'},
                `${complete ? '' : '≈'}${brief(kinds[kind])}`)])));
    }

    async countStates() {
        const totals = {group: this.filter.group_name};
        if (!this.mayShow(totals)) return;
        const {groups, missing} = await overview(4000, this.ctx.signal);
        /* A group whose shard is away is not empty. */
        if (missing && totals.group && !groups.some((g) => g.group_name === totals.group)) return;
        await countKept(groups.filter((g) => !totals.group || g.group_name === totals.group),
            this.ctx.signal, totals);
        if (totals.group !== this.filter.group_name) return;
        this.totals = totals;
        this.drawTabs();
    }

    countTabs() {
        return Promise.all([this.countStates(), this.countKinds()]);
    }

    async countKinds() {
        const group = this.filter.group_name;
        if (group === this.counts.group && Date.now() < this.counts.rest) return;
        const told = await get('/kinds', {group_name: group}, this.ctx.signal);
        if (group !== this.filter.group_name) return;
        this.counts = {...told, group, rest: restUntil(told.scanned)};
        this.drawKinds();
    }

    drawActions() {
        const states = this.filter.kind ? ['QUEUED']
            : this.filter.status?.toUpperCase().split(',') ?? STATES;
        fill(this.actions, Object.entries(ACTIONS)
            .filter(([action]) => states.some((status) => fits(action, status)))
            .filter(([action]) => !['stop-run', 'resume'].includes(action) || this.filter.scheduled)
            .map(([action, a]) => button(a.label, 'admin', () => this.act(action),
                {class: a.warning ? 'small danger' : 'small'})));
    }

    /* Fills one page in at most `most` calls. `anew`: the reader asked for it, and
     * sees it grow. */
    async look(anew, most = Infinity) {
        this.loading?.abort();
        const mine = new AbortController();
        const signal = AbortSignal.any([mine.signal, this.ctx.signal]);
        this.loading = mine;
        this.table.node.setAttribute('aria-busy', 'true');
        let sum = {found: [], scanned: 0, calls: 0, next: this.cursor};
        try {
            do {
                const got = await get('/tasks', {...this.filter,
                    limit: PAGE - sum.found.length, cursor: sum.next}, signal);
                await noteHolds(got.tasks, signal);
                const found = [...sum.found, ...got.tasks];
                sum = {found, scanned: sum.scanned + (got.scanned ?? 0),
                    calls: sum.calls + 1, next: got.cursor ?? null,
                    age: sum.age || ageNote(madeAt(got)),
                    stopped: Boolean(got.cursor) && found.length < PAGE};
                if (anew) this.showProgress(sum);
            } while (sum.stopped && sum.calls < most);
            if (anew) say(`${some(sum.found.length)} on this page`);
            else this.show(sum, false);
        } catch (e) {
            if (signal.aborted) return;
            /* The rows of another filter must not pass for the answer. */
            if (anew && !sum.calls) this.show({...sum, next: null}, true);
            throw e;
        } finally {
            if (this.loading === mine) {
                this.loading = null;
                this.searching.hidden = true;
                this.table.node.removeAttribute('aria-busy');
            }
        }
    }

    showProgress(sum) {
        this.show(sum, true);
        this.searching.hidden = !sum.stopped;
        this.progress.textContent = `Searching: ${count(sum.found.length)} found among ${
            count(sum.scanned)}…`;
    }

    stop() {
        this.loading?.abort();
        this.more.focus({preventScroll: true});
    }

    show(result, anew) {
        this.result = result;
        notice(result.found);
        this.table.show(result.found, {anew});
    }

    drawn() {
        const {scanned, next, stopped, calls} = this.result;
        const found = this.table.items;
        /* The next page begins behind the rows that the reader sees. */
        if (this.table.news.hidden) this.next = next;
        this.items = found;
        visit.list = {stack: [...this.stack], result: {...this.result, found, next: this.next}};
        this.live.disabled = Boolean(this.cursor) || stopped || calls > CALLS_MAX;
        this.live.indeterminate = this.live.disabled;
        this.prev.disabled = !this.cursor;
        this.prev.textContent = this.stack.length ? '‹ Previous' : '‹ To the first';
        this.more.disabled = !this.next;
        this.more.textContent = this.next && found.length < PAGE
            ? 'Search on ›' : 'Next ›';
        this.told.hidden = found.length > 0;
        this.told.textContent = this.next
            ? `Nothing among the ${count(scanned)} looked at so far.`
            : 'No task matches.';
        this.where.textContent = `Page ${this.stack.length + 1}: ${some(found.length)}`
            + (scanned > found.length ? ` of ${count(scanned)} looked at` : '')
            + (this.result.age ?? '');
        this.drawChosen();
    }

    choose(task, box) {
        if (box.checked) this.chosen.set(keyOf(task), task);
        else this.chosen.delete(keyOf(task));
        box.closest('tr').classList.toggle('chosen', box.checked);
        this.drawChosen();
    }

    chooseAll(on) {
        for (const box of this.table.body.querySelectorAll('.pick input'))
            if (box.checked !== on) box.click();
    }

    drawChosen() {
        const n = this.chosen.size;
        const here = (this.items ?? []).filter((t) => this.chosen.has(keyOf(t))).length;
        this.scope.options[0].textContent = n ? `the ${count(n)} selected` : 'the selected';
        this.head.checked = here > 0 && here === this.items.length;
        this.head.indeterminate = here > 0 && here < this.items.length;
    }

    async act(action) {
        const all = this.scope.value === 'all';
        if (!all && !this.chosen.size) {
            toast('Select tasks first, or choose “all that match”.', true);
            return;
        }
        const filter = {...this.filter, ...this.form.unsent()};
        const did = all ? await actOnAll(action, filter)
            : await actOnSome(action, [...this.chosen.values()]);
        if (!did) return;
        if (all && JSON.stringify(filter) !== JSON.stringify(this.filter)) this.go(filter);
        this.chosen.clear();
        this.scope.value = 'some';
        this.table.rows.clear();
        this.counts.rest = 0;
        forgetCounts(this.ctx.signal);
        await Promise.all([this.look(true), this.countTabs()]);
    }

    /* Again by itself, but not under a reader's hands. */
    again() {
        if (!this.live.checked || this.live.disabled || this.loading || this.chosen.size
            || document.querySelector('dialog[open]')) return null;
        return Promise.all([this.look(false), this.countTabs()]);
    }
}

export function page(ctx) {
    const list = new List(ctx);
    list.update(ctx.query);
    let first = true;
    ctx.every(4000, async () => {
        if (!first) await list.again();
        first = false;
    });
    return (query) => list.update(query);
}
