// SPDX-License-Identifier: MIT
// The agent of client/python/tests/test_agents.py.
'use strict';
const assert = require('node:assert/strict');
const {appendFileSync} = require('node:fs');
const {setTimeout: sleep} = require('node:timers/promises');

const {createOpenAICompatible} = require('@ai-sdk/openai-compatible');
const {generateText, stepCountIs, streamText, tool} = require('ai');
const {z} = require('zod');

const {durable} = require('../ai.cjs');
const {task} = require('../index.cjs');

const model = createOpenAICompatible({name: 'test', baseURL: process.env.PROVIDER, includeUsage: true})('m');
const toolOf = (execute) => tool({inputSchema: z.object({n: z.number()}), execute});
const ODD = {at: new Date(5), bytes: new Uint8Array([1, 2]), $ai: ['date', 1]};
const sub = task('sub', (run, n) => `sub${n}`);

async function ask(run, plan) {
    const tools = {
        look: toolOf(async ({n}) => {
            await sleep(n === 0 ? 20 : 0); // The second call ends first.
            appendFileSync(plan.log, `${n}\n`);
            return `saw-${n}`;
        }),
        odd: toolOf(async function* () {
            yield 'soon';
            yield ODD;
        }),
        refuse: toolOf(() => {
            throw new Error('no such order');
        }),
        approve: toolOf(() => run.waitFor('approval')),
        child: toolOf(({n}) => run.call(`child-${n}`, sub, n)),
        delegate: toolOf(({n}) => ask(run, {...plan, id: `${plan.id}-${n}`, turns: 0}))};
    const result = await (plan.whole ? generateText : streamText)({
        ...durable({model, tools, workflowTools: ['approve', 'child', 'delegate'], limits: plan.limits,
                    costs: {llm: 100}}),
        prompt: JSON.stringify(plan), stopWhen: stepCountIs(50)});
    await result.consumeStream?.(); // It hides errors.
    const steps = await result.steps;
    assert.equal(steps[0].response.timestamp.getTime(), 1700000000_000);
    for (const {toolName, output} of steps[0].toolResults)
        assert.deepEqual(toolName === 'odd' ? output : ODD, ODD);
    return result.text;
}

task('solve', (run, plan) => plan.pair ? Promise.all(plan.pair.map((id) => ask(run, {...plan, id}))) : ask(run, plan));
