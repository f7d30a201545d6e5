/* SPDX-License-Identifier: MIT */
/* The values that a task emits, as they come. A browser has only six connections to the broker,
 * so a page that nobody sees gives its own up. */
import {query, seg} from '../base/api.js';
import {counted, visible} from '../base/format.js';
import {readAnswer} from '../base/values.js';
import {Tail} from './tail.js';

const TEXT_MAX = 400000;   /* characters that are kept; the oldest values go first */
const ENTRIES_MAX = 50000;
const DRAW_MS = 100;       /* between two drawings */
const AGAIN_MS = 5000;     /* until it connects again after an error */

/* Strings run on, as the tokens of an answer do. Anything else gets a line of its own. */
function pieceOf({id, step = '', value, missed, locked}) {
    const text = missed ? `… ${counted(missed, 'value is', 'values are')} missing …`
        : locked ? `(${locked})` : typeof value === 'string' ? value : JSON.stringify(value);
    return {id, step, text, isLine: typeof value !== 'string'};
}

/* Steps may emit at once, so each has its own paragraph. An emoji or a line end may span two pieces. */
function textOf(pieces) {
    const steps = new Map();
    for (const {step, text, isLine} of pieces) {
        const {all = '', isOpen} = steps.get(step) ?? {};
        steps.set(step, {all: all + (isLine ? `${isOpen ? '\n' : ''}${text}\n` : text),
            isOpen: !isLine && !text.endsWith('\n')});
    }
    return visible([...steps].map(([step, {all}]) => (step && `Step ${step}:\n`) + all.trimEnd()).join('\n\n'));
}

export class Stream {
    constructor(signal) {
        this.signal = signal;
        this.tail = new Tail('Stream');
        this.node = this.tail.node;
        this.restsUntil = 0;
        signal.addEventListener('abort', () => this.close());
        document.addEventListener('visibilitychange', () => this.close(), {signal});
    }

    close() {
        this.source?.close();
        this.source = null;
    }

    take(entry) {
        this.after = entry.id;
        if (entry.restart) {
            this.pieces = this.pieces.filter((old) => (entry.step ? old.step !== entry.step : old.id <= entry.keep));
            if (entry.keep === 0) this.isCut = false;
        } else {
            this.pieces.push(pieceOf(entry));
        }
        this.timer ??= setTimeout(() => this.draw(), DRAW_MS);
    }

    draw() {
        this.timer = null;
        let size = 0;
        const last = this.pieces.findLastIndex(({text}, i) => {
            size += text.length;
            return size > TEXT_MAX || this.pieces.length - i > ENTRIES_MAX;
        });
        if (this.pieces.splice(0, last + 1).length) this.isCut = true;
        this.tail.show((this.isCut ? '… earlier values are left out …\n' : '') + textOf(this.pieces));
    }

    /* A stream that has ended goes on only if the task's `state` changes, as after a requeue. */
    look(task, state) {
        if (task.queued_time !== this.queued) { /* Another task has got the id. */
            this.close();
            Object.assign(this, {queued: task.queued_time, pieces: [], after: 0, isCut: false});
        }
        this.draw();
        if (this.source || !task.last_run_time || task.broadcast || state === this.endedAt
            || Date.now() < this.restsUntil || document.hidden || this.signal.aborted) return;
        this.source = new EventSource(`./api/v1/tasks/${seg(task.id)}/follow${
            query({group_name: task.group_name, after: this.after})}`);
        /* As a result, a value keeps its large numbers and the order of its keys. */
        this.source.onmessage = ({data}) => this.take(readAnswer(`{"result":${data}}`).result);
        this.source.onerror = () => {
            this.close();
            this.restsUntil = Date.now() + AGAIN_MS;
        };
        this.source.addEventListener('end', () => {
            this.close();
            this.endedAt = state;
        });
    }
}
