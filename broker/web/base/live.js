/* SPDX-License-Identifier: MIT */
/* Looking again and again while a page is open. It rests while nobody sees the
 * page. */

const seen = () => document.visibilityState === 'visible';

const OUTAGE_MS = 3000; /* between tries while the broker or Redis is away */

export const isOutage = (e) => e.status === 0 || e.status >= 500;

/* Resolves after ms, when the page is shown again, or when signal aborts. */
function pause(ms, signal) {
    return new Promise((done) => {
        let timer = null;
        const end = () => {
            clearTimeout(timer);
            signal.removeEventListener('abort', end);
            document.removeEventListener('visibilitychange', shown);
            done();
        };
        const shown = () => seen() && end();
        signal.addEventListener('abort', end);
        if (seen()) timer = setTimeout(end, ms);
        else document.addEventListener('visibilitychange', shown);
        if (signal.aborted) end();
    });
}

/* Runs fn now and ms after each end of it, until signal aborts or fn returns
 * false. What it throws goes to failed(e), and the pause grows to eight-fold. */
export async function every(ms, signal, fn, failed) {
    let wait = ms;
    while (!signal.aborted) {
        try {
            if (await fn() === false) return;
            wait = ms;
        } catch (e) {
            if (signal.aborted) return;
            wait = isOutage(e) ? OUTAGE_MS : Math.min(wait * 2, ms * 8);
            failed(e);
        }
        await pause(wait, signal);
        while (!signal.aborted && !seen()) await pause(ms, signal);
    }
}
