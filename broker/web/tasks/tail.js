/* SPDX-License-Identifier: MIT */
/* A card with a text that grows. It keeps to the end as long as the reader is there. */
import {h, isHeld} from '../base/dom.js';

export class Tail {
    constructor(title) {
        this.pre = h('pre', {tabindex: 0, 'aria-label': title});
        this.node = h('section', {class: 'card', hidden: true}, h('h2', null, title), this.pre);
    }

    show(value) {
        const {pre} = this;
        this.node.hidden = !value;
        if (pre.textContent === value || isHeld(pre)) return;
        const atEnd = pre.scrollHeight - pre.scrollTop - pre.clientHeight < 30;
        pre.textContent = value;
        if (atEnd) pre.scrollTop = pre.scrollHeight;
    }
}
