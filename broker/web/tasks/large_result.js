/* SPDX-License-Identifier: MIT */
/* A result that is too large to be shown: its size, and a link that downloads it. */
import {h} from '../base/dom.js';
import {query, seg} from '../base/api.js';
import {bytes} from '../base/format.js';

export function largeResult(task) {
    const href = `./api/v1/tasks/${seg(task.id)}/result${query({group_name: task.group_name})}`;
    return h('section', {class: 'card'}, h('h2', null, 'Result'),
        h('p', null, `It has ${bytes(task.result_bytes)} of JSON. `,
            h('a', {href, download: `${task.id}.json`}, 'Download')));
}
