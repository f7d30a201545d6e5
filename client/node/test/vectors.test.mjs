// SPDX-License-Identifier: MIT
// The vectors that all clients share (tests/vectors).
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import test from 'node:test';

import {CronError, cronNextMs, cronParse} from '../lib/queueing/cron.js';
import {Refused} from '../index.js';
import {errorDigest} from '../lib/control/error_digest.js';
import {FrameReader, FrameWriter} from '../lib/worker/frames.js';
import {jsonRead, lostRead} from '../lib/base/json.js';
import {idJoin, partName, partOfId, partSlot} from '../lib/base/ids.js';
import {cronStart, taskMake} from '../lib/queueing/record.js';
import {timeRead, timeWrite} from '../lib/base/time.js';
import {urlRead} from '../lib/connection/url.js';
import {stepKey} from '../lib/workflows/steps/keys.js';

const folder = new URL('../../../tests/vectors/', import.meta.url);

function vectors(name) {
    const all = jsonRead(readFileSync(new URL(`${name}.json`, folder), 'utf8'));
    assert.ok(all.length > 10, name);
    return all;
}

// What only the text of JSON can tell apart: a number of JavaScript is no
// longer "1.0", and a key named twice is one.
const OF_TEXT = ['reals that are whole', 'timeout keeps its number',
                 'durability 2.0', 'not taken: a name twice',
                 'not taken: a key twice, deep down',
                 'not taken: a real that is too large'];

test('queue_task', () => {
    const left = [];
    let n = 0;
    for (const v of vectors('queue_task')) {
        let task = v.task;
        if (OF_TEXT.includes(v.name)) {
            left.push(v.name);
            continue;
        }
        if (v.json !== undefined) {
            try {
                task = jsonRead(v.json);
            } catch (err) {
                assert.ok(err instanceof SyntaxError, v.name);
                assert.match(v.errors?.task ?? '', /^is not JSON/, v.name);
                continue;
            }
        }
        n++;
        if (v.errors === undefined) {
            const t = taskMake(task);
            if (v.now_ms !== undefined)
                cronStart(t, v.now_ms);
            const args = [t.id, t.function, t.start, t.stop, t.rules, t.text];
            if (v.args[0] === null) {
                assert.match(t.id, /^[0-9a-hjkmnp-tv-z]{26}$/, v.name);
                args[0] = null;
            }
            for (const list of [args, v.args]) // rules come in any order
                list[4] = list[4].split(' ').sort();
            assert.deepEqual(args, v.args, v.name);
            assert.equal(t.group, v.group, v.name);
            continue;
        }
        assert.throws(() => taskMake(task), (err) => {
            assert.ok(err instanceof Refused, String(err.stack));
            if (v.errors.task?.startsWith('holds')) {
                assert.equal(`${err.errors.args}…`, v.errors.task);
                return true;
            }
            for (const [field, text] of Object.entries(v.errors))
                if (text.endsWith('…'))
                    assert.ok(err.errors[field]?.startsWith(text.slice(0, -1)),
                              `${v.name}: ${err.errors[field]}`);
                else
                    assert.equal(err.errors[field], text, v.name);
            assert.deepEqual(Object.keys(err.errors).sort(),
                             Object.keys(v.errors).sort(), v.name);
            return true;
        });
    }
    assert.deepEqual(left.sort(), OF_TEXT.sort());
    assert.ok(n > 200, `${n} vectors`);
});

test('parts', () => {
    for (const v of vectors('parts')) {
        assert.equal(partSlot(v.id), v.slot, v.id);
        assert.equal(partOfId(v.id, v.parts), v.part, v.id);
        assert.equal(partName(v.group, v.part), v.name);
    }
});

test('unique tasks are in the part of their key', () => {
    for (const v of vectors('unique_ids'))
        assert.equal(idJoin(v.id, v.key), v.made);
});

test('errors have their digests', () => {
    for (const {error, digest} of vectors('error_digests'))
        assert.equal(errorDigest(error), digest, error);
});

test('times', () => {
    for (const v of vectors('times')) {
        if (v.written !== undefined)
            assert.equal(timeWrite(v.ms), v.written);
        else if (v.error)
            assert.equal(timeRead(v.text), null, v.text);
        else
            assert.deepEqual(timeRead(v.text),
                             {ms: v.ms, relative: v.relative}, v.text);
    }
});

test('cron', () => {
    for (const v of vectors('cron')) {
        if (v.error !== undefined) {
            assert.throws(() => cronParse(v.expression), (err) => {
                assert.ok(err instanceof CronError);
                assert.equal(err.message, v.error);
                return true;
            });
            continue;
        }
        const cron = cronParse(v.expression);
        let at = timeRead(v.from)?.ms ?? Date.parse(v.from);
        for (const next of v.next) {
            at = cronNextMs(cron, v.timezone, at);
            assert.equal(at === null ? null : timeWrite(at), next,
                         `${v.expression} ${v.timezone}`);
        }
    }
});

test('urls', () => {
    for (const v of vectors('urls')) {
        if (v.url.includes('socket_timeout'))
            continue; // only C refuses a harmless parameter of another client
        Object.assign(process.env, v.env);
        try {
            if (v.error !== undefined) {
                assert.throws(() => urlRead(v.url), {code: 'INVALID',
                                                     message: v.error}, v.url);
                continue;
            }
            const url = urlRead(v.url);
            url.nodes = url.nodes.map(({host, port}) => `${host}:${port}`);
            const {url: text, env, ...wanted} = v;
            assert.deepEqual(url, {nodes: [], tls: false, db: 0, path: '',
                                   master: '', user: '', password: '', own: {},
                                   ...wanted}, text);
        } finally {
            for (const name of Object.keys(v.env ?? {}))
                delete process.env[name];
        }
    }
});

test('frames', () => {
    for (const v of vectors('frames')) {
        const bytes = Buffer.from(v.hex, 'hex');
        for (const step of [1, 3, bytes.length || 1]) {
            const reader = new FrameReader();
            const frames = [];
            let error;
            try {
                for (let at = 0; at < bytes.length; at += step)
                    for (const f of reader.push(bytes.subarray(at, at + step)))
                        frames.push(f);
            } catch (err) {
                error = err.kind;
            }
            assert.deepEqual(frames, v.frames, v.name);
            assert.equal(error, v.error, v.name);
            if (error === undefined)
                assert.equal(reader.rest.toString('hex'), v.rest ?? '', v.name);
        }
    }
});

test('a reader keeps no bytes that it has only borrowed', () => {
    const frames = [0, 90, 1, 20].map((n) => ({type: 'output', text: '\u20ac'.repeat(n)}));
    const writer = new FrameWriter(), lent = Buffer.alloc(1000);
    frames.forEach((frame) => writer.add(JSON.stringify(frame)));
    for (let step = 1; step <= writer.length; step++) {
        const reader = new FrameReader(), read = [];
        for (let at = 0; at < writer.length; at += step) {
            const length = writer.bytes.copy(lent.fill(1), 0, at, Math.min(at + step, writer.length));
            read.push(...reader.push(lent, length));
        }
        assert.deepEqual([read, reader.rest.length], [frames, 0]);
    }
});

test('frames that are written together are read whole, whatever their size', () => {
    const writer = new FrameWriter();
    for (const sizes of [[0, 1], [21840, 0, 0, 5], [9, 70000, 30000, 200000], [3]]) {
        const frames = sizes.map((n) => ({type: 'output', text: '\u20ac'.repeat(n)}));
        for (const frame of frames)
            writer.add(JSON.stringify(frame));
        if (sizes.length === 1) // A frame that is too large leaves nothing behind.
            assert.throws(() => writer.add(`{"type":"${'x'.repeat(136 << 20)}"}`), RangeError);
        assert.deepEqual([...new FrameReader().push(writer.bytes.subarray(0, writer.length))],
                         frames);
        writer.clear();
    }
});

test('steps have their keys', () => {
    for (const {task, name, text, key} of vectors('step_keys'))
        assert.equal(stepKey(task, name), key, text);
});

test('results that are lost', () => {
    for (const {result, lost} of jsonRead(readFileSync(new URL('results.json', folder), 'utf8')))
        assert.equal(lostRead(result), lost);
});
