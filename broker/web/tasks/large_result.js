/* SPDX-License-Identifier: MIT */
/* A result that is too large to be shown: its size, and a link that downloads it. */
import {h} from '../base/dom.js';
import {query, seg} from '../base/api.js';
import {bytes} from '../base/format.js';

export const download = ({id, group_name}) => h('a',
    {href: `./api/v1/tasks/${seg(id)}/result${query({group_name})}`, download: `${id}.json`}, 'Download');

export const largeResult = (task) => h('section', {class: 'card'}, h('h2', null, 'Result'),
    h('p', null, `It has ${bytes(task.result_bytes)} of JSON. `, download(task)));
