// SPDX-License-Identifier: MIT
// Says why a task does not run. The script why chooses the reasons. This module tells
// it about the workers, looks up what it cannot see in its own group, and joins the
// sentences of schema/reasons.toml.
'use strict';
const {StintError} = require('../base/errors.js');
const {groupOfPart} = require('../base/ids.js');
const {span, timeWrite} = require('../base/time.js');
const {memory} = require('../connection/testing_switch.js');
const {firstCause} = require('./graph.js');
const {hasEnded, stateRead, stepsRead} = require('./status.js');
const {SENTENCES} = require('./why_sentences.js');

/** @typedef {import('../connection/scripts.js').Caller} Caller */

/** @param {string} value
 * @param {string} form */
function formatted(value, form) {
    if (form.includes('|'))
        return `${value} ${form.split('|')[value === '1' ? 0 : 1]}`;
    if (form === 'span')
        return span(Number(value));
    if (form === 'time')
        return timeWrite(Number(value));
    return form === 'phrase' && Object.hasOwn(SENTENCES, value) ? SENTENCES[value] : value;
}

/** A value with the format `parents` must be the finished text.
 * @param {string} name
 * @param {Record<string, unknown>} values
 * @returns {string} */
function sentence(name, values) {
    if (!Object.hasOwn(SENTENCES, name))
        return sentence('unknown_reason', {name});
    return SENTENCES[name].replace(/\{(\w+):?([^}]*)\}/g,
        (_, key, form) => formatted(String(values[key] ?? ''), form));
}

/** @param {object} client
 * @param {Caller} caller
 * @param {string} ref PART/ID of a task, or PART/@NAME of a batch */
async function parentText(client, caller, ref) {
    const [part, id] = ref.split('/');
    if (id.startsWith('@'))
        return client.batch(id.slice(1)).then(
            (b) => sentence(b.status === 'open' ? 'parent_open_batch' : 'parent_batch',
                            {...b, ended: b.total - b.pending}),
            () => sentence('parent_unknown_batch', {batch: id.slice(1)}));
    const status = await caller.call('task_status', part, ['there', id]).then(
        (reply) => reply[2] === '' ? 'GONE' : stateRead(reply[1]).status, () => '?');
    return sentence('parent_task', {task: `${groupOfPart(part)}/${id}`, status});
}

/** @param {string[]} reason its name, and then the name and text of each value
 * @returns {Record<string, string>} */
const valuesOf = ([, ...pairs]) =>
    Object.fromEntries(pairs.flatMap((text, i) => i % 2 ? [[pairs[i - 1], text]] : []));

/** @param {object} client
 * @param {Caller} caller
 * @param {string[]} reason
 * @param {Record<string, string>} known the values that the script does not have */
async function reasonText(client, caller, reason, known) {
    const values = {...known, ...valuesOf(reason)};
    if (values.parents)
        values.parents = (await Promise.all(values.parents.split(' ').map(
            (ref) => parentText(client, caller, ref)))).join(', ');
    return sentence(reason[0], values);
}

/** Returns what the script asks about the workers, and the values for the sentence
 * about a trouble.
 * @param {any[]} fleet
 * @param {string} group
 * @param {string} fn
 * @param {string} holder */
function fleetRead(fleet, group, fn, holder) {
    const serving = fleet.filter((w) => w.status !== 'DEAD' &&
        w.groups.split(',').includes(group));
    const knowing = serving.filter((w) => w.functions.split(',').includes(fn));
    const active = knowing.filter((w) => w.status === 'ACTIVE');
    const troubled = serving.filter((w) => w.troubles.length > 0)
        .sort((a, b) => a.name < b.name ? -1 : 1);
    const sum = (count) => active.reduce((n, worker) => n + count(worker), 0);
    const hasDied = fleet.some((w) => w.name === holder && w.status === 'DEAD');
    return {facts: [knowing.length, active.length, sum((w) => w.concurrency),
                    sum((w) => Math.min(w.busy, w.concurrency)),
                    troubled.length, hasDied ? holder : ''].map(String),
            trouble: {troubled_worker: troubled[0]?.name,
                      trouble: troubled[0]?.troubles.join('; ')}};
}

/** Returns a blank and the sentence about the first cause, if there is more to say than
 * that a parent is running.
 * @param {object} client
 * @param {Caller} caller
 * @param {string} ref PART/ID */
async function causeText(client, caller, ref) {
    const {path, phrase, awaited, fn, detail} = await firstCause(caller, ref);
    if (path.length === 0 || (path.length === 1 && phrase === 'cause_running'))
        return '';
    const name = ['parent', 'grandparent', 'ancestor'][Math.min(path.length, 3) - 1];
    return ` ${sentence(awaited ? phrase : `caused_by_${name}`, {
        parent: path[0], first: path.at(-1), between: path.length - 2, awaited,
        cause: sentence(phrase, {fn, detail})})}${
        phrase === 'cause_retry' ? await failureText(client, path.at(-1)) : ''}`;
}

/** Returns a blank and the sentence about the error of a task, if it can be read.
 * @param {object} client
 * @param {string} ref GROUP/ID */
async function failureText(client, ref, name = 'caused_by_failure') {
    const [group, id] = ref.split('/');
    const task = await client.taskStatus(id, {group, output: true}).catch(() => null);
    return task?.error
        ? ` ${sentence(name, {outcome: outcomeText(task.error)})}` : '';
}

/** Returns the sentences about how many steps have failed, and about the error of one, if it can be
 * read and has not been said.
 * @param {any[]} steps @param {string} name @param {string} said */
function failedSteps(steps, name, said) {
    const count = steps.filter((step) => step.status === 'FAILED').length;
    const error = steps.find((step) => step.name === name)?.error ?? '';
    return [...count > 1 ? [sentence('steps_failed', {count})] : [],
            ...said.includes(error) ? [] : [sentence('step_error', {step: name, outcome: outcomeText(error)})]];
}

/** Ends the sentence about an ended task.
 * @param {string} reason */
function outcomeText(reason) {
    return `${reason && `: ${reason}`}${/[.!?\n]$/.test(reason) ? '' : '.'}`;
}

/** @param {object} client
 * @param {Caller} caller
 * @param {string} part
 * @param {string} id */
async function whyRead(client, caller, part, id) {
    const ask = (facts) => caller.call('why', part, [id, 'reasons', ...facts]).catch((err) => {
        throw err.code === 'NOTFOUND' ? new StintError('NOTFOUND', `there is no task ${id}`) : err;
    });
    const group = groupOfPart(part), known = {group, outcome: ''};
    let reply = await ask([]);
    if (reply[1] === 'FLEET') {
        const fleet = memory.active ? [memory.active.described(group)] : await client.workers();
        const {facts, trouble} = fleetRead(fleet, group, reply[2], reply[3]);
        Object.assign(known, trouble);
        reply = await ask(facts);
    }
    const [, status, ahead, ended, reasons] = reply;
    if (!Array.isArray(reasons))
        throw new StintError('PROTOCOL',
            'Stint\'s functions in Redis give no reasons: run stint library load');
    if (hasEnded(status))
        known.outcome = outcomeText((await client.taskStatus(id, {group})).reason);
    const sentences = await Promise.all(reasons.map(async (reason) =>
        await reasonText(client, caller, reason, known) +
        (/_(parents|children)$/.test(reason[0])
            ? await causeText(client, caller, `${part}/${id}`) : '')));
    for (const {step} of reasons.map(valuesOf).filter((values) => values.with_error))
        sentences.push(...failedSteps(await stepsRead(caller, part, id).catch(() => []), step, known.outcome));
    const error = sentences.length === reasons.length && reasons.some(([name]) => /(retry|failure)_due$/.test(name))
        ? await failureText(client, `${group}/${id}`, 'run_error') : '';
    return {id, status, reason: sentences.join(' ') + error, ahead: ahead ? Number(ahead) : null,
            about_s: ended ? Math.round(ahead * 600 / ended) / 10 : null};
}

module.exports = {whyRead};
