/* SPDX-License-Identifier: MIT */
/* A result that is too large to be shown: its size, and a link that downloads it. A broker that hides
 * values sends no such result. */
import {h} from '../base/dom.js';
import {query, seg, session} from '../base/api.js';
import {bytes} from '../base/format.js';

export const download = ({id, group_name}) => (session.hides_results
    ? ['This broker hides values, so read it with ', h('code', null, `stint task-result ${group_name}/${id}`), '.']
    : h('a', {href: `./api/v1/tasks/${seg(id)}/result${query({group_name})}`, download: `${id}.json`}, 'Download'));

export const largeResult = (task) => h('section', {class: 'card'}, h('h2', null, 'Result'),
    h('p', null, `It has ${bytes(task.result_bytes)} of JSON. `, download(task)));
