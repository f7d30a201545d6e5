/* SPDX-License-Identifier: MIT */
/* Back and Forward return to where the reader was. The browser cannot do that
 * alone, because a page is still empty when it tries. */

const KEPT = 30;
const visits = new Map(); /* entry of the history → {top, what its page keeps} */
let growth = null;

/* Of the entry that is shown. A page may add what it needs on return. */
export let visit = {top: 0};

history.scrollRestoration = 'manual';
for (const type of ['wheel', 'pointerdown', 'keydown'])
    window.addEventListener(type, () => growth?.disconnect(), {passive: true});

/* Call it when the address has changed, before anything is drawn. */
export function arrive() {
    growth?.disconnect();
    visit.top = window.scrollY;
    if (!history.state) history.replaceState(Math.random(), '');
    visit = visits.get(history.state) ?? {top: 0};
    visits.set(history.state, visit);
    if (visits.size > KEPT) visits.delete(visits.keys().next().value);
}

/* Scrolls to where the reader was, and again while the page grows towards it. */
export function scrollBack() {
    growth = new ResizeObserver(() => {
        window.scrollTo(0, visit.top);
        if (window.scrollY >= visit.top - 1) growth.disconnect();
    });
    window.scrollTo(0, visit.top);
    if (visit.top > 0) growth.observe(document.body);
}
