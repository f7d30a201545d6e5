// SPDX-License-Identifier: MIT
// A reporter for `node --test`. It writes the outcome of each case to the file
// $RELEASED_CASES, as a line of JSON, and passes on what the tests print.
import {appendFileSync} from 'node:fs';
import {inspect} from 'node:util';

function outcomeOf(type, {skip, details: {error}}) {
    if (type === 'test:pass')
        return skip ? ['skipped', String(skip)] : ['passed', ''];
    // A case inside this one has failed, and has a line of its own.
    if (error.failureType === 'subtestsFailed')
        return ['passed', ''];
    return ['failed', inspect(error.cause ?? error)];
}

export default async function* report(events) {
    const names = [];
    for await (const {type, data} of events) {
        if (type === 'test:start') {
            names.splice(data.nesting, Infinity, data.name);
        } else if (type === 'test:pass' || type === 'test:fail') {
            // The exit status tells how the file as a whole has ended.
            const path = [...names.slice(0, data.nesting), data.name]
                .filter((name) => !name.endsWith('.test.mjs'));
            if (path.length > 0) {
                appendFileSync(process.env.RELEASED_CASES,
                               `${JSON.stringify([path, ...outcomeOf(type, data)])}\n`);
            }
        } else if (['test:stdout', 'test:stderr', 'test:diagnostic'].includes(type)) {
            yield `${data.message.trimEnd()}\n`;
        }
    }
}
