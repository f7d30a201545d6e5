/* SPDX-License-Identifier: MIT */
/* While Redis or the broker is away, the page is grey and says how old it is. */
import {now} from './api.js';
import {time} from './format.js';
import {every, isOutage} from './live.js';
import {zone} from './zone.js';

const failing = new Set(); /* {at: of its last answer, problem} */

function cause(problem) {
    if (problem.type === 'redis-unreachable') return 'Redis cannot be reached.';
    return problem.status === 0 ? problem.message : `The broker fails: ${problem.message}.`;
}

function draw() {
    const banner = document.getElementById('lost');
    const all = [...failing];
    document.body.classList.toggle('stale', all.length > 0);
    banner.hidden = all.length === 0;
    if (banner.hidden) return;
    const oldest = Math.min(...all.map((one) => one.at));
    const today = time(now()).slice(0, 11);
    const age = Number.isFinite(oldest)
        ? ` This page is as of ${time(oldest).replace(today, '')} ${zone()}.` : '';
    const words = `${cause(all[0].problem)}${age} Trying again…`;
    if (banner.textContent !== words) banner.textContent = words;
}

/* As every(), but the banner tells of an outage. Other errors go to failed(e). */
export function refresh(ms, signal, fn, failed) {
    const mine = {at: Infinity, problem: null};
    const clear = () => failing.delete(mine) && draw();
    signal.addEventListener('abort', clear);
    return every(ms, signal, async () => {
        const told = await fn();
        mine.at = now();
        clear();
        return told;
    }, (e) => {
        if (isOutage(e)) {
            mine.problem = e;
            failing.add(mine);
            draw();
        } else {
            clear();
            failed(e);
        }
    });
}
