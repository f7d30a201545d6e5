// SPDX-License-Identifier: MIT
// Cuts the library of functions into scripts, for a Redis without functions.
// Each script has the text that lua/link.awk gives it, so the package
// and the C programs share what either has loaded.
'use strict';
const {createHash} = require('node:crypto');

const FUNCTION = 'redis.register_function{function_name=\'stint_';

class Scripts {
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
        const start = library.indexOf(head) + head.length;
        const body = library.slice(start,
                                   library.indexOf('\nend, flags={', start));
        const [loader, ...modules] = library
            .slice(library.indexOf('\n') + 1, library.indexOf(FUNCTION))
            .split(/^(?=sources\[)/m);
        // The body lists the modules that it needs, each in quotes.
        const needed = modules.filter((text) =>
            body.includes(text.slice(text.indexOf('\''), text.indexOf(']'))));
        return `${loader}${needed.join('')}return (function(KEYS, ARGV)\n` +
            `${body}\nend)(KEYS, ARGV)\n`;
    }

    /** @param {string} verb */
    sha1(verb) {
        if (!this.#sha1s.has(verb))
            this.#sha1s.set(verb, createHash('sha1').update(this.text(verb))
                .digest('hex'));
        return this.#sha1s.get(verb);
    }
}

module.exports = {Scripts};
