// SPDX-License-Identifier: MIT
// stint/nestjs: methods of providers as tasks. nestjs.d.cts says what each export does.
'use strict';
const {defaultClient, onStart, onStop, startWorker} = require('./index.cjs');
const {CALLEE} = require('./lib/base/option_names.js');
const {defaultsCheck} = require('./lib/tasks/task.js');
const {definitionRead} = require('./lib/tasks/settings.js');
const {callableMake} = require('./lib/tasks/delay.js');
const {callerFile} = require('./lib/functions/origin.js');
const {register} = require('./lib/functions/registry.js');

/** @typedef {import('./lib/tasks/settings.js').Definition} Definition */

const DEFINITIONS = Symbol.for('stint.nestjs.1'); // on a prototype: method -> Definition

/** @param {string | object} [first] @param {object} [second] */
function Task(first, second) {
    const file = callerFile(Task);
    const [name, options] = typeof first === 'string' ? [first, second] : [undefined, first];
    return (prototype, method, descriptor) => {
        if (typeof prototype !== 'object' || typeof descriptor?.value !== 'function')
            throw new TypeError('@Task() belongs on a method that is not static');
        const definition = definitionRead(file, name ?? method, descriptor.value, options);
        Object.defineProperty(prototype, DEFINITIONS, {configurable: true,
            value: {...prototype[DEFINITIONS], [method]: definition}});
    };
}

/** @param {any} provider a class, or an instance
 * @returns {[string, Definition][]} */
function definitionsOf(provider) {
    const holder = typeof provider === 'function' ? provider.prototype : provider;
    return Object.entries(holder?.[DEFINITIONS] ?? {});
}

/** @param {any} provider */
function tasksOf(provider) {
    return Object.fromEntries(definitionsOf(provider).map(([method, definition]) => {
        const {options, job, delay, delayIn, schedule, [CALLEE]: callee} =
            callableMake(definition, defaultClient);
        // A direct call would have no instance.
        return [method, {options, job, delay, delayIn, schedule,
                         [CALLEE]: {...callee, direct: undefined}}];
    }));
}

/** Returns a function that finds the instance of a provider for a run.
 * @param {any} core @nestjs/core @param {any} module @param {any} wrapper */
function instanceFinder(core, module, wrapper) {
    if (wrapper.isDependencyTreeStatic() && !wrapper.isTransient)
        return () => wrapper.instance;
    const moduleRef = module.getProviderByKey(core.ModuleRef).instance;
    return (run) => {
        const contextId = core.ContextIdFactory.create();
        moduleRef.registerRequestByContextId(run, contextId);
        return moduleRef.resolve(wrapper.token, contextId);
    };
}

/** @param {any} app */
async function registerTasks(app) {
    // @ts-ignore: the application has this package, and Stint does not
    const core = require('@nestjs/core');
    await app.init();
    for (const module of app.get(core.ModulesContainer).values()) {
        for (const wrapper of [...module.providers.values(), ...module.controllers.values()]) {
            // Of a factory or a value, only the instance tells the class.
            const provider = wrapper.metatype && !wrapper.inject ? wrapper.metatype
                : Object.getPrototypeOf(wrapper.instance ?? {});
            for (const [method, definition] of definitionsOf(provider)) {
                defaultsCheck(definition);
                const find = instanceFinder(core, module, wrapper);
                register({...definition, handler: async (run, ...args) =>
                    (await find(run))[method](run, ...args)});
            }
        }
    }
}

/** @param {() => Promise<any>} create */
function serveNest(create) {
    if (typeof create !== 'function')
        throw new TypeError('serveNest: pass a function that creates the application');
    onStart(async () => {
        const app = await create();
        onStop(() => app.close());
        await registerTasks(app);
    });
}

/** @param {any} app @param {object} [options] */
async function startNestWorker(app, options) {
    // Runs need their providers, but Nest has no hook before onModuleDestroy. Both
    // close() and its signal handlers call this method first. `app` is a Proxy that
    // drops assignments and looks methods up at each call.
    const destroy = Object.getPrototypeOf(app).callDestroyHook;
    if (typeof destroy !== 'function')
        throw new TypeError('startNestWorker: pass an application that NestFactory ' +
                            'has created');
    await registerTasks(app);
    const worker = await startWorker(options);
    Object.defineProperty(app, 'callDestroyHook', {configurable: true, async value() {
        await worker.close().catch(() => {}); // the worker has logged why
        return destroy.call(this);
    }});
    return worker;
}

module.exports = {Task, registerTasks, serveNest, startNestWorker, tasksOf};
