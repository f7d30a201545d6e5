/* SPDX-License-Identifier: MIT */
/* Warns that a declaration in the code outweighs a change of its schedule. */
import {get} from '../base/api.js';
import {short} from '../base/format.js';
import {isSchedule} from './parts.js';

/* Returns a blank and two sentences, or nothing. Only a schedule with an owner is surely declared. */
export async function declaredText(task) {
    if (!isSchedule(task)) return '';
    const {schedules} = await get('/schedules', {group_name: task.group_name});
    const owner = schedules.find((one) => one.id === task.id)?.owner;
    return ` ${owner ? `The code of ${short(owner)} declares this schedule, so` : 'If your code declares this schedule,'
    } a worker undoes this change as soon as it starts a process. To make it last, change the code.`;
}
