// SPDX-License-Identifier: MIT
// The package for require('stint'). Not every Node.js can require an ES module,
// so this file imports it, and calls wait for that.
'use strict';
const {defaultClientOf, setDefaultClient} = require('./lib/default_client.cjs');
const {currentRun, logFields} = require('./lib/current.cjs');
const {definitionRead} = require('./lib/definition.cjs');
const errors = require('./lib/errors.cjs');
const {around, onQueue, onStart: startHookAdd, onStop} = require('./lib/hooks.cjs');
const {callableMake} = require('./lib/job.cjs');
const {AWAIT_YOUNG, GROUPS, QUEUE_AWAITED} = require('./lib/names.cjs');
const {callerFile} = require('./lib/origin.cjs');
const {configure, register} = require('./lib/registry.cjs');
const {useSentry} = require('./lib/sentry.cjs');

const imported = import('./index.js');
const defining = imported.then(() => import('./lib/define.js'));

// begin generated: actions (schema/actions.toml)
const ACTION_METHODS = ['stopTask', 'stopRun', 'requeueTask', 'resumeTask', 'deleteTask',
                        'enableTask', 'disableTask', 'setPriority', 'runNow'];
// end generated: actions

class Client {
    #client;

    constructor(...args) {
        this.#client = imported.then((stint) => new stint.Client(...args));
        this.#client.catch(() => {}); // each call tells
    }

    static {
        for (const name of ['queueTask', 'queueTasks', 'taskStatus', 'taskSteps', 'wait',
                            'queueAndWait', 'batch', 'closeBatch', 'stopBatch',
                            'requeueBatch', 'deleteBatch',
                            'why', 'act', 'command',
                            'pauseGroup', 'resumeGroup', 'keepEvents', 'parts', 'graph',
                            'setParts', 'setBreaker', 'closeBreaker', 'breakers',
                            'list', 'stats', 'workers', 'backlog', 'releases',
                            'setLimit', 'deleteLimit', 'limits',
                            'syncSchedules', 'forgetOwner', 'schedules',
                            'signalTask', 'schedule', 'close', AWAIT_YOUNG,
                            GROUPS, QUEUE_AWAITED, ...ACTION_METHODS])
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
    const definition = definitionRead(callerFile(task), name, second, third);
    register(definition);
    defining.then(({defaultsCheck, serveWhenLoaded}) => {
        defaultsCheck(definition);
        serveWhenLoaded();
    });
    return callableMake(definition, defaultClient);
}

function onStart(hook) {
    defining.then(({serveWhenLoaded}) => serveWhenLoaded());
    return startHookAdd(hook);
}

function serve() {
    defining.then(() => imported).then((stint) => stint.serve());
}

async function startWorker(options) {
    return (await imported).startWorker(options);
}

async function syncSchedules(owner, options) {
    return (await imported).syncSchedules(owner, options);
}

async function testing(options) {
    return (await imported).testing(options);
}

module.exports = {...errors, Client, around, configure, currentRun, defaultClient,
                  logFields, onQueue, onStart, onStop, serve, setDefaultClient,
                  startWorker, syncSchedules, task, testing, useSentry};
