// SPDX-License-Identifier: MIT
// Encryption, by the vectors that all clients share.
import assert from 'node:assert/strict';
import {mkdtempSync, readFileSync, rmSync, writeFileSync} from 'node:fs';
import {tmpdir} from 'node:os';
import test from 'node:test';
import {fileURLToPath} from 'node:url';

import {keysLoad, unseal} from '../lib/queueing/encryption.js';
import {taskMake, taskSeal} from '../lib/queueing/record.js';

const folder = fileURLToPath(new URL('../../../tests/vectors/', import.meta.url));
const all = JSON.parse(readFileSync(`${folder}seal.json`, 'utf8'));
process.env.STINT_KEY_FILE = `${folder}seal.keys`;

function vectors(kind) {
    const found = all.filter((v) => kind in v);
    assert.ok(found.length > 0);
    return found;
}

const sealed = (task) => taskSeal(taskMake(task, 0, keysLoad()), keysLoad());

test('tasks', () => {
    for (const v of vectors('task')) {
        const task = sealed(v.task);
        assert.equal(task.text, v.text);
        assert.equal(task.rules.split(' ').sort().join(' '), v.rules);
    }
});

test('opening', () => {
    for (const v of vectors('sealed'))
        assert.deepEqual(unseal(v.sealed, v.context), v.opens, v.name);
});

test('large arguments are compressed, and still bounded', () => {
    const make = (args) => sealed({function: 'f', args});
    for (const args of [['a'.repeat(9000)], ['a'.repeat(700000)]]) {
        const {text} = make(args);
        assert.ok(text.length < 300);
        assert.deepEqual(unseal(JSON.parse(text.slice(2)).sealed, 'f'), {args});
    }
    assert.throws(() => make(['a'.repeat(2 ** 20)]), /too big/);
});

test('files', () => {
    const dir = mkdtempSync(`${tmpdir()}/stint-keys-`);
    process.env.STINT_KEY_FILE = '';
    assert.throws(keysLoad, /STINT_KEY_FILE is empty/);
    process.env.STINT_KEY_FILE = `${dir}/keys`;
    assert.throws(keysLoad, /cannot read the key file/);
    for (const v of vectors('file')) {
        writeFileSync(`${dir}/keys`, v.file);
        if (v.error === null)
            assert.equal(keysLoad().id, '1');
        else
            assert.throws(keysLoad, new RegExp(v.error), v.name);
    }
    rmSync(dir, {recursive: true});
});
