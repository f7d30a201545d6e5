// SPDX-License-Identifier: MIT
// The dashboard in a real browser against a real fleet: test_dashboard.sh has
// started both.
import {colleagues, consequences, smallThings} from './acts.mjs';
import {discard, fail, leave, quit, setMode, summary} from './browser.mjs';
import {failedChild, floodByClicks, oneCustomer} from './clicks.mjs';
import {limitDialogs, workflowTruths} from './effects.mjs';
import {errors} from './errors.mjs';
import {limitForm, lostAnswers, typed} from './forms.mjs';
import {deaths, overviewTruths, taskPages} from './insights.mjs';
import {kinds} from './kinds.mjs';
import {emptied, flood, fullRedis, retries} from './incidents.mjs';
import {onCall} from './on_call.mjs';
import {agenda, ages, counts, deadWorker} from './agenda.mjs';
import {literally, pages} from './pages.mjs';
import {filtered, oneTask, queueing, searching, thousands, waiting} from './tasks.mjs';
import {batches, breaker, charts, events, groups, limits, schedules, workers} from './fleet.mjs';
import {problems} from './problems.mjs';
import {audit, overTls, sessions} from './proxy.mjs';
import {stopAll} from './servers.mjs';
import {absences, missingShard, nextTimes} from './truths.mjs';
import {workflow} from './workflow.mjs';
import {keys, lost, ownToken, roles, theme} from './frame.mjs';
import {again, editing, failures, family, labels, longSearch, redisAway, steady, tracebacks}
    from './operator.mjs';

const WIDE = '1280-light-mouse';
const NARROW = '390-dark-keys';
/* The tests, with the mode that they have without MODE. Charts come late, when there is
 * something to show. The last tests take tasks and a worker away, and add a worker. */
const all = [
    [WIDE, {keys, queueing, oneTask, literally, searching, thousands, schedules, batches,
        events, theme, lost, roles, onCall, fullRedis, retries, flood, emptied, oneCustomer,
        floodByClicks, ownToken}],
    [NARROW, {sessions, audit, redisAway, errors, steady, tracebacks, failures, labels,
        longSearch, editing, again, family, agenda, counts, ages, deadWorker, failedChild}],
    [WIDE, {pages, charts, waiting, filtered, breaker, groups, kinds, limits, workers,
        workflow, typed, nextTimes, missingShard}],
    [WIDE, {overviewTruths, taskPages, problems, overTls}],
    [NARROW, {lostAnswers, limitForm, absences}],
    [WIDE, {colleagues, consequences, smallThings, deaths}],
    [WIDE, {limitDialogs, workflowTruths}],
].flatMap(([mode, tests]) => Object.entries(tests).map(([name, test]) => ({name, test, mode})));

const wanted = process.argv.slice(2);
for (const name of wanted)
    if (!all.some((one) => one.name === name)) fail(`there is no test ${name}`);
let failed = 0;
for (const {name, test, mode} of all) {
    if (wanted.length && !wanted.includes(name)) continue;
    const begin = Date.now();
    await setMode(process.env.MODE || mode);
    try {
        await test();
        await leave(name);
        console.log(`# ${name}: ${Date.now() - begin} ms`);
    } catch (e) {
        failed += 1;
        console.error(`FAILED: ${name}: ${e.stack}`);
        await discard(name);
    } finally {
        await stopAll();
    }
}
await quit();
if (failed) process.exitCode = 1;
else summary();
