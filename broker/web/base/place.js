/* SPDX-License-Identifier: MIT */
/* Back and Forward return to where the reader was. The browser cannot do that
 * alone, because a page is still empty when it tries. */

const KEPT = 30;
const places = new Map(); /* entry of the history → {top, what its page keeps} */
let growth = null;

/* Of the entry that is shown. A page may add what it needs on return. */
export let place = {top: 0};

history.scrollRestoration = 'manual';
for (const type of ['wheel', 'pointerdown', 'keydown'])
    window.addEventListener(type, () => growth?.disconnect(), {passive: true});

/* Call it when the address has changed, before anything is drawn. */
export function arrive() {
    growth?.disconnect();
    place.top = window.scrollY;
    if (!history.state) history.replaceState(Math.random(), '');
    place = places.get(history.state) ?? {top: 0};
    places.set(history.state, place);
    if (places.size > KEPT) places.delete(places.keys().next().value);
}

/* Scrolls to the place, and again while the page grows towards it. */
export function scrollBack() {
    growth = new ResizeObserver(() => {
        window.scrollTo(0, place.top);
        if (window.scrollY >= place.top - 1) growth.disconnect();
    });
    window.scrollTo(0, place.top);
    if (place.top > 0) growth.observe(document.body);
}
