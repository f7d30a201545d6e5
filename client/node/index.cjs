// SPDX-License-Identifier: MIT
// The package for require('stint'). Not every Node.js can require an ES module,
// so this file imports it, and calls wait for that.
'use strict';
const {defaultClientOf, setDefaultClient} = require('./lib/default_client.cjs');
const {logFields} = require('./lib/current.cjs');
const errors = require('./lib/errors.cjs');
const {callableMake, definitionRead} = require('./lib/job.cjs');

const imported = import('./index.js');

class Client {
    #client;

    constructor(...args) {
        this.#client = imported.then((stint) => new stint.Client(...args));
        this.#client.catch(() => {}); // each call tells
    }

    static {
        for (const name of ['queueTask', 'queueTasks', 'taskStatus', 'wait',
                            'queueAndWait', 'batch', 'closeBatch', 'stopBatch',
                            'requeueBatch', 'deleteBatch',
                            'why', 'runNow', 'setPriority', 'act', 'command',
                            'pauseGroup', 'resumeGroup', 'keepEvents', 'parts', 'graph',
                            'setParts', 'setBreaker', 'closeBreaker', 'breakers',
                            'list', 'stats', 'workers', 'stopTask',
                            'setLimit', 'deleteLimit', 'limits',
                            'requeueTask', 'enableTask', 'disableTask',
                            'deleteTask', 'signalTask', 'schedule', 'close'])
            this.prototype[name] = async function (...args) {
                return (await this.#client)[name](...args);
            };
        for (const name of ['search', 'events'])
            this.prototype[name] = async function* (...args) {
                yield* (await this.#client)[name](...args);
            };
    }
}

function defaultClient() {
    return defaultClientOf(Client);
}

// An error in these ends the process, since nobody catches it.
function task(name, second, third) {
    const definition = definitionRead(name, second, third);
    imported.then((stint) => stint.task(name, second, third));
    return callableMake(definition, defaultClient);
}

function serve() {
    imported.then((stint) => stint.serve());
}

async function testing(options) {
    return (await imported).testing(options);
}

module.exports = {...errors, Client, defaultClient, logFields, serve,
                  setDefaultClient, task, testing};
