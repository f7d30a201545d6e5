/* SPDX-License-Identifier: MIT */
/* An error: the line that names the exception first, the rest on demand. */
import {h} from './dom.js';
import {visible} from './format.js';
import {text} from './parts.js';

const LINE_MAX = 300;

/* The last line. JavaScript and Java print frames below the exception, so there
 * it is the line above the frames. */
export function lastLine(error) {
    const lines = String(error ?? '').split('\n').filter((line) => line.trim());
    const frames = lines.findIndex((line) => /^\s+at \S/.test(line));
    return (lines[frames - 1] ?? lines.at(-1) ?? '').trim();
}

/* The output without the traceback that the error repeats. A program's error is
 * its exit status and the end of its stderr, and stderr is output too. */
export function outputBeside({output, error}) {
    const repeated = (error ?? '').replace(/^(exit status|killed by signal) [^:]*: /, '').trim();
    const at = output && repeated.includes('\n') ? output.lastIndexOf(repeated) : -1;
    return at < 0 ? output
        : `${output.slice(0, at)}[see the error]${output.slice(at + repeated.length)}`;
}

export function traceback(error) {
    const line = lastLine(error);
    return [h('p', {class: 'exception mono bad-text'}, text(line, LINE_MAX)),
        (line !== error.trim() || visible(line).length > LINE_MAX) && h('details', null,
            h('summary', null, 'The whole error'),
            h('pre', {tabindex: 0, class: 'error', 'aria-label': 'The whole error'},
                visible(error)))];
}
