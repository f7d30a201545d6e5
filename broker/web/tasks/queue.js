/* SPDX-License-Identifier: MIT */
/* A form that queues a task. The server judges every field and says what is
 * wrong at the field itself; nothing is decided twice here. */
import {h} from '../base/dom.js';
import {get, may, session} from '../base/api.js';
import {input, refusal, sendingForm, valuesOf} from '../widgets/form.js';
import {queuer} from '../widgets/once.js';
import {field, select} from '../widgets/parts.js';
import {readJson, readNumber} from '../base/values.js';

const box = (name, label) => h('label', {class: 'check'},
    h('input', {type: 'checkbox', name}), label);

/* How the text of a field becomes the value that is sent. */
const KINDS = {
    // begin generated: kinds
    args: 'json', vars: 'json', timeout: 'number', repeats: 'number', period: 'number',
    retry_failed: 'number', retry_delay: 'number', retry_backoff: 'number',
    retry_max_delay: 'number', priority: 'number', result_ttl: 'number',
    max_crashes: 'number', depends_on: 'words', sync_output: 'number', tags: 'words',
    limits: 'words', unique_for: 'number', context: 'json', failed_ttl: 'number',
    costs: 'json',
    // end generated: kinds
};

/* Returns undefined for an empty field. Throws a sentence for a wrong one. */
export function valueOf(control) {
    if (control.type === 'checkbox') return control.checked || undefined;
    const text = control.value.trim();
    if (text === '') return undefined;
    switch (KINDS[control.name]) {
    case 'json': return readJson(text);
    case 'number': return readNumber(text);
    case 'words': return text.split(/[\s,]+/).filter((w) => w !== '');
    default: return text;
    }
}

function basics() {
    return h('fieldset', null, h('legend', null, 'What'), h('div', {class: 'fields'},
        field('Function', input('function', {'aria-required': 'true', list: 'functions'})),
        field('Group', input('group_name', {placeholder: 'main', list: 'groups'})),
        field('Label', input('task_name'), {hint: 'default: the function'}),
        field('Id', input('id'), {hint: 'a second task with it is refused'}),
        field('Batch', input('batch')),
        field('After batch', input('after_batch')),
        field('Tags', input('tags'), {hint: 'words, with commas'})),
    h('div', {class: 'grid two'},
        field('Arguments', h('textarea', {name: 'args', rows: 4,
            placeholder: '[1, "two"]', spellcheck: 'false'}), {hint: 'a JSON array'}),
        field('Named arguments', h('textarea', {name: 'vars', rows: 4,
            placeholder: '{"size": "800x600"}', spellcheck: 'false'}),
        {hint: 'a JSON object'})));
}

function times() {
    return h('fieldset', null, h('legend', null, 'When'), h('div', {class: 'fields'},
        field('Not before', input('start_time', {placeholder: 'now'}),
            {hint: 'now, +45s, +2h, RFC 3339'}),
        field('Not after', input('stop_time'), {hint: 'EXPIRED if it did not start'}),
        field('Cron expression', input('cronline', {placeholder: '30 6 * * 1-5'})),
        field('Time zone', input('timezone', {placeholder: 'UTC'})),
        field('Make up for missed runs', select('missed',
            [['', 'one'], ['all', 'all'], ['none', 'none']], '')),
        field('Repeats', input('repeats', {placeholder: '1'}),
            {hint: 'successful runs; 0: without end'}),
        field('Period, s', input('period', {placeholder: '60'})),
        field('Priority', input('priority', {placeholder: '0'}), {hint: 'higher goes first'}),
        field('Depends on', input('depends_on'), {hint: 'ids, with commas'})),
    h('p', {class: 'row'}, box('immediate', 'Ahead of all of its priority'),
        box('disabled', 'Disabled until it is enabled'),
        box('broadcast', 'Once on every live worker')));
}

function rest() {
    return h('fieldset', null, h('legend', null, 'How'), h('div', {class: 'fields'},
        field('Timeout of a run, s', input('timeout', {placeholder: '60'})),
        field('Tries after a failure', input('retry_failed', {placeholder: '0'}), {hint: '-1: without end'}),
        field('Delay of a try, s', input('retry_delay')),
        field('Factor of the delay', input('retry_backoff', {placeholder: '1'})),
        field('Publish output every, s', input('sync_output', {placeholder: '0'}), {hint: '0: at the end'}),
        field('Limits', input('limits'), {hint: 'NAME or NAME/KEY, with commas'}),
        field('Costs', input('costs'), {hint: 'JSON, such as {"llm": 1800}'}),
        field('Unique key', input('unique')),
        field('Unique for, s', input('unique_for'),
            {hint: 'default: until it has ended'}),
        field('If a task has the key', select('on_duplicate', [['', 'keep that task'],
            ['refuse', 'refuse this one'], ['replace', 'replace that task']], '')),
        field('Keep the result, s', input('result_ttl', {placeholder: '86400'})),
        field('Keep a failure, s', input('failed_ttl', {placeholder: '1209600'}))));
}

export function page(ctx) {
    const queue = queuer('/tasks');
    const send = h('button', {type: 'submit', class: 'main'}, 'Queue it');
    const form = sendingForm([basics(), times(), rest()], h('div', {class: 'row'}, send), () => {
        const task = valuesOf(form.querySelectorAll('[name]'), valueOf);
        if (!task.function) throw refusal({function: 'Which function?'});
        return queue(task, task.group_name ?? 'main');
    });
    ctx.head('Queue a task');
    if (!may('queue')) {
        ctx.root.append(h('p', {class: 'notice warn'}, 'This needs the role queue; you '
            + `have ${session?.role ?? 'none'}.`));
        send.disabled = true;
    }
    const groups = h('datalist', {id: 'groups'});
    const functions = h('datalist', {id: 'functions'});
    ctx.root.append(form, groups, functions);
    const group = ctx.query.get('group_name');
    if (group) form.elements.group_name.value = group;
    suggest(groups, functions, ctx.signal).catch(() => {});
}

/* Names that are known, as suggestions. */
async function suggest(groups, functions, signal) {
    const [found, fleet] = await Promise.all([get('/groups', null, signal),
        get('/workers', null, signal)]);
    groups.append(...found.groups.map((g) => h('option', {value: g.group_name})));
    const known = new Set(fleet.workers.flatMap((w) =>
        String(w.functions ?? '').split(',')).filter((w) => w !== ''));
    functions.append(...[...known].slice(0, 500).map((f) => h('option', {value: f})));
}
