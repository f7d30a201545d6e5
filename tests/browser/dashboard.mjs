// SPDX-License-Identifier: MIT
// The dashboard in a real browser against a real fleet: test_dashboard.sh has
// started both.
import {launch, picture, summary} from './browser.mjs';
import {errors} from './errors.mjs';
import {agenda} from './agenda.mjs';
import {literally, pages} from './pages.mjs';
import {filtered, oneTask, queueing, searching, thousands, waiting} from './tasks.mjs';
import {batches, breaker, charts, events, groups, limits, schedules, workers} from './fleet.mjs';
import {audit} from './audit.mjs';
import {keys, lost, roles, theme} from './frame.mjs';
import {again, editing, labels, longSearch, redisAway, steady, tracebacks}
    from './operator.mjs';

const ids = JSON.parse(process.env.IDS);
const many = Number(process.env.MANY);
/* In this order: the charts need a while until there is something to show. */
const all = {
    queueing, oneTask,
    literally: (b) => literally(b, ids),
    searching: (b) => searching(b, ids),
    thousands: (b) => thousands(b, many),
    schedules: (b) => schedules(b, ids),
    batches, events, keys, theme, lost,
    roles: (b) => roles(b, process.env.SAFE_URL),
    pages: (b) => pages(b, ids),
    audit,
    charts,
    errors,
    steady, tracebacks, labels, longSearch, editing, again,
    redisAway: (b) => redisAway(b, process.env.LONE_URL, Number(process.env.LONE_REDIS)),
    agenda: (b) => agenda(b, ids),
    waiting: (b) => waiting(b, ids),
    filtered, breaker, groups, limits, workers,
};
const wanted = process.argv.slice(2);
const browser = await launch();
let failed = 0;
for (const [name, test] of Object.entries(all)) {
    if (wanted.length && !wanted.includes(name)) continue;
    const begin = Date.now();
    try {
        await test(browser);
        console.log(`# ${name}: ${Date.now() - begin} ms`);
    } catch (e) {
        failed += 1;
        console.error(`FAILED: ${name}: ${e.stack}`);
        for (const context of browser.contexts()) {
            for (const page of context.pages())
                await picture(page, `wrong-${name}`).catch(() => {});
            await context.close();
        }
    }
}
await browser.close();
if (failed) process.exitCode = 1;
else summary();
