// SPDX-License-Identifier: MIT
// JSON, byte by byte as the C library writes it.
import assert from 'node:assert/strict';
import test from 'node:test';

import {JsonError, jsonRead, jsonWrite, realWrite} from '../lib/base/json.js';

test('reals have the digits that they need', () => {
    for (const [x, text] of [
        [0.1, '0.1'], [1 / 3, '0.3333333333333333'], [0, '0.0'],
        [0.1 + 0.2, '0.30000000000000004'], [2 ** -25, '2.9802322387695312e-8'],
        [1e-5, '1e-5'], [0.00012, '0.00012'], [1, '1.0'], [-1234.5, '-1234.5'],
        [1e15, '1000000000000000.0'], [1e16, '1e16'],
        [2 ** 60, '1.152921504606847e18'], [-1e300, '-1e300'],
        [5e-324, '5e-324']])
        assert.equal(realWrite(x), text);
});

test('values', () => {
    for (const [v, text] of [
        [[1, -1, 0, -0, 2 ** 53 - 1], '[1,-1,0,0,9007199254740991]'],
        [[1.5, 2 ** 53], '[1.5,9007199254740992.0]'],
        [2n ** 63n - 1n, '9223372036854775807'],
        ['\b\f\n\r\t"\\/\x01\x1f\x7f é😀',
         '"\\b\\f\\n\\r\\t\\"\\\\/\\u0001\\u001F\x7f é😀"'],
        [{b: 1, a: undefined, c: () => 1}, '{"b":1}'],
        [[undefined, null], '[null,null]'],
        [new Date(0), '"1970-01-01T00:00:00.000Z"'],
        [[new Number(1), new String('s'), new Boolean(false)], '[1,"s",false]'],
        [Object.create(null, {x: {value: 1, enumerable: true}}), '{"x":1}']])
        assert.equal(jsonWrite(v), text);
    assert.equal(jsonWrite(undefined), undefined);
});

test('what is replaced within a value is written, and the value stays as it is', () => {
    const again = {n: 1, toJSON() { return this; }};
    const make = () => [{at: new Date(0), rows: [1e-5, 7n, 1e21, '\\u0000']}, JSON.parse('{"__proto__":1e20}'),
                        Object.assign(Object.create({inherited: NaN}), {own: 1}), again];
    const value = make();
    assert.equal(jsonWrite(value), '[{"at":"1970-01-01T00:00:00.000Z","rows":[1e-5,7,1e21,"\\\\u0000"]},' +
                                   '{"__proto__":1e20},{"own":1},{"n":1}]');
    assert.equal(JSON.stringify(Object.keys(value[1])), '["__proto__"]');
    assert.deepEqual(value[0], make()[0]);
});

test('one call of JSON.stringify writes a value, and toJSON is called once', (t) => {
    const stringify = t.mock.method(JSON, 'stringify'), toJSON = t.mock.fn((key) => key);
    assert.equal(jsonWrite(['é', {a: 'ü'}, {toJSON}]), '["é",{"a":"ü"},"2"]');
    assert.deepEqual([stringify.mock.callCount(), toJSON.mock.callCount()], [1, 1]);
});

test('what C could not read is refused', () => {
    const cycle = {};
    cycle.cycle = [cycle];
    for (const [v, text] of [
        [NaN, /^holds NaN/], [[-Infinity], /^holds -Infinity/],
        [2n ** 63n, /more than 64 bits/], [-(2n ** 63n) - 1n, /64 bits/],
        ['\ud800', /not Unicode/], [{'\udc00x': 1}, /not Unicode/],
        ['a\0', /NUL/], [cycle, /refers to itself/],
        [{wrong: Infinity, cycle}, /refers to itself/]])
        assert.throws(() => jsonWrite(v), (err) =>
            err instanceof JsonError && text.test(err.message));
});

test('integers beyond 2^53 are read as BigInts, and nothing else is', () => {
    const text = '{"12345678901234567890":[12345678901234567890,-9007199254740' +
        '992,9007199254740991,0.12345678901234567,1234567890123456789e0,' +
        '"12345678901234567890","\\"12345678901234567890"]}';
    assert.deepEqual(jsonRead(text), {'12345678901234567890': [
        12345678901234567890n, -9007199254740992n, 9007199254740991,
        0.12345678901234567, 1234567890123456800, '12345678901234567890',
        '"12345678901234567890']});
    assert.throws(() => jsonRead('[01234567890123456789]'), SyntaxError);
});
