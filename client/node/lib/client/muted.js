// SPDX-License-Identifier: MIT
// Lets the changing calls of a client do nothing during `stint check`. A call that is missing here
// fails, because the process only sends FCALL_RO.
'use strict';

// What each call resolves to.
const ANSWERS = {
    ...Object.fromEntries([
        'forgetOwner', 'pauseGroup', 'resumeGroup', 'keepEvents', 'setParts', 'setLimit', 'deleteLimit',
        'pauseLimit', 'resumeLimit', 'setBreaker', 'closeBreaker', 'closeBatch', 'stopBatch', 'requeueBatch',
        'deleteBatch', 'setPriority', 'stopRun', 'resumeTask', 'deleteTask', 'enableTask', 'disableTask',
        'runNow'].map((name) => [name, undefined])),
    schedule: 'unchanged', stopTask: 'STOPPED', requeueTask: false, signalTask: 'OK', command: [],
    act: {matched: 0, done: 0, failed: 0}};

/** @param {Function} Client */
function mute(Client) {
    for (const [name, answer] of Object.entries(ANSWERS))
        Client.prototype[name] = async () => structuredClone(answer);
}

module.exports = {mute};
