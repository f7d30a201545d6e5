// SPDX-License-Identifier: MIT
// What drive.py runs in Node.js. flows.py and main.go have the same.
import {task} from 'stint';

const schemaOf = (bytesIn, path = []) => ({'~standard': {version: 1, vendor: 'test', validate: (value) =>
    bytesIn(value) instanceof Uint8Array ? {value} : {issues: [{message: 'is no bytes', path}]}}});

// A schema gets bytes when it has refused their string, at that path.
task('node.bytes', {schema: schemaOf((value) => value), result: schemaOf((value) => value[1], [1])},
     (_, value) => [Buffer.from(value).toString('hex'), value]);
task('node.integer', (_, value) => [String(value), value]);
task('node.float', (_, value) => [(value < 1 ? String(value) : value.toExponential()).replace('+', ''), value]);
