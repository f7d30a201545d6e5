// SPDX-License-Identifier: MIT
// A mock that a test has put in the place of a task can be a child. It becomes a task of its own,
// whose handler it is.
'use strict';
const {CALLEE} = require('../../base/option_names.js');
const {memory} = require('../../connection/testing_switch.js');
const {registry} = require('../../functions/registry.js');
const {currentRun} = require('../../runs/current.js');

/** Tells whether it is a mock of Jest, Vitest, node:test or Sinon.
 * @param {any} given */
function isMock(given) {
    return typeof given === 'function' &&
        (Array.isArray(given.mock?.calls) || given.isSinonProxy === true);
}

/** Returns the name of the task that calls the mock.
 * @param {Function} mock */
function registered(mock) {
    if (memory.active === null)
        throw new TypeError('the child is a mock, which a worker cannot run: use testing()');
    const name = [...registry.tasks.values()].find(({source}) => source === mock)?.name ??
        `mock-${registry.tasks.size}`;
    if (!registry.tasks.has(name))
        registry.tasks.set(name, {name, file: __filename, handler: mock, source: mock,
                                  collect: false, concurrent: true, settings: {}, defaults: {}});
    return name;
}

/** A mock that has copied the members of its task keeps the options of that task.
 * @param {any} mock @returns {import('./children.js').Callee} */
function calleeOfMock(mock) {
    const options = mock[CALLEE]?.options ?? {};
    return {options, direct: (...args) => mock(currentRun(), ...args),
            task: async (args) => ({...options, function: registered(mock), args})};
}

module.exports = {calleeOfMock, isMock};
