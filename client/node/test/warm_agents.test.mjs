// SPDX-License-Identifier: MIT
// Agents under a limit, whose workflows stay warm in two processes that take turns.
import './warm_modes.cjs';

import assert from 'node:assert/strict';
import {createRequire} from 'node:module';
import {setTimeout as sleep} from 'node:timers/promises';

import {durable} from '../ai.cjs';
import {done, note, queue, scenario, t} from './scenario.mjs';

const {generateText, jsonSchema, stepCountIs, tool} = createRequire(import.meta.url)('ai');
const TURNS = 4;

// It calls two tools in each turn, and then repeats the user's prompt.
const model = {
    specificationVersion: 'v3', provider: 'p', modelId: 'm', supportedUrls: {}, doStream: assert.fail,
    async doGenerate({prompt}) {
        const {text} = prompt[0].content[0], turn = (prompt.length - 1) / 2;
        const calls = ['x', 'y'].map((one) => ({type: 'tool-call', toolCallId: text + turn + one, toolName: 'look', input: '{}'}));
        note(text + turn);
        return {content: turn < TURNS ? calls : [{type: 'text', text}], warnings: [],
                finishReason: {unified: turn < TURNS ? 'tool-calls' : 'stop'}, usage: {inputTokens: {}, outputTokens: {}}};
    }};
const tools = {look: tool({inputSchema: jsonSchema({type: 'object'}), execute: (_, {toolCallId}) => note(toolCallId)})};

scenario('runs that begin in another order in each process keep their answers', async () => {
    await t.client.setLimit('llm', {rate: 1, per: 1, burst: 1});
    for (const prompts of ['a', 'ab', 'abc', 'abc', 'abc']) {
        let nCalls = 0;
        const job = await queue((run) => {
            const agent = durable({model, tools, limits: ['llm']}), first = nCalls++;
            return Promise.all([...prompts].map(async (prompt, i) => {
                await sleep(1 + (first + i) % prompts.length * 10);
                return (await generateText({...agent, prompt, stopWhen: stepCountIs(9)})).text;
            }));
        });
        assert.deepEqual(await job.result(), [...prompts]);
        assert.deepEqual([done.length, new Set(done.splice(0)).size], Array(2).fill(prompts.length * (3 * TURNS + 1)));
    }
});
