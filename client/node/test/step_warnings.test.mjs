// SPDX-License-Identifier: MIT
// The warnings of an undo beside the other branches of a failed Promise.all, of a timer that beats a
// failure, of a minified class, of a step that changes a variable of its handler, of a finally, and
// of a sleep that a step outlasts.
import assert from 'node:assert/strict';
import {EventEmitter} from 'node:events';
import test from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {task, testing} from '../index.js';

let nTasks = 0, nCalls = 0;

const fail = () => Promise.reject(new Error('down'));
const hotel = async (run) => run.step('hotel', fail);
const car = (run) => run.step('reserve', () => sleep(10)).then(() => run.step('pay', () => 1));
const train = (run) => run.sleep('night', 60).then(() => run.step('seat', () => 1));
const undone = (run, booking) => booking.catch(() => run.step('undo', () => 1))
    .then(() => run.sleep('s', 1));

// Returns what all runs of the handler have printed.
async function outputOf(handler, ...args) {
    const t = await testing();
    const job = await task(`flow${++nTasks}`, handler).delay(...args);
    await job.result().catch(() => {});
    const {runs} = await job.status({runs: true});
    await t.close();
    return runs.map((run) => run.output ?? '').join('');
}

const warningsOf = async (book) =>
    (await outputOf((run) => undone(run, book(run)))).split('Promise.all has failed').length - 1;

test('an undo beside a branch warns in each run', async () => {
    for (const book of [(run) => Promise.all([hotel(run), car(run)]),
                        (run) => Promise.all([run.step('hotel', fail), train(run)]),
                        (run) => Promise.all([Promise.all([hotel(run)]), car(run)])])
        assert.equal(await warningsOf(book), 2, String(book));
});

test('branches that have ended, are awaited or have a fallback do not', async () => {
    const awaits = (branches) => Promise.all(branches).finally(() => Promise.allSettled(branches));
    for (const book of [(run) => Promise.all([hotel(run), run.step('car', () => sleep(10))]),
                        (run) => Promise.all([hotel(run), run.step('car', fail)]),
                        (run) => Promise.allSettled([hotel(run), car(run)]).then(fail),
                        (run) => awaits([hotel(run), car(run)]),
                        (run) => Promise.all([undone(run, hotel(run)), car(run)])])
        assert.equal(await warningsOf(book), 0, String(book));
});

test('a failure that nothing catches does not', async () => {
    assert.doesNotMatch(await outputOf((run) => Promise.all(
        [hotel(run).finally(() => void run.step('next', () => 1)), car(run)])), /has failed, while/);
});

test('Promise.all calls the then of a query once', async () => {
    let n = 0;
    await outputOf((run) => Promise.all([run.step('a', () => 1), {then: (give) => give(++n)}]));
    assert.equal(n, 1);
});

test('a timer that fires while a failure waits warns', async () => {
    const timed = (ms) => outputOf((run) => Promise.allSettled([
        Promise.race([hotel(run), sleep(ms, undefined, {ref: false})]),
        run.step('slow', () => sleep(600))]));
    assert.match(await timed(300), /step hotel has failed, and a timer has fired/);
    assert.doesNotMatch(await timed(60000), /timer/);
});

test('an error of a class that seems minified warns', async () => {
    class lu extends Error {}
    assert.match(await outputOf((run) => run.step('a', () => Promise.reject(new lu()))),
                 /the error of step a has the class lu\. .* minifier/);
});

test('a step that changes a variable of its handler warns', async () => {
    for (const [variable, handler] of [
        ['id', async (run) => {
            let id;
            await run.step('a', async () => { id = await Promise.resolve(7); });
            return `order ${id}`;
        }],
        ['total', async (run) => {
            let n = 2, total = 0;
            while (n-- > 0)
                await run.step('a', () => total += 5);
            return total;
        }],
        ['offset', async (run) => {
            let offset = 0;
            for (let i = 0; i < 2; i++)
                await run.step('a', () => offset++);
        }],
        ['undos', async function (run) {
            const undos = [];
            await run.step('a', () => undos.push('car'));
            return [...undos];
        }],
        ['order', async (run, order) => {
            await run.step('a', () => { order.payment.id ??= 7; });
            return order;
        }]])
        assert.match(await outputOf(handler, {payment: {}}),
                     new RegExp(`step a changes the variable ${variable}\\. A replay`));
});

const logged = (run, name, fn) => run.step(name, async () => [name, await fn()]);
const append = async (list) => list.push(await Promise.resolve('answer'));

test('so does one that changes it through a helper', async () => {
    for (const [variable, handler] of [
        ['messages', async (run) => {
            const messages = [];
            const answer = await run.step('a', () => append(messages));
            return run.step('b', () => [answer, messages]);
        }],
        ['order', async (run, order) => {
            await run.step('a', () => append(order.items));
            return order;
        }],
        ['total', async (run) => {
            let total = 0;
            const add = (n) => { total += n; };
            function book() { add(5); }
            await run.step('a', () => book());
            return total;
        }],
        ['booked', async (run) => {
            const booked = [], undo = () => booked.length;
            await run.step('a', () => booked.push('car'));
            return undo();
        }],
        ['failed', async (run) => {
            const failed = [];
            for (const isBad of [false, true])
                await run.step('a', () => isBad && append(failed));
            return failed;
        }],
        ['sent', async (run) => {
            const sent = [];
            await Promise.all([1, 2].map(() => run.step('a', () => append(sent))));
            return sent;
        }],
        ['seen', async (run) => {
            const seen = new Set();
            await run.step('a', () => { seen.add(7); });
            return seen.size;
        }]])
        assert.match(await outputOf(handler, {items: []}),
                     new RegExp(`step a(#2)? changes the variable ${variable}\\. A replay`));
});

test('so does a step in a service or behind a wrapper', async () => {
    const service = {async go(run) {
        const sent = [];
        await run.step('count', () => { nCalls = nCalls + 1; });
        await run.step('a', () => append(sent));
    }};
    for (const handler of [(run) => service.go(run), service.go.bind(service)])
        assert.match(await outputOf(handler), /^stint: step a changes the variable sent/);
});

test('so does one that adds to the history of an object, in any round', async () => {
    class Agent {
        history = [];
        ask() { return append(this.history); }
    }
    for (const make of [() => new Agent(), () => ({history: [], ask: Agent.prototype.ask})])
        assert.match(await outputOf(async (run) => {
            const agent = make();
            for (let round = 1; round <= 30; round++)
                await run.step('a', () => round === 30 && agent.ask());
        }), /^stint: step a#30 changes the variable agent/);
});

test('so does one that sets a field of an object, also through a wrapper around run.step', async () => {
    class Order {
        payment = null;
        nItems = 0;
        charge() { this.payment = 'paid'; }
        count() { this.nItems++; }
    }
    for (const method of ['charge', 'count'])
        assert.match(await outputOf(async (run) => {
            const order = new Order();
            for (const name of 'abc')
                await logged(run, name, () => order.nItems);
            await logged(run, 'd', () => order[method]());
        }), /^stint: step d changes the variable order/);
    assert.match(await outputOf(async (run) => {
        let id;
        await logged(run, 'a', () => { id = 7; });
        return id;
    }), /^stint: step a changes the variable id/);
});

test('so does one that sets a field of this, unless the object outlasts the run', async () => {
    class Flow {
        charge() { this.payment = 'paid'; }
        async go(run) {
            await run.step('rates', () => { this.rateCache = 1; });
            await run.step('a', () => this.charge());
        }
        goLogged(run) { return logged(run, 'b', () => this.charge()); }
    }
    const service = new Flow();
    assert.match(await outputOf((run) => new Flow().go(run)), /^stint: step a changes the variable this.payment/);
    assert.match(await outputOf((run) => new Flow().goLogged(run)), /^stint: step b changes the variable this/);
    assert.equal(await outputOf((run) => service.go(run)), '');
});

test('a step warns if it calls a task without the retries of that task', async () => {
    const retried = task('retried', {retry_failed: 3}, () => 1), plain = task('plain', () => 1);
    assert.match(await outputOf((run) => run.step('a', () => retried(run))), /step a calls retried as a plain/);
    assert.equal(await outputOf(async (run) => {
        await run.step('a', () => retried(run), {retry_failed: 3});
        await run.step('b', () => plain(run));
        retried(run);
    }), '');
});

test('what a client or the handler changes during a step does not warn', async () => {
    const fake = {sent: [], send() { this.sent.push(1); }};
    const use = (client) => client.cache.set(client.accessToken = 'new', client._calls.push(1)).size;
    assert.equal(await outputOf(async (run) => {
        const client = new class { _calls = []; accessToken = ''; cache = new Map(); }(), done = [];
        const lazy = {get row() { throw new Error('loaded'); }};
        await run.step('client', () => lazy && use(client));
        const rows = Object.assign([1], {values: [2]});
        const connection = new EventEmitter(), row = new class { save() {} }();
        await run.step('state', () => [connection, row].forEach((one) => Object.assign(one, {status: 1})));
        await run.step('rows', () => rows.length);
        await run.step('fake', () => fake.send());
        await Promise.all([run.step('slow', () => sleep(50, done.length)),
                           run.step('quick', () => 1).then((one) => done.push(one))]);
        return [done, typeof client, typeof lazy, fake.sent];
    }), '');
});

test('a step that changes only its own variables, or those of its module, does not', async () => {
    assert.equal(await outputOf(async (run, status) => {
        const rows = await run.step('own', () => {
            const rows = [];
            for (let i = 0; i < 2; i++)
                rows.push(i);
            return rows;
        });
        await run.step('module', () => nCalls++);
        // status = 1
        await run.step('text', () => `UPDATE orders SET status = ${status}` + 'status = 2');
        await run.step('tests', () => status === 1 || status <= 2 || rows.map((status) => status));
        await run.step('field', () => { ({}).status = 1; });
        await run.step('returns', () => {
            rows.push(2);
            return rows;
        });
        const order = {save() {}};
        await run.step('saves', () => {
            order.status = 'paid';
            order.save();
        });
        return [rows, status, nCalls, order.id];
    }, 0), '');
});

test('a finally with a step warns if its block awaits startOver', async () => {
    assert.match(await outputOf(async (run, isLast) => {
        try { return isLast || await run.startOver(true); } finally { await run.step('unlock', Date.now); }
    }), /a finally around startOver/);
    assert.equal(await outputOf(async (run, isLast) => {
        try { await run.sleep('s', 1); } finally { await run.step('unlock', Date.now); }
        return isLast || await run.startOver(true);
    }), '');
});

test('a finally that a pause leaves out warns, unless it has a step or lies within one', async () => {
    const free = () => nCalls++, nap = (run) => run.sleep('s', 1);
    const warns = async (handler) => /a finally around steps/.test(await outputOf(handler));
    assert.ok(await warns(async (flow) => {
        try { await flow.sleep('s', 1); } finally { free(); }
    }));
    assert.ok(await warns(async function named(run) {
        try { await nap(run); } catch { return; } finally { free(); }
    }));
    assert.ok(!await warns(async (run) => {
        try { await nap(run); } finally { await run.step('free', free); }
    }));
    assert.ok(!await warns(async (run) => {
        try { [run.id].map(String); } finally { free(); }
        await run.step('a', () => { try { String(run); } finally { free(); } });
        await nap(run);
    }));
});

test('a sleep whose time passes during the step that it races warns', async () => {
    const warns = async (how, seconds) => /the time of step late has passed during step work/.test(
        await outputOf(async (run) => {
            await Promise[how]([run.step('work', () => sleep(100)), run.sleep('late', seconds)]);
            await run.sleep('s', 1);
        }));
    assert.deepEqual([await warns('race', 0.01), await warns('race', 60), await warns('all', 0.01)],
                     [true, false, false]);
});

test('many steps may listen to the signal', async (context) => {
    const {mock} = context.mock.method(process, 'emitWarning');
    await outputOf((run) => Promise.all(Array.from(
        {length: 20}, (_, i) => run.step(`s${i}`, ({signal}) => sleep(1, null, {signal})))));
    assert.equal(mock.callCount(), 0);
});

test('a step behind a wrapper warns if it changes a variable of the wrapped function', async () => {
    const wrapped = (handler) => outputOf((run) => handler(run));
    assert.match(await wrapped(async (run) => {
        let id;
        await run.step('a', () => { id = 7; });
        return id;
    }), /step a changes the variable id/);
    const traced = (handler) => (...args) => handler(...args), outer = [];
    assert.match(await wrapped(traced(async (run) => {
        const sent = [];
        await run.step('outer', () => outer.push(1));
        await run.step('a', () => append(sent));
    })), /^stint: step a changes the variable sent/);
    assert.equal(await wrapped((run) => run.step('a', () => {
        let id = nCalls++;
        id = id + 1;
        return id;
    })), '');
});

test('waitAny refuses a span behind its list', async () => {
    assert.match(await outputOf((run) => run.waitAny(['a'], '1s')), /and then \{timeout\}/);
});

test('a missing await is named, in a result and behind the return', async (context) => {
    assert.match(await outputOf((run) => ({receipt: run.step('a', () => 1)})), /holds a Promise/);
    const {mock} = context.mock.method(process, 'emitWarning', () => {});
    let late;
    await outputOf(async (run) => {
        await run.step('a', () => 1);
        late = () => run.step('mail', () => 1);
    });
    late();
    assert.match(mock.calls[0].arguments[0], /has returned before step mail, which does not run/);
});

test('startOver fails after a sleep or a wait that nothing awaits', async (context) => {
    const t = await testing();
    context.after(() => t.close());
    for (const wait of [(run) => run.sleep('month', '30d'), (run) => run.waitFor('month')]) {
        let nBills = 0;
        const job = await task(`flow${++nTasks}`, {retry_failed: 3}, async (run) => {
            wait(run);
            return await run.step('bill', () => ++nBills) < 3 && run.startOver();
        }).delay();
        await assert.rejects(job.result(), /nothing has awaited step month, so startOver/);
        assert.equal(nBills, 1);
    }
});

test('a round that leaves a deadline unused starts over with a warning', async () => {
    let nRounds = 0;
    assert.match(await outputOf(async (run, isLast) => {
        if (isLast)
            return nRounds++;
        run.sleep('deadline', 60);
        await run.sleep('rest', 1);
        return run.startOver(true);
    }), /nothing has awaited step deadline before startOver/);
    assert.equal(nRounds, 1);
});

test('startOver refuses a race or a helper without await', async () => {
    for (const month of [(run) => Promise.race([run.sleep('month', '30d'), run.waitFor('cancel')]),
                         async (run) => { await run.sleep('month', '30d'); }]) {
        assert.match(await outputOf((run, isLast) => isLast || month(run) && run.startOver(true)),
                     /Error: startOver would end (a race|the branch of step month)/);
        assert.equal(await outputOf((run, isLast) => isLast || month(run).then(() => run.startOver(true))), '');
    }
});

test('startOver warns of an argument that does not arrive as the function may expect', async () => {
    const pager = (...next) => outputOf((run, n, cursor = 'first') => n ? cursor : run.startOver(1, ...next), 0, 'b');
    assert.match(await pager(), /leaves out argument 2/);
    assert.match(await pager(undefined, 3), /arrives as null/);
    assert.equal(await pager(undefined) + await pager('c'), '');
});

test('a value, a sleep or a wait that nothing awaits warns', async () => {
    assert.match(await outputOf((run) => run.waitFor('ok', {timeout: 1}) && run.sleep('week', 7)),
                 /nothing has awaited step ok/);
    assert.match(await outputOf((run) => run.step('stock', () => false) ? 'ship' : 'wait'),
                 /nothing has awaited step stock/);
    assert.match(await outputOf((run) => run.sleep('day', 1) && run.sleep('week', 7)),
                 /nothing has awaited step day/);
    assert.equal(await outputOf(async (run) => {
        const price = run.step('price', () => 5);
        run.step('audit', () => {});
        await run.sleep('day', 1);
        return price;
    }), '');
});

test('an undo waits for the rest of a Promise.all within the step, or warns', async () => {
    const saga = (book) => outputOf((run) =>
        run.step('both', () => Promise.all([fail(), book(run)]), {timeout: 4})
            .catch((err) => run.log(`undo after ${err.error}`)));
    assert.match(await saga((run) => sleep(50).then(() => run.log('booked'))), /^booked\s*undo/);
    assert.match(await saga(() => new Promise(() => {})),
                 /rest of its Promise.all goes on[^]*undo after Error: down/);
});

test('a failure names the option that a deployment has raised', async (context) => {
    const t = await testing();
    context.after(() => t.close());
    const deployed = task('deployed', {timeout: 20, retry_failed: 1},
                          (run) => run.step('s', () => t.skip(30)));
    for (const old of [{timeout: 10}, {retry_failed: 0}, {}]) {
        const job = await deployed.options(old).delay();
        await assert.rejects(job.result());
        const {output} = await job.status({output: true});
        assert.equal(/keeps the (\S+)/.exec(output)?.[1], Object.entries(old)[0]?.join('='));
    }
});

test('a test, which shows no output, gets each warning', async (context) => {
    const {mock} = context.mock.method(process, 'emitWarning', () => {});
    await outputOf(async (run) => {
        await run.step('look', () => ({Müller: new WeakMap()}));
        if ((run.state ?? 0) < 3)
            run.again({state: (run.state ?? 0) + 1});
    });
    await outputOf((run) => void run.sleep('night', 60));
    const shown = mock.calls.map((call) => call.arguments[0]).join('\n');
    assert.match(shown, /could not be stored whole[^]*calls again\(\)[^]*returned while step night waits/);
    assert.doesNotMatch(shown, /Müller/);
});

test('allSettled does not hide that a step was refused', async () => {
    assert.match(await outputOf(async (run) => {
        await Promise.allSettled([run.step('a#top', () => 1), run.step('b', () => 1, {retries: 3})]);
    }), /^stint: a step was refused: .*a#top.*\nstint: a step was refused: .*retries/);
});
