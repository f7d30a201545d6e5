/* SPDX-License-Identifier: MIT */
/* What the fields of a filter offer while the reader types. Redis has no list of tags, nor of all
 * keys of a limit, so these also come from the tasks that the lists have shown. */
import {fill, fresh, h} from '../base/dom.js';
import {get, overview, seg} from '../base/api.js';

const OFFERED_MAX = 1000;
const GROUPS_MAX = 12; /* whose limits are read */

const seen = {group_name: new Set(), function: new Set(), tag: new Set(), limit_key: new Set()};

/* Remembers the names that these tasks have. */
export function notice(tasks) {
    for (const task of tasks) {
        const names = {function: [task.function], tag: task.tags, limit_key: task.limits};
        for (const [field, values] of Object.entries(names))
            for (const value of values ?? [])
                if (seen[field].size < OFFERED_MAX) seen[field].add(value);
    }
}

const groups = async () => (await overview(10000)).groups.map((g) => g.group_name);

async function limits(group) {
    const names = (await get('/backlog', {group_name: group})).backlog
        .filter((row) => row.reason === 'limit' && row.name).map((row) => row.name);
    for (const name of group ? [group] : (await groups()).slice(0, GROUPS_MAX))
        names.push(...(await get(`/groups/${seg(name)}/limits`)).limits.map((l) => l.limit));
    return names;
}

/* Each returns the names that the broker knows, of one group or of all. */
const KNOWN = {
    group_name: groups,
    function: async (group) => (await get('/functions')).functions
        .filter((f) => f.function !== '(other)' && (!group || f.group_name === group))
        .map((f) => f.function),
    tag: async () => [],
    limit_key: limits,
};

/* Returns the list for an input, which must stand in the same page. The list asks the broker only
 * when the input gets the focus. */
export function suggestions(input) {
    const list = h('datalist', {id: fresh('names')});
    input.setAttribute('list', list.id);
    input.addEventListener('focus', async () => {
        /* Without the broker's names the field still works. */
        const known = await KNOWN[input.name](input.form.elements.group_name.value.trim())
            .catch(() => []);
        fill(list, [...new Set([...known, ...seen[input.name]])].slice(0, OFFERED_MAX).sort()
            .map((value) => h('option', {value})));
    });
    return list;
}
