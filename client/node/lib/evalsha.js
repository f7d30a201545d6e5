// SPDX-License-Identifier: MIT
// Cuts the library of functions into scripts, for a Redis without functions.
// Each script has the text that cmake/embed_lua.cmake gives it, so the package
// and the C programs share what either has loaded. Only fleet_list differs: if
// a C program finds its own, it believes that all scripts are loaded.
import {createHash} from 'node:crypto';

const FUNCTION = 'redis.register_function{function_name=\'stint_';

export class Scripts {
    #library;
    #sha1s = new Map();

    /** @param {string} library */
    constructor(library) {
        this.#library = library;
    }

    /** @param {string} verb */
    text(verb) {
        const library = this.#library;
        const head = `${FUNCTION}${verb}', callback=function(KEYS, ARGV)\n`;
        const prelude = library.slice(library.indexOf('\n') + 1,
                                      library.indexOf(FUNCTION));
        const start = library.indexOf(head) + head.length;
        const body = library.slice(start,
                                   library.indexOf('\nend, flags={', start));
        const mark = verb === 'fleet_list' ? '-- of a package\n' : '';
        return `${prelude}return (function(KEYS, ARGV)\n${body}\n` +
            `end)(KEYS, ARGV)\n${mark}`;
    }

    /** @param {string} verb */
    sha1(verb) {
        if (!this.#sha1s.has(verb))
            this.#sha1s.set(verb, createHash('sha1').update(this.text(verb))
                .digest('hex'));
        return this.#sha1s.get(verb);
    }
}
