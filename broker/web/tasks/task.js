/* SPDX-License-Identifier: MIT */
/* One task: what it is, what became of it, why it does not run, and what can be
 * done about it. Its output follows while it runs. */
import {h, redraw, toast} from '../base/dom.js';
import {get, overview, seg} from '../base/api.js';
import {ACTIONS, actOnOne, fits, undoWork} from '../widgets/actions.js';
import {copy, edit} from './edit.js';
import {happened} from './events.js';
import {count, duration, pretty, short, tasks as some, time, visible} from '../base/format.js';
import {graph} from './graph.js';
import {ENDED, badge, button, facts, groupLink, isSchedule, limitLinks, moment, nextRun, text,
    waits, when} from '../widgets/parts.js';
import {largeResult} from './large_result.js';
import {sessionCard, sessionsOf} from './sessions.js';
import {signalOne} from './signal.js';
import {Steps, refLink} from './steps.js';
import {Stream} from './stream.js';
import {Tail} from './tail.js';
import {noteHolds} from '../widgets/holds.js';
import {liftButton} from '../widgets/remedies.js';
import {Table} from '../widgets/table.js';
import {lastList} from './tasks.js';
import {apart, lastLine, traceback} from '../widgets/traceback.js';
import {mayRunNow} from '../widgets/waits.js';

const TEXT_MAX = 400000; /* characters of output that are shown */

/* Text of a run; the end is what matters. */
function shownText(value) {
    const all = visible(value);
    return all.length <= TEXT_MAX ? all
        : `… ${count(all.length - TEXT_MAX)} characters before …\n${
            all.slice(-TEXT_MAX)}`;
}

function block(title, value) {
    if (value === undefined || value === null || value === '') return null;
    return h('section', {class: 'card'}, h('h2', null, title),
        h('pre', {tabindex: 0, 'aria-label': title}, value));
}

function copyButton(id) {
    return h('button', {type: 'button', class: 'small', on: {click: async () => {
        try {
            await navigator.clipboard.writeText(id);
            toast('The id was copied.');
        } catch {
            toast('The browser does not let the page copy; the id is in the address.',
                true);
        }
    }}}, 'Copy', h('span', {class: 'unseen'}, ' the id'));
}

/* Which actions make sense for it as it is now. */
function fitting(task) {
    return Object.keys(ACTIONS).filter((name) => fits(name, task.status)
        && (!['stop-run', 'resume'].includes(name) || isSchedule(task))
        && !Object.entries(ACTIONS[name].skips).some(([key, value]) => task[key] === value));
}

function progressOf(task) {
    const p = task.progress;
    if (!p || ENDED.includes(task.status)) return null;
    const known = p.percent !== null && p.percent !== undefined;
    return h('div', {class: 'notice'}, h('progress', {max: 100,
        value: known ? String(p.percent) : null, 'aria-label': 'Progress'}),
    h('span', null, known ? `${Math.round(p.percent)} %  ` : '', text(p.text, 200)));
}

/* Fields that are shown apart, or are known by the heading. */
const APART = new Set(['id', 'function', 'status', 'args', 'vars', 'result', 'output',
    'state', 'error', 'runs', 'progress', 'group_name', 'task_name', 'start_time', 'stop_time',
    'next_run_time', 'last_run_time', 'times_run', 'times_failed', 'worker', 'reason',
    'tags', 'cut', 'locked', 'queued_time', 'error_class', 'caller', 'kind', 'limits', 'hold',
    'result_bytes']);

const SECONDS = new Set([
    // begin generated: seconds
    'timeout', 'period', 'retry_delay', 'retry_max_delay', 'result_ttl', 'sync_output',
    'unique_for', 'failed_ttl',
    // end generated: seconds
]);

function options(task) {
    const value = (name, v) => {
        if (SECONDS.has(name)) return duration(v);
        return typeof v === 'string' ? text(v, 300)
            : h('code', null, short(JSON.stringify(v), 300));
    };
    const rest = Object.entries(task).filter(([name, v]) => !APART.has(name)
        && JSON.stringify(v) !== '{}'
        && v !== null && v !== '' && v !== false && !(Array.isArray(v) && !v.length));
    return facts(rest.map(([name, v]) => [name.replaceAll('_', ' ')
        .replace(/^./, (c) => c.toUpperCase()), value(name, v)]));
}

function allFacts(task) {
    return facts([
        ['Id', [h('span', {class: 'mono'}, task.id), ' ', copyButton(task.id)]],
        ['Group', groupLink(task.group_name)],
        ['Limits', task.limits?.length > 0 && limitLinks(task, true)],
        ['Trace id', Boolean(task.traceparent)
            && h('span', {class: 'mono'}, text(task.traceparent.split('-')[1]))],
        ['Kind', Boolean(task.kind) && task.kind],
        ['Workflow', task.caller && refLink(task.caller)],
        ['Label', task.task_name !== task.function && text(task.task_name)],
        ['Tags', task.tags?.length > 0 && task.tags.map((tag) => [h('a', {class: 'chip',
            href: `#/tasks?tag=${seg(tag)}`}, text(tag, 60)), ' '])],
        ['Queued', moment(task.queued_time)],
        ['Not before', moment(task.start_time)],
        ['Not after', task.stop_time && moment(task.stop_time)],
        ['Next run', waits(task) && nextRun(task, moment)],
        ['Last run', task.last_run_time && moment(task.last_run_time)],
        ['Runs', [task.times_run > 0 && `${count(task.times_run)} succeeded`,
            task.times_failed > 0 && `${count(task.times_failed)} failed`]
            .filter(Boolean).join(', then ')],
        ['Worker', task.worker && text(task.worker)],
        ['Exception', task.error_class && text(task.error_class, 300)],
        ['Encrypted', task.locked && text(task.locked, 300)],
        ['Reason', task.reason && !task.error?.includes(task.reason)
            && text(task.reason, 600)],
    ].filter(([, v]) => v !== false));
}

/* Marks the runs whose error stands further up on the page. A run that has failed like a
 * later one has no output, so only its message can be compared. */
function markRepeats(task) {
    const seen = new Set([apart(task).whole, task.error]);
    return (task.runs ?? []).map((run) => {
        const {whole} = apart(run);
        const repeated = seen.has(whole);
        seen.add(whole).add(run.error);
        return {...run, repeated};
    });
}

function runsTable() {
    return new Table('Runs, newest first', [
        {label: 'State', cell: (r) => badge(r.status)},
        {label: 'Started', head: true, cell: (r) => when(r.start_time)},
        {label: 'Duration', class: 'num', cell: (r) => (r.start_time && r.stop_time ? duration(
            (Date.parse(r.stop_time) - Date.parse(r.start_time)) / 1000) : '–')},
        {label: 'Worker', class: 'opt', cell: (r) => [text(r.worker.split('+')[0], 60),
            r.release && h('span', {class: 'sub'}, 'release ', text(r.release))]},
        {label: 'Run id', class: 'opt mono', cell: (r) => r.run_id.split('@')[1] ?? ''},
        {label: 'Outcome', class: 'wordy', cell: (r) => [r.error
            && (r.repeated ? h('span', {class: 'muted'}, 'The error shown above')
                : traceback(r)),
        runDetails(r)]},
    ], {key: (r) => `${r.run_id} ${r.start_time ?? r.stop_time}`});
}

function runDetails(r) {
    const parts = [['Output', r.output && shownText(apart(r).output)],
        ['Result', r.result !== null && r.result !== undefined && pretty(r.result)],
        ['Evidence', r.evidence && pretty(r.evidence)]].filter(([, v]) => v);
    if (!parts.length) return r.error ? null : '–';
    return h('details', null, h('summary', null, parts.map(([name]) => name).join(', ')),
        parts.map(([name, v]) => [h('h3', null, name), h('pre', {tabindex: 0,
            'aria-label': `${name} of the run`}, v)]));
}

/* The time, with its day only if that is not today. */
function clockTime(at) {
    const all = time(at, true);
    const today = time(new Date().toISOString()).slice(0, 10);
    return h('time', {datetime: at, title: `${all} (${at})`, class: 'nowrap'},
        all.startsWith(today) ? all.slice(11) : all);
}

/* Without the group's events, the timeline has only the queueing and the runs that are kept. */
function timeline(told, {error, queued_time: at, group_name: group}) {
    const queued = !told.complete && at ? [{verb: 'queue_task', status: 'QUEUED', at}] : [];
    return [h('ol', {class: 'timeline'}, [...queued, ...told.events].map((e) => h('li', {
        class: /^[A-Z]+$/.test(e.status ?? '') ? e.status : ''},
    badge(e.status), ' ', h('b', null, text(happened(e), 60)), ' ',
    e.text && e.text !== error && text(lastLine(e.text), 300),
    h('div', {class: 'when'}, clockTime(e.at), e.worker && [' · ', text(e.worker, 60)])))),
    !told.complete && h('p', {class: 'muted'}, 'This shows the latest runs. It shows every '
        + 'change of state only for as long as the group ', groupLink(group), ' keeps events.')];
}

class View {
    constructor(ctx) {
        this.ctx = ctx;
        /* An id alone is looked up in every group. */
        [this.id, this.group] = [...ctx.params].reverse();
        this.path = `/tasks/${seg(this.id)}`;
        this.fields = {group_name: this.group};
        this.texts = {}; /* what stands where, so that it is drawn only when it changed */
        for (const name of ['state', 'tools', 'progress', 'why', 'hold', 'facts', 'args', 'vars',
            'result', 'saved', 'error', 'time', 'graph', 'options', 'sessions'])
            this[name] = h(name === 'state' || name === 'tools' ? 'span' : 'div');
        this.tools.className = 'row';
        this.knownSessions = new Map();
        this.output = new Tail('Output');
        this.stream = new Stream(ctx.signal);
        this.runs = runsTable();
        this.steps = new Steps(() => this.look());
        this.heading = ctx.head(short(this.id, 40), this.state, this.tools);
        this.build();
    }

    build() {
        const card = (title, node) => h('section', {class: 'card'},
            h('h2', null, title), node);
        this.runsCard = h('section', {class: 'card flush', hidden: true},
            h('h2', null, 'Runs'), this.runs.node);
        this.lineage = card('Dependencies', this.graph);
        this.lineage.hidden = true;
        this.body = h('div');
        this.ctx.root.append(this.body);
        this.body.append(this.progress, this.why, this.hold, this.error, this.steps.node,
            this.stream.node,
            h('div', {class: 'grid two gap'}, card('Task', [this.facts,
                h('details', null, h('summary', null, 'Options'), this.options)]),
                card('History', this.time)),
            this.output.node, this.result, this.saved, this.sessions,
            h('div', {class: 'grid two'}, this.args, this.vars), this.lineage,
            this.runsCard);
    }

    /* Draws a part if what it shows is new. Returns false if the reader holds it. */
    put(name, value, make) {
        const text = JSON.stringify(value) ?? '';
        if (this.texts[name] !== text && redraw(this[name], make())) this.texts[name] = text;
        return this.texts[name] === text;
    }

    show(task) {
        this.task = task;
        this.body.hidden = false;
        this.group = task.group_name;
        const title = short(task.function, 60);
        if (this.heading.textContent !== title) this.heading.textContent = title;
        document.title = `${title} · ${task.status} · Stint`;
        this.put('state', task.status, () => badge(task.status));
        this.showTools(task);
        this.put('hold', task.hold, () => task.hold && h('p', {class: 'notice warn'}, 'The limit ',
            text(task.hold.limit), ` is ${task.hold.words}. `,
            liftButton(task.group_name, task.hold.limit, () => this.look())));
        this.put('progress', task.progress, () => progressOf(task));
        this.put('error', apart(task).whole, () => task.error && h('section', {class: 'card'},
            h('h2', null, 'Error'), traceback(task)));
        this.put('facts', {...task, output: '', runs: '', at: Math.floor(Date.now() / 5000)},
            () => allFacts(task));
        this.put('options', {...task, output: '', runs: ''}, () => options(task));
        this.put('args', task.args, () => task.args?.length > 0
            && block('Arguments', pretty(task.args)));
        this.put('vars', task.vars, () => Object.keys(task.vars ?? {}).length > 0
            && block('Named arguments', pretty(task.vars)));
        this.put('result', [task.result, task.result_bytes], () => task.result_bytes ? largeResult(task)
            : task.result !== null && task.result !== undefined && block('Result', pretty(task.result)));
        this.put('saved', task.state, () => task.state !== undefined
            && block('Saved state', pretty(task.state)));
        this.runs.show(markRepeats(task));
        this.runsCard.hidden = !task.runs?.length;
        this.output.show(shownText(apart(task).output));
    }

    showTools(task) {
        this.put('tools', [task.status, task.disabled, this.steps.mayUndo(task)], () => this.buttons(task));
    }

    buttons(task) {
        return [...fitting(task).map((name) => button(ACTIONS[name].label, 'admin',
            async () => {
                if (name === 'run-now' && !await mayRunNow(task)) return;
                const done = await actOnOne(name, task);
                if (done === 'delete') location.hash = lastList;
                else if (done) await this.look();
            }, {class: ACTIONS[name].warning ? 'danger' : ''})),
        this.steps.mayUndo(task) && button('Undo…', 'admin', async () => {
            if (await undoWork(task)) await this.look();
        }, {class: 'danger'}),
        waits(task) && button('Edit…', 'admin', async () => {
            if (await edit(this.task)) await this.look();
        }),
        !ENDED.includes(task.status) && !task.broadcast && button('Signal…', 'queue',
            async () => {
                if (await signalOne(task)) await this.look();
            }),
        task.args !== null && button('Queue again…', 'queue', () => copy(this.task))];
    }

    /* Takes away what was shown of a task that is not there. Returns the error to show instead. */
    async showMissing(problem) {
        this.stream.close();
        this.body.hidden = true;
        this.put('tools', null, () => null);
        this.put('state', null, () => this.task && badge('DELETED'));
        document.title = `${this.heading.textContent} · Stint`;
        const {groups} = await overview(10000, this.ctx.signal);
        const archived = groups.find((g) => g.unarchived !== undefined && g.group_name === (this.group ?? g.group_name));
        if (this.task) problem.message = 'This task has been deleted';
        if (archived) {
            problem.message += `. The group ${archived.group_name} has an archive, so look there: `
                + `stint archive FOLDER --find ${this.id}`;
        }
        return problem;
    }

    async look() {
        const {signal} = this.ctx;
        const task = await get(this.path, {...this.fields, output: 1, runs: 1}, signal).catch(async (e) => {
            throw e.status === 404 ? await this.showMissing(e) : e;
        });
        await noteHolds([task], signal);
        this.show(task);
        /* It may be long: only when something happened. */
        const runs = (task.runs ?? []).map((r) => r.run_id + r.status);
        const state = JSON.stringify([task.status, task.next_run_time, task.reason === 'undoing', runs]);
        this.stream.look(task, state);
        await this.steps.look(task, state, `${this.path}/steps`, signal);
        this.showTools(task);
        const told = waits(task) || task.reason === 'being stopped' || this.steps.concernUndos()
            ? await get(`${this.path}/why`, this.fields, signal) : null;
        this.put('why', told && [told.reason, told.ahead], () => told && h('p',
            {class: 'notice'}, waits(task) && h('b', null, 'Why it does not run: '),
            text(told.reason, 600), told.ahead > 0
                && ` ${some(told.ahead)} ahead of it`,
            told.about_s > 0 && `, about ${duration(told.about_s)}`));
        if (state === this.state_told) return;
        const past = await get(`${this.path}/timeline`, this.fields, signal);
        if (this.put('time', [past, task.error], () => timeline(past, task)))
            this.state_told = state;
    }

    async lookAround() {
        const {nodes} = await get(`${this.path}/graph`, this.fields, this.ctx.signal)
            .catch((e) => (e.status === 404 ? {} : Promise.reject(e))); /* look() says that. */
        if (!nodes) return;
        this.put('graph', nodes, () => graph(nodes, {id: this.id,
            group_name: this.group}));
        this.lineage.hidden = !this.graph.firstChild;
    }

    async lookAtSessions() {
        if (this.task.status === this.sessionsAt?.status && Date.now() < this.sessionsAt.until) return;
        this.sessionsAt = {status: this.task.status, until: Date.now() + 5000};
        const all = await sessionsOf(this.task, this.knownSessions, this.ctx.signal);
        this.put('sessions', all, () => all.map((one) => sessionCard(one, this.task)));
    }
}

export function page(ctx) {
    const view = new View(ctx);
    ctx.every(1000, async () => {
        await view.look();
        await view.lookAtSessions();
    });
    ctx.every(5000, () => view.lookAround());
}
