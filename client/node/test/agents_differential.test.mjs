// SPDX-License-Identifier: MIT
// An agent of the AI SDK does within a task what it does outside one. Each case runs without Stint, and then
// with a replay after each step. It must have the same result, and the provider must see the same requests.
// The last tests have what differs on purpose, as docs/guides/agents.md lists it.
import assert from 'node:assert/strict';
import {createRequire} from 'node:module';
import test, {after} from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';

import {durable} from '../ai.cjs';
import {StepFailed, testing} from '../index.js';
import {deploy, failureOf, flow, outputOf, queue, runsOf} from './scenario.mjs';
import {Provider} from './scripted_provider.mjs';

const require = createRequire(import.meta.url); // Only it looks in NODE_PATH.
const {z} = require('zod');
const {APICallError, ToolLoopAgent, generateText, jsonSchema, stepCountIs, streamText, tool} = require('ai');
const IS_OLD = require('ai/package.json').version.startsWith('6.');
globalThis.AI_SDK_LOG_WARNINGS = false;

const provider = await new Provider().start();
after(() => provider.stop());
const MODELS = {
    openai: require('@ai-sdk/openai-compatible').createOpenAICompatible({name: 'test', baseURL: provider.url})('m'),
    gemini: require('@ai-sdk/google').createGoogleGenerativeAI({apiKey: 'none', baseURL: provider.url})('gemini-2.5-pro')};
const {openai: model} = MODELS;
const START = Date.UTC(2000, 0);
const COMMON = {maxRetries: 0, stopWhen: stepCountIs(9), onError() {}};
const WAYS = {
    generate: async (options) => (await generateText({...COMMON, ...options})).text,
    stream: (options) => streamText({...COMMON, ...options}).text};

const toolOf = (execute, more) => tool({inputSchema: jsonSchema({type: 'object'}), execute, ...more});
/** Returns a script in which the model calls these tools, and then answers. */
const calling = (...calls) => ({said, system = '', turn}) =>
    turn === 0 ? {text: 'Wait.', calls, id: system + said.join('').replace(/\W/g, '')} : {text: ['About ', system + said.join()]};
const echo = ({said, system = ''}) => ({text: system + said.join()});
/** Returns a script that begins with these answers. */
const first = (...answers) => (request) => answers[request.n] ?? echo(request);
const sorted = (requests) => requests.map((one) => JSON.stringify(one)).sort();

/** Runs a handler as a task, and lets `check` look at that. The handler also gets the number of its run. */
async function withStint(script, handler, check, options) {
    const t = await testing({replay: true});
    let nRuns = 0;
    Object.assign(provider, {script, requests: []});
    try {
        await check(await queue((run) => handler(run, nRuns++), options), t);
    } finally {
        await t.close();
    }
}

/** @param {(context: {wrap: Function, run?: object, nth: number, note: Function}) => Promise<unknown>} agent
 *     `wrap` stands for `durable`, and `note` takes the side effects of tools */
async function compare(script, agent) {
    const effects = [[], []];
    Object.assign(provider, {script, requests: []});
    const bare = await agent({wrap: ({model: own, tools}) => ({model: own, tools}), nth: 0, note: (one) => effects[0].push(one)});
    const requests = sorted(provider.requests);
    await withStint(script, (run, nth) => agent({wrap: durable, run, nth, note: (one) => effects[1].push(one)}), async (job) => {
        assert.deepEqual(await job.result(), bare);
        assert.deepEqual(sorted(provider.requests), requests);
        assert.deepEqual(effects[1].sort(), effects[0].sort());
        assert.doesNotMatch(await outputOf(job), /stint:/);
        assert.ok((await runsOf(job)).length > 1);
    });
    return bare;
}

/** Tests with each provider, and with each way to call it. The SDK's options go to `ask`. */
function each(name, body) {
    for (const [company, own] of Object.entries(MODELS))
        for (const [way, ask] of Object.entries(WAYS))
            test(`${name} (${company}, ${way})`, () => body(own, ask, way, company));
}

/** Returns a function that loads a document. Their order is another in each run. */
function loader(documents, nth) {
    const order = nth % 2 === 0 ? documents : documents.toReversed(), loads = new Map();
    order.reduce((last, one) => loads.set(one, last.then(() => sleep(8, one))).get(one), Promise.resolve());
    return (one) => loads.get(one);
}

class Account {
    login = {user: 'ann', password: 'open sesame'};
}

class NotFound extends Error {
    toString() {
        return 'HTTP 404';
    }
}

class Price {
    cents = 150;

    toJSON() {
        return (this.cents / 100).toFixed(2);
    }
}

// ---- The same with and without Stint ------------------------------------------

each('tools, and their errors', (own, ask) => compare(calling('look', 'refuse', 'nothing'), ({wrap, note}) => ask({
    ...wrap({model: own, tools: {
        look: toolOf(() => note('look') && {z: 1, a: [null, 'x\0'], 'k\0': 2, $ai: 3}),
        refuse: toolOf(() => Promise.reject(new RangeError('no such order'))),
        nothing: toolOf(() => {})}}),
    prompt: 'order'})));

each("an error with a toString of its own", (own, ask) => compare(calling('parse', 'own', 'inherited', 'node'), ({wrap}) => ask({
    ...wrap({model: own, tools: {
        parse: toolOf(() => z.object({order: z.number()}).parse({})),
        own: toolOf(() => Promise.reject(Object.assign(new Error('gone'), {toString: () => 'HTTP 410'}))),
        inherited: toolOf(() => Promise.reject(new NotFound('gone'))),
        node: toolOf(() => Buffer.alloc(-1))}}),
    prompt: 'order'})));

test("a field of a tool's value that is undefined", () => compare(calling('look'), ({wrap}) => WAYS.generate({
    ...wrap({model, tools: {look: toolOf(() => ({$stint: 1, n: NaN, b: undefined, c: {d: undefined}}), {
        toModelOutput: ({output: {b = 'none', c: {d = 'none'}}}) => ({type: 'text', value: `${b} ${d}`})})}}),
    prompt: 'order'})));

each('a model that prepareStep takes from a second durable', async (own, ask) => {
    const script = (one) => one.turn < 3 ? {calls: ['look'], id: one.said[0] + one.turn} : echo(one);
    for (const turn of [0, 1, 3])
        await compare(script, ({wrap, nth, note}) => {
            const load = loader(['a', 'b'], nth);
            return Promise.all(['a', 'b'].map(async (one) => {
                const prompt = await load(one), big = wrap({model: own, name: 'big'}).model;
                return ask({...wrap({model: own, tools: {look: toolOf(() => note(one) && one)}}), prompt,
                            prepareStep: ({stepNumber}) => stepNumber === turn ? {model: big} : {}});
            }));
        });
});

each("without retry_failed, a call has the SDK's retries", async (own, ask) => {
    const fault = {status: 500, headers: {'retry-after-ms': '1'}};
    for (const [maxRetries, nFaults, outcome] of [[undefined, 2, 'hello'], [undefined, 3, 'failed'], [3, 3, 'hello'], [0, 1, 'failed']])
        assert.equal(outcome, await compare(first(...Array(nFaults).fill(fault)), ({wrap}) =>
            Promise.resolve(ask({...wrap({model: own}), maxRetries, prompt: 'hello'})).catch(() => 'failed')));
});

test('the SDK knows the error of a call', () => compare(first({status: 400}), ({wrap}) =>
    WAYS.generate({...wrap({model}), prompt: 'go'}).catch((err) => APICallError.isInstance(err instanceof StepFailed ? err.cause : err))));

each("the JSON of a tool's value", (own, ask) => compare(calling('look'), ({wrap}) => ask({
    ...wrap({model: own, tools: {look: toolOf(() => ({
        set: new Set([1]), map: new Map([[1, 2]]), bytes: Buffer.from('ab'), floats: new Float32Array([0.5]), at: new Date(5),
        account: new Account(), plain: {login: {password: 'x'}}, price: new Price()}))}}),
    prompt: 'order'})));

each("the types of a tool's value", (own, ask) => compare(calling('draw'), ({wrap}) => ask({
    ...wrap({model: own, tools: {draw: toolOf(
        () => ({image: Buffer.from([137, 80, 78]), tags: new Set(['a', new URL('x:y')]), sizes: new Map([[1, new Date(5)]]),
                raw: new Uint8Array([1, 2]).buffer, floats: new Float32Array([0.5])}),
        {toModelOutput: ({output: {image, tags, sizes, raw, floats}}) => ({type: 'text', value: [
            image.toString('base64'), ...tags, sizes.get(1).getTime(), raw.byteLength, floats[0]].join()})})}}),
    prompt: 'picture'})));

each('agents side by side', (own, ask) => compare(calling('look'), ({wrap, nth, note}) => {
    const documents = ['a', 'b', 'c'], load = loader(documents, nth);
    return Promise.all(documents.map(async (one) => {
        const prompt = await load(one);
        return ask({...wrap({model: own, tools: {look: toolOf(() => note(one) && one)}}), prompt});
    }));
}));

for (const [name, script] of [['', calling('look')], [', and calls with one id', (one) => ({...calling()(one), id: 'x'})]])
    test(`runs of one agent side by side${name}`, () => compare(script, ({wrap, nth}) => {
        const agent = new ToolLoopAgent(wrap({model, tools: {look: toolOf((_, {messages}) => messages[0].content)}}));
        const documents = ['a', 'b', 'c'], load = loader(documents, nth);
        return Promise.all(documents.map(async (one) => (await agent.generate({prompt: await load(one)})).text));
    }));

test('an agent that is made outside its task', () => {
    const agents = new Map([[true, new ToolLoopAgent(durable({model}))], [false, new ToolLoopAgent({model})]]);
    return compare(echo, ({run, nth}) => {
        const documents = ['a', 'b', 'c'], load = loader(documents, nth), agent = agents.get(run !== undefined);
        return Promise.all(documents.map(async (one) => (await agent.generate({prompt: await load(one)})).text));
    });
});

test('branches without Promise.all', () => compare(echo, async ({wrap, nth}) => {
    const load = loader(['a', 'b'], nth);
    const [a, b] = ['a', 'b'].map((one) => load(one).then((prompt) => WAYS.generate({...wrap({model}), prompt})));
    return [await a, await b];
}));

test('agents that differ only in their instructions', () => compare(echo, ({wrap, nth}) => {
    const load = loader(['a', 'b'], nth);
    return Promise.all(['a', 'b'].map((one) => load(one).then((system) => WAYS.generate({...wrap({model}), system, prompt: 'go'}))));
}));

test('branches with several runs each', () => compare(echo, ({wrap, nth}) => {
    const load = loader(['a', 'b'], nth), ask = (prompt) => WAYS.stream({...wrap({model}), prompt});
    return Promise.all(['a', 'b'].map(async (one) => ask(`again ${await ask(await load(one))}`)));
}));

test('equal prompts go by their order', () => compare(({n}) => ({text: `answer ${n}`}), async ({wrap}) => {
    const ask = () => WAYS.generate({...wrap({model}), prompt: 'joke'});
    return [await ask(), await ask(), (await Promise.all([ask(), ask()])).sort()];
}));

each('an agent within a tool', async (own, ask) => {
    for (const workflowTools of [[], ['inner']])
        await compare((one) => (one.said[0] === 'outer' ? calling('inner') : echo)(one), ({wrap}) => ask({
            ...wrap({model: own, workflowTools, tools: {inner: toolOf(() => ask({...wrap({model: own}), prompt: 'inner'}))}}),
            prompt: 'outer'}));
});

each('text that cannot be emitted as it is', (own, ask) =>
    compare(() => ({text: ['\x01'.repeat(12000), 'a\0b', 'é'.repeat(40000)]}), async ({wrap}) =>
        Buffer.from(await ask({...wrap({model: own}), prompt: 'long'})).toString('base64')));

each('a refused message does not end a chat', (own, ask) => compare(first({status: 400}), async ({wrap}) => {
    const say = (prompt) => Promise.resolve(ask({...wrap({model: own}), prompt})).catch(() => 'refused');
    return [await say('rude'), await say('kind')];
}));

test('approvals side by side', () => compare(calling('pay'), ({wrap, nth, note}) => {
    const load = loader(['a', 'b'], nth);
    return Promise.all(['a', 'b'].map(async (one) => {
        const messages = [{role: 'user', content: await load(one)}];
        const ask = () => generateText({...wrap({model, tools: {pay: toolOf(() => note(one) && one, {needsApproval: true})}}), messages});
        const {content, response} = await ask(), {approvalId} = content.at(-1);
        messages.push(...response.messages, {role: 'tool', content: [{type: 'tool-approval-response', approvalId, approved: true}]});
        return (await ask()).text;
    }));
}));

each('a direct call', async (own, ask) => {
    provider.script = calling('look');
    deploy(() => ask({...durable({model: own, tools: {look: toolOf(() => 1)}}), prompt: 'it'}));
    assert.equal(await flow.direct(), 'About it');
});

// ---- Replays -------------------------------------------------------------------

each('the id of an approval is the same in each replay', (own, _, way) => {
    const ids = new Set();
    return withStint(calling('pay', 'pay'), async (run) => {
        const options = {...durable({model: own, tools: {pay: toolOf(() => 1, {needsApproval: true})}}), prompt: 'pay'};
        const agent = new ToolLoopAgent(options), result = await agent[way]({prompt: 'pay'});
        const asked = (await result.content).flatMap((part) => part.approvalId ?? []);
        asked.forEach((id) => ids.add(id));
        return run.waitFor(asked[1]);
    }, async (job, t) => {
        await t.run();
        await t.client.signalTask(job.id, 'yes', {name: [...ids][1]});
        assert.deepEqual([await job.result(), ids.size], ['yes', 2]);
    });
});

test('prompts may have the time', async () => {
    const tools = {look: toolOf(() => 'seen')}, script = ({n, turn}) => turn === 0 ? {calls: ['look']} : {text: `answer ${n}`};
    for (const shared of [undefined, durable({model, tools})])
        await withStint(script, async (run, nth) => {
            const ask = () => WAYS.generate({...shared ?? durable({model, tools}), prompt: `It is ${nth >> 1}.`});
            await sleep(1);
            return [await ask(), await ask(), await ask()];
        }, async (job) => {
            assert.deepEqual(await job.result(), ['answer 1', 'answer 3', 'answer 5']);
            assert.doesNotMatch(await outputOf(job), /stint:/);
        });
});

test('agents side by side may have the time, if they await only steps', () => withStint(
    ({said}) => ({text: said[0][0]}),
    (run, nth) => Promise.all(['a', 'b'].map(async (one) => {
        const ask = (prompt) => WAYS.generate({...durable({model}), prompt: `${prompt} at ${nth}`});
        return await ask(await run.step(`load-${one}`, () => one)) + await ask(one.toUpperCase());
    })),
    async (job) => {
        assert.deepEqual([await job.result(), provider.requests.length], [['aA', 'bB'], 4]);
        assert.doesNotMatch(await outputOf(job), /stint:/);
    }));

test('it warns if racing prompts do not tell their runs apart', async () => {
    for (const promptOf of [() => 'the same', (one, nth) => `${one} at ${nth}`])
        await withStint(echo, (run, nth) => Promise.all(['a', 'b'].map(async (one, i) => {
            await sleep(1 + 10 * i);
            return WAYS.generate({...durable({model}), prompt: promptOf(one, nth)});
        })), async (job) => {
            await job.result();
            assert.match(await outputOf(job), /prompts do not tell their stored runs apart/);
        });
});

test('it warns if a new run holds a semaphore, for which the owner of a stored run waits', () => withStint(echo, (run, nth) => {
    const load = loader(['a', 'b'], nth);
    let last = Promise.resolve();
    return Promise.all(['a', 'b'].map((one) => load(one).then((prompt) =>
        last = last.then(() => WAYS.generate({...durable({model}), prompt})))));
}, async (job) => {
    await job.result().catch(() => {});
    assert.match(await outputOf(job), /prompts do not tell their stored runs apart/);
}));

test('it fails if a new run has taken the stored answer of a later one', () => withStint(echo, async (run, nth) => {
    for (const prompt of nth === 0 ? ['old'] : ['new', 'old'])
        await WAYS.generate({...durable({model}), prompt});
}, async (job) => assert.match((await failureOf(job)).message, /has got the stored answer of another run/)));

test('a new run does not get the answer of one that a deployment has removed', () => withStint(echo, async (run, nth) => {
    const answers = [];
    for (const prompt of nth < 2 ? ['gone', 'kept'] : ['kept', 'new'])
        answers.push(await WAYS.generate({...durable({model}), prompt}));
    return answers;
}, async (job) => assert.deepEqual(await job.result(), ['kept', 'new'])));

test('steps have the names that release 0.5.0 gives them', () => withStint(calling('look'), async () => {
    const [one, two] = [0, 1].map(() => durable({model, tools: {look: toolOf(() => 1)}}));
    for (const [parts, prompt] of [[two, 'a'], [one, 'b'], [one, 'c']])
        await WAYS.generate({...parts, prompt});
}, async (job, t) => {
    await job.result();
    assert.equal((await t.client.taskSteps(job.id)).map(({name}) => name).join(' '), 'agent:2.model agent:2.look:a-0 ' +
        'agent:2.model#2 agent.model agent.look:b-0 agent.model#2 agent.model#3 agent.look:c-0 agent.model#4');
}));

// ---- What differs on purpose ---------------------------------------------------

const RETRY_INFO = {'@type': 'type.googleapis.com/google.rpc.RetryInfo', retryDelay: '37s'};
const PER_DAY = {violations: [{quotaId: 'GenerateRequestsPerDayPerProjectPerModel'}]};
/** For an error that comes three times: the seconds from each request to the next. The task has one retry, after 10 s. */
const FAULTS = {
    'a 429 holds the limit': [{status: 429, headers: {'retry-after': '7'}}, [7, 7, 7]],
    "Gemini's delay": [{status: 429, error: {details: [RETRY_INFO]}}, [37, 37, 37]],
    'a request that is too large': [{status: 429, error: {message: 'Request too large for m on tokens per min'}}, []],
    'a quota that is used up': [{status: 429, error: {type: 'insufficient_quota'}}, [10]],
    'a daily quota': [{status: 429, error: {details: [PER_DAY, RETRY_INFO]}}, [10]],
    'no credit': [{status: 402}, [10]],
    'Retry-After on a 503': [{status: 503, headers: {'retry-after': '90'}}, [90]],
    'a delay of days': [{status: 503, headers: {'retry-after': '999999'}}, [3600]]};

for (const [name, [fault, gaps]] of Object.entries(FAULTS))
    test(name, async () => {
        for (const [own, ask] of [[MODELS.openai, WAYS.generate], [MODELS.gemini, WAYS.stream]])
            await withStint(first(fault, fault, fault), () => ask({...durable({model: own, limits: ['llm']}), prompt: 'hello'}),
                async (job, t) => {
                    await t.client.setLimit('llm', {rate: 100, per: 1});
                    const outcome = await job.result().catch(() => 'failed');
                    assert.deepEqual([outcome, provider.requests.length], [gaps.length === 3 ? 'hello' : 'failed', gaps.length + 1]);
                    assert.equal((t.now - START) / 1000, gaps.reduce((a, b) => a + b, 0));
                }, {retry_failed: 1});
    });

test("retry_failed replaces the SDK's retries, which wait 2 and 4 seconds", async () => {
    for (const [options, nRequests, seconds] of [[{}, 3, 6], [{retry_failed: 0}, 1, 0], [{retry_failed: 1}, 2, 10]])
        await withStint(() => ({status: 500}), () => generateText({...durable({model}), prompt: 'go'}), async (job, t) => {
            assert.match((await failureOf(job)).message, /not now/);
            assert.deepEqual([provider.requests.length, (t.now - START) / 1000], [nRequests, seconds]);
        }, options);
});

test("a call that the SDK's timeout has ended is not tried again", async () => {
    let nCalls = 0;
    const slow = {...durable({model}).model, doGenerate: ({abortSignal}) => sleep(60_000, nCalls++, {signal: abortSignal})};
    await withStint(echo, () => WAYS.generate({...durable({model: slow}), timeout: 20, prompt: 'go'}), async (job) => {
        await failureOf(job);
        assert.equal(nCalls, 1);
    }, {retry_failed: 2});
});

each('a failure in the second call can be caught', (own, _, way) => withStint(
    (one) => one.turn === 0 ? calling('look')(one) : {status: 400},
    async () => {
        const options = () => ({...COMMON, ...durable({model: own, tools: {look: toolOf(() => 1)}}), prompt: 'go'});
        const reads = way === 'generate' ? [() => generateText(options())] : [
            () => streamText(options()).text, () => streamText(options()).steps,
            () => Array.fromAsync(streamText(options()).textStream), () => Array.fromAsync(streamText(options()).fullStream)];
        for (const read of reads)
            await assert.rejects(async () => read(), (err) => err instanceof StepFailed && err.cause.statusCode === 400);
        if (way === 'stream')
            await streamText(options()).consumeStream();
        return 'caught';
    }, async (job) => assert.equal(await job.result(), 'caught')));

test('a chat starts over after a refused message', () => withStint(first({status: 400}), async (run) => {
    const answer = await Promise.resolve(WAYS.stream({...durable({model}), prompt: 'hello'})).catch(() => undefined);
    return answer ?? run.startOver();
}, async (job) => assert.equal(await job.result(), 'hello')));

for (const [company, own] of Object.entries(MODELS)) {
    const retried = (fault, options) => withStint(
        first(fault), () => WAYS.stream({...durable({model: own}), prompt: 'whole', ...options()}),
        async (job) => assert.deepEqual([await job.result(), provider.requests.length], ['whole', 2]), {retry_failed: 1});
    // Only the call that stalls has a timeout, so a busy machine fails no other.
    const atFirst = (timeout) => () => provider.requests.length === 0 ? {timeout} : {};
    if (!IS_OLD || company !== 'gemini') // That one takes the end of the stream for the end of the answer.
        test(`an answer that is cut is tried again (${company})`, () => retried({text: 'half', end: 'cut'}, () => ({})));
    test(`chunkMs ends a call that stalls (${company})`, () => retried({text: 'half', end: 'stall'}, atFirst({chunkMs: 20})));
    if (!IS_OLD)
        test(`so does firstChunkMs (${company})`, () => retried({text: '', end: 'stall'}, atFirst({firstChunkMs: 20})));
}

each('a pause does not wait for the timeouts of the SDK', (own, ask) => withStint(calling('nap'), (run) => ask({
    ...durable({model: own, tools: {nap: toolOf(() => run.sleep('nap', 1))}, workflowTools: ['nap'], limits: ['llm']}),
    prompt: 'go', timeout: {stepMs: 4800, chunkMs: 4900, totalMs: 4950}}), async (job, t) => {
    await t.client.setLimit('llm', {rate: 1, per: 60, burst: 1});
    assert.deepEqual([await job.result(), provider.requests.length, await outputOf(job)], ['About go', 2, '']);
}));

each('an agent with limits fails within a step', (own, ask) => withStint(calling('inner'), () => ask({
    ...durable({model: own, tools: {inner: toolOf(() => ask({...durable({model: own, limits: () => ['llm']}), prompt: 'inner'}))}}),
    prompt: 'outer'}), async (job) => {
    await job.result();
    assert.equal(provider.requests.length, 2);
    for (const text of [JSON.stringify(provider.requests[1]), await outputOf(job)])
        assert.match(text, /has limits, and cannot wait for them within step agent.inner.*workflowTools/);
}));

test('credentials that the model does not get are not stored', () => withStint(calling('look'), () => WAYS.generate({
    ...durable({model, tools: {look: toolOf(() => ({one: new Account(), all: new Set([new Account()])}), {
        toModelOutput({output}) {
            assert.throws(() => output.one.login.password, /was not stored/);
            return {type: 'text', value: JSON.stringify([output.one, ...output.all])};
        }})}}),
    prompt: 'go'}), async (job, t) => {
    await job.result();
    assert.equal(provider.requests[1].messages.at(-1).content, '[{"login":{"user":"ann"}},{"login":{"user":"ann"}}]');
    assert.doesNotMatch(JSON.stringify(await t.client.taskSteps(job.id)), /sesame/);
    assert.match(await outputOf(job), /has returned a Account, and its toModelOutput gets only the JSON/);
}));
