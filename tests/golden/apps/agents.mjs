// SPDX-License-Identifier: MIT
// The golden agents of the AI SDK, as in agents.py.
import {appendFileSync} from 'node:fs';
import {createRequire} from 'node:module';
import {task} from 'stint';
import {durable} from 'stint/ai';

// Only require looks in NODE_PATH.
const {generateText, jsonSchema, stepCountIs, tool} = createRequire(import.meta.url)('ai');

function note(id, what) {
    appendFileSync('noted', `${id} ${what}\n`);
    return `${what} ${process.env.ERA}`;
}

const modelOf = (id) => ({
    specificationVersion: 'v3',
    provider: 'golden',
    modelId: 'clerk',
    supportedUrls: {},
    doStream: () => Promise.reject(new Error('it does not stream')),
    async doGenerate({prompt}) {
        const [question, ...heard] = prompt.flatMap(({content}) => content)
            .flatMap((part) => part.text ?? part.output?.value ?? []);
        const turn = (prompt.length - 1) / 2;
        const said = note(id, `${question}${turn}`);
        const toolName = ['look', 'approve'][turn];
        const call = {type: 'tool-call', toolCallId: `${question}${turn}`, toolName, input: '{}'};
        return {
            content: toolName ? [{type: 'text', text: said}, call]
                : [{type: 'text', text: [...heard, said].join(', ')}],
            finishReason: {unified: toolName ? 'tool-calls' : 'stop'},
            usage: {inputTokens: {total: 1}, outputTokens: {total: 1}},
            warnings: [],
        };
    },
});

task('js_agents', (run, ...prompts) => Promise.all(prompts.map(async (prompt) => {
    const inputSchema = jsonSchema({type: 'object'});
    const tools = {
        look: tool({inputSchema, execute: () => note(run.id, `saw-${prompt}`)}),
        approve: tool({inputSchema, execute: () => run.waitFor(`approval-${prompt}`)}),
    };
    const parts = durable({model: modelOf(run.id), tools, workflowTools: ['approve']});
    return (await generateText({...parts, prompt, stopWhen: stepCountIs(5)})).text;
})));
