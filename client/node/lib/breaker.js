// SPDX-License-Identifier: MIT
// Circuit breakers. Each part of a group has its own.
'use strict';
const {timeWrite} = require('./time.js');

// Joins the replies of breakers.lua. A breaker is open if any part's is.
/** @param {string[][]} replies */
function breakersRead(replies) {
    const rows = new Map();
    for (const reply of replies)
        for (let i = 4; i < reply.length; i += 7) {
            const [name, state, since, trial, held, digest, id] = reply.slice(i, i + 7);
            const row = rows.get(name) ?? {function: name, tasks_held: 0};
            rows.set(name, row);
            row.tasks_held += Number(held);
            if (row.state !== 'open' && row.state !== state)
                Object.assign(row, {
                    state, since: timeWrite(Number(since)), digest, task_id: id,
                    next_trial: state === 'open' ? timeWrite(Number(trial)) : null});
        }
    return {failures: Number(replies[0][1]), window: Number(replies[0][2]) / 1000,
            functions: [...rows.values()]};
}

module.exports = {breakersRead};
