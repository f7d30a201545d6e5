// SPDX-License-Identifier: MIT
// Gets the whole answer of an AI SDK model within a step, and emits its text. An answer that has broken
// off is an error.
'use strict';
const {textClean} = require('../base/json.js');
const {clearTimeout, setTimeout} = require('../base/real_timers.js');

/** What the SDK's option `timeout` asks of a stream.
 * @typedef {{chunkMs?: number, firstChunkMs?: number, countsOnlyOutput?: boolean}} Timeouts */

const PIECE = /.{1,8000}/gsu; // It always fits into a value of a stream.
const OUTPUTS = ['file', 'reasoning-file', 'tool-call']; // beside the deltas
const BROKEN_OFF = "the model's answer has broken off";

/** No text may fail the call, because a retry would pay for it again.
 * @param {any} run @param {string} text */
function emit(run, text) {
    textClean(text).match(PIECE)?.forEach((piece) => run.emit(piece));
}

/** Returns the options of a call, which the signal also aborts.
 * @param {{abortSignal?: AbortSignal}} options @param {AbortSignal} signal */
function abortable(options, signal) {
    const {abortSignal: own} = options;
    return {...options, abortSignal: own ? AbortSignal.any([own, signal]) : signal};
}

/** @param {any} run @param {any} model @param {object} options */
async function generated(run, model, options) {
    const result = await model.doGenerate(options), {id, timestamp, modelId} = result.response ?? {};
    if (result.finishReason?.unified === 'interrupted')
        throw new Error(BROKEN_OFF);
    for (const part of result.content) {
        if (part.type === 'text')
            emit(run, part.text ?? '');
    }
    return {...result, request: undefined, response: {id, timestamp, modelId}};
}

/** Yields the parts of a model's stream. The SDK gets them only later, so this applies its timeouts.
 * @param {any} model @param {object} options @param {Timeouts} timeouts */
async function* partsOf(model, options, {chunkMs, firstChunkMs, countsOnlyOutput}) {
    const stalled = new AbortController();
    const reader = (await model.doStream(abortable(options, stalled.signal))).stream.getReader();
    let timer;
    /** @param {string} label @param {number | undefined} ms */
    const restart = (label, ms) => {
        clearTimeout(timer);
        timer = ms == null ? undefined : setTimeout(() => {
            stalled.abort(new DOMException(`${label} timeout of ${ms}ms exceeded`, 'TimeoutError'));
            reader.cancel().catch(() => {}); // A model may ignore the signal.
        }, ms);
    };
    restart('First chunk', firstChunkMs);
    try {
        for (let read; !(read = await reader.read()).done;) {
            if (!countsOnlyOutput || read.value.delta || OUTPUTS.includes(read.value.type))
                restart('Chunk', chunkMs);
            yield read.value;
        }
        stalled.signal.throwIfAborted();
    } finally {
        clearTimeout(timer);
        reader.cancel().catch(() => {}); // It rejects with the stream's error, which the caller has.
    }
}

/** Returns the parts of a model's stream, with joined deltas.
 * @param {any} run @param {any} model @param {object} options @param {Timeouts} timeouts */
async function streamed(run, model, options, timeouts) {
    const parts = [];
    for await (const part of partsOf(model, options, timeouts)) {
        if (part.type === 'error')
            throw part.error;
        if (part.type === 'text-delta')
            emit(run, part.delta ?? '');
        const last = parts.at(-1);
        if (part.type.endsWith('-delta') && last?.type === part.type && last.id === part.id && !part.providerMetadata)
            last.delta += part.delta;
        else
            parts.push({...part});
    }
    const finish = parts.find(({type}) => type === 'finish');
    if (finish === undefined || ['error', 'interrupted'].includes(finish.finishReason?.unified))
        throw new Error(BROKEN_OFF);
    return {parts, usage: finish.usage};
}

module.exports = {abortable, generated, streamed};
