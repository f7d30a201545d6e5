/* SPDX-License-Identifier: MIT */
/* The zone of all times on the pages: UTC, as in commands and logs, unless the
 * reader has chosen the browser's. */

export const BROWSER_ZONE = Intl.DateTimeFormat().resolvedOptions().timeZone;

let local = (() => {
    try {
        return localStorage.getItem('stint.zone') === 'local';
    } catch {
        return false;
    }
})();

export const zone = () => (local ? BROWSER_ZONE : 'UTC');

/* Changes to the other zone. Returns the word to store. */
export function switchZone() {
    local = !local;
    return local ? 'local' : 'UTC';
}

/* What a clock in the zone shows: 2026-11-28T05:40:34.000, or '' for no time. */
export function toWall(when) {
    const at = new Date(when ?? NaN);
    if (Number.isNaN(at.getTime())) return '';
    return new Date(at - (local ? at.getTimezoneOffset() * 60000 : 0))
        .toISOString().slice(0, -1);
}

/* The reverse of toWall, in RFC 3339. */
export const fromWall = (text) => new Date(local ? text : `${text}Z`).toJSON() ?? text;

/* The first and the last moment of the day `back` days before `now`. */
export function day(now, back) {
    const date = new Date(Date.parse(toWall(now).slice(0, 10)) - back * 86400e3)
        .toISOString().slice(0, 10);
    return {from: fromWall(`${date}T00:00`), until: fromWall(`${date}T23:59:59.999`)};
}
