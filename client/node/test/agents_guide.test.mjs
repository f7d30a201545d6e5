// SPDX-License-Identifier: MIT
// The TypeScript examples of docs/guides/agents.md, as one program.
import assert from 'node:assert/strict';
import {spawnSync} from 'node:child_process';
import {mkdirSync, mkdtempDisposableSync, readFileSync, symlinkSync, writeFileSync} from 'node:fs';
import {createRequire} from 'node:module';
import {tmpdir} from 'node:os';
import path from 'node:path';
import test, {after} from 'node:test';

// What the examples take for granted, and what follows them.
const BEFORE = `
import {createOpenAICompatible} from '@ai-sdk/openai-compatible';
import {z} from 'zod';
const model = createOpenAICompatible({name: 'none', baseURL: 'http://127.0.0.1:1'})('m');
const bigModel = model;
const tools = {findOrder: tool({inputSchema: z.object({order: z.number()}), execute: () => 'sent'})};
const payBack = (order: number) => 'refunded';
`;
const AFTER = `
test('settle', async ({mock}) => {
    const call = {type: 'tool-call', toolCallId: '7', toolName: 'refund', input: '{"order": 7}'};
    mock.method(model, 'doGenerate', async ({prompt}: {prompt: unknown[]}) => ({
        content: [prompt.length === 1 ? call : {type: 'text', text: JSON.stringify(prompt.at(-1))}], warnings: [],
        finishReason: {unified: prompt.length === 1 ? 'tool-calls' : 'stop'}, usage: {inputTokens: {}, outputTokens: {}}}));
    const t = await testing({replay: true}), job = await settle.delay('Refund order 7');
    await t.run();
    await t.client.signalTask(job.id, true, {name: 'approve-7'});
    assert.match(await job.result(), /refunded/);
    await t.close();
});
`;

const require = createRequire(import.meta.url); // Only it looks in NODE_PATH.
const folderOf = (name) => path.dirname(require.resolve(`${name}/package.json`));
const guide = readFileSync(new URL('../../../docs/guides/agents.md', import.meta.url), 'utf8');
const folder = mkdtempDisposableSync(path.join(tmpdir(), 'stint-guide.'));
after(() => folder.remove());

for (const name of ['ai', '@ai-sdk/openai-compatible', 'zod', '@types/node', 'stint']) {
    const link = path.join(folder.path, 'node_modules', name);
    mkdirSync(path.dirname(link), {recursive: true});
    symlinkSync(name === 'stint' ? path.dirname(import.meta.dirname) : folderOf(name), link);
}
writeFileSync(path.join(folder.path, 'guide.mts'),
              [BEFORE, ...guide.matchAll(/```ts\n(.*?)```/gs).map((found) => found[1]), AFTER].join('\n'));

/** @param {string[]} args of node */
function check(...args) {
    const {status, stdout, stderr} = spawnSync(process.execPath, [...args, 'guide.mts'], {
        cwd: folder.path, encoding: 'utf8', env: {...process.env, NODE_TEST_CONTEXT: undefined}});
    assert.equal(status, 0, stdout + stderr);
}

test('they run', () => check());

test('they pass strict tsc', () => check(
    path.join(folderOf('typescript'), 'bin/tsc'), '--noEmit', '--strict', '--target', 'esnext', '--module', 'nodenext',
    '--types', 'node', '--skipLibCheck'));
