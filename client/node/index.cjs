// SPDX-License-Identifier: MIT
// The package for require('stint'). Not every Node.js can require an ES module,
// so this file imports it, and calls wait for that.
'use strict';
const errors = require('./lib/errors.cjs');

const imported = import('./index.js');

class Client {
    #client;

    constructor(...args) {
        this.#client = imported.then((stint) => new stint.Client(...args));
        this.#client.catch(() => {}); // each call tells
    }

    static {
        for (const name of ['queueTask', 'queueTasks', 'taskStatus', 'wait',
                            'setBreaker', 'closeBreaker', 'breakers',
                            'list', 'stats', 'workers', 'stopTask',
                            'setLimit', 'deleteLimit', 'limits',
                            'requeueTask', 'enableTask', 'disableTask',
                            'deleteTask', 'signalTask', 'close'])
            this.prototype[name] = async function (...args) {
                return (await this.#client)[name](...args);
            };
    }
}

// An error in these ends the process, since nobody catches it.
function task(name, handler) {
    imported.then((stint) => stint.task(name, handler));
    return handler;
}

function serve() {
    imported.then((stint) => stint.serve());
}

module.exports = {...errors, Client, serve, task};
