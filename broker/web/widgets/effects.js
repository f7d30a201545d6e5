/* SPDX-License-Identifier: MIT */
/* Puts into words what Redis says that an action would do. lua/acting/effects.lua has the rules. */
import {h} from '../base/dom.js';
import {get, post, seg} from '../base/api.js';
import {count, short, shortId, tasks} from '../base/format.js';
import {owedOf} from './undos.js';

const UNDOS_NAMED = 5;

/* The sentences, the gravest first. [a|b] is a for one task, and b for several. TASK, FLOW and CHILD
 * become the subject, and STEPS the steps whose undos those tasks owe. */
const SENTENCES = {
    repeats_undone: 'FLOW [has|have] undone [its|their] work, so all [its|their] steps run again.',
    child_repeats_undone: 'CHILD [has|have] undone [its|their] work, so all [its|their] steps run again.',
    repeats_steps: 'FLOW [has|have] completed, so all [its|their] steps run again.',
    starts_over: 'FLOW start[s|] over, so all [its|their] steps run again, also the completed ones, with new children.',
    forgets_state: 'TASK forget[s|] [its|their] saved state.',
    lone_child: 'TASK [is a child|are children] whose workflow has gone on, and may have undone or replaced the work.',
    session_changed: 'FLOW can only start over, because [its session has|their sessions have] changed meanwhile.',
    owes_undos: 'FLOW cannot be deleted before a stop has undone these steps: STEPS. Stop [it|them] first.',
    owing_child_undoes: 'Of those, CHILD [is|are] stopped with [its|their] workflow, and so undo[es|] STEPS.',
    undoes_after_step: 'FLOW [lets its|let their] running step end, and undo[es|] these steps: STEPS.',
    undoes: 'FLOW undo[es|] these steps: STEPS.',
    child_undoes: 'CHILD undo[es|] these steps: STEPS.',
    child_stays: 'CHILD [has|have] ended, and [is|are] kept because nobody has undone these steps: STEPS.',
    goes_on_undoing: 'FLOW go[es|] on undoing these steps: STEPS.',
    goes_on: 'TASK go[es|] on where [it has|they have] stopped, and repeat[s|] no completed step.',
    keeps_failure: 'FLOW keep[s|] the failure of a step, because later steps may have undone the work.',
    cannot_reset: 'FLOW owe[s|] undos, and so cannot start over.',
    is_ending: 'FLOW [is|are] ending already, and go[es|] on with that.',
    cancelled: 'TASK [is|are] running, and [is|are] cancelled: a program gets SIGTERM, then SIGKILL.',
    refused: 'TASK [has|have] a state in which this cannot be done.',
    child_stopped: 'CHILD [is|are] stopped.',
    child_deleted: 'CHILD that [has|have] ended [is|are] deleted.',
    child_requeued: 'CHILD that [has|have] not completed [is|are] requeued.',
    dependent_fails: 'NUMBER dependent task[|s] fail[s|].',
    caller_may_fail: 'NUMBER waiting workflow[|s] get[s|] the failure. A workflow that does not catch it fails, '
        + 'and undoes its work.',
};
const GRAVE = /undone|undoes|repeats|starts_over|forgets|lone|owes|session/;

/* Asks for the effects on these tasks. It changes nothing. `choices` are the options of a requeue. */
export const foresee = (action, chosen, choices) => post('/tasks/actions',
    {action, ids: chosen.map((task) => `${task.group_name}/${task.id}`), dry_run: true, effects: true, ...choices});

/* Adds the effects of a further answer to `sum`. */
export function addEffects(sum, more = {}) {
    for (const [name, {tasks: n, first}] of Object.entries(more))
        sum[name] = {tasks: n + (sum[name]?.tasks ?? 0), first: sum[name]?.first ?? first};
}

/* Takes GROUP/ID. A workflow whose steps cannot be read can still be stopped. */
async function owedBy(ref) {
    const {steps} = await get(`/tasks/${seg(ref)}/steps`, {pending: 1}).catch(() => ({steps: []}));
    const names = owedOf(steps).map((undo) => short(undo.name, 40));
    const more = names.length - UNDOS_NAMED;
    return `${names.slice(0, UNDOS_NAMED).join(', ') || 'unknown'}${more > 0 ? ` and ${count(more)} more` : ''}`;
}

async function stepsText({tasks: n, first}, isNamed) {
    const owed = await Promise.all(first.map(async (ref) =>
        `${await owedBy(ref)}${isNamed ? '' : ` (in ${shortId(ref)})`}`));
    return owed.join('; ') + (n > first.length ? `; and those of ${count(n - first.length)} more` : '');
}

async function sentence(template, effect, isOne) {
    const steps = template.includes('STEPS') && await stepsText(effect, isOne && !template.includes('CHILD'));
    const subjects = {TASK: isOne ? 'This task' : 'NUMBER task[|s]', CHILD: 'NUMBER child[|ren]',
        FLOW: isOne ? 'This workflow' : 'NUMBER workflow[|s]'};
    return template.replace(/TASK|FLOW|CHILD/, (word) => subjects[word])
        .replace(/\[(.*?)\|(.*?)\]/g, (all, one, several) => (effect.tasks === 1 ? one : several))
        .replace('NUMBER', count(effect.tasks)).replace('STEPS', () => steps);
}

/* Takes the answer of a dry run with effects. Returns them as a list, and says what Redis has looked at. */
export async function effectsList({matched, effects}, isOne = false) {
    const items = await Promise.all(Object.entries(SENTENCES).filter(([name]) => effects[name])
        .map(async ([name, template]) => h('li', {class: GRAVE.test(name) ? 'warn-text' : null},
            await sentence(template, effects[name], isOne))));
    const others = effects.looked_at?.tasks;
    return [items.length > 0 && h('ul', {'aria-label': 'Effects'}, items),
        h('p', {class: effects.unseen ? 'warn-text' : 'muted'}, `Redis has looked at ${
            isOne ? 'this task' : tasks(matched)}`, others > 0 && `, and at ${count(others)} ${
            others === 1 ? 'child or dependent task' : 'children and dependent tasks'}`, '.',
        effects.unseen && ' There are more of them, of which this says nothing.')];
}
