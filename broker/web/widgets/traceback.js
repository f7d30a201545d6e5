/* SPDX-License-Identifier: MIT */
/* An error: the line that names the exception first, the rest on demand. */
import {h} from '../base/dom.js';
import {uncoloured, visible} from '../base/format.js';
import {text} from './parts.js';

const LINE_MAX = 300;

/* The headline of an error, as in core/text/last_line.h: its first line. Of what a program has
 * printed, it is the last line that names an exception, or else the last of all. Frames below a
 * message do not count. If the line ends with [, { or :, the rest of the message is joined to it. */
export function lastLine(error) {
    const lines = uncoloured(error).split('\n').filter((line) => line.trim());
    const frames = lines.findIndex((line) => /^\s+at \S/.test(line));
    const message = frames > 0 ? lines.slice(0, frames) : lines;
    const at = /exit status |killed by signal |Traceback \(/.test(lines[0])
        ? message.findLastIndex((line) => /(Error|Exception): /.test(line)) : 0;
    if (/[[{:]$/.test(message[at]?.trimEnd() ?? ''))
        return message.slice(at).map((line) => line.trim()).join(' ');
    return (message.at(at) ?? '').trim();
}

/* Moves the traceback of a task or run from its output to its error. A program's
 * error repeats the end of its stderr. Python and Node report the exception
 * alone, and print the frames. */
export function apart({output, error}) {
    const told = (error ?? '').replace(/^(exit status|killed by signal) [^:]*: /, '').trim();
    const at = output && told ? output.lastIndexOf(told) : -1;
    if (at < 0) return {output, whole: error};
    const [before, after] = [output.slice(0, at), output.slice(at + told.length)];
    const python = before.indexOf('Traceback (most recent call last):');
    const from = python >= 0 ? python : /^\n\s+at /.test(after) ? at : -1;
    if (from >= 0) {
        const status = error.slice(0, error.lastIndexOf(told));
        return {output: output.slice(0, from), whole: status + output.slice(from)};
    }
    return {output: told.includes('\n') ? (before + after).trimEnd() : output, whole: error};
}

export function traceback(run) {
    const line = lastLine(run.error);
    const {whole} = apart(run);
    return [h('p', {class: 'exception mono bad-text'}, text(line, LINE_MAX)),
        (line !== uncoloured(whole).trim() || visible(line).length > LINE_MAX) && h('details', null,
            h('summary', null, 'The whole error'),
            h('pre', {tabindex: 0, class: 'error', 'aria-label': 'The whole error'},
                visible(whole)))];
}
