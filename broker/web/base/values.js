/* SPDX-License-Identifier: MIT */
/* Reads numbers and JSON without changing them. JSON.parse would turn 10.0 into 10, round large
 * numbers, and move keys such as "2" to the front. JSON.stringify writes the results as they were. */

const NUMBER = /^[-+]?(\d+\.?\d*|\.\d+)(e[-+]?\d+)?$/i;
const TOKENS = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^\s",:[\]{}]+/g;
/* The fields of an answer that hold values of users. Pages show these, and never compute with them. */
const OF_USERS = new Set(['args', 'vars', 'context', 'result', 'state', 'evidence']);

/* False in a browser that cannot write a number as it was given. */
export const keepsNumbers = Boolean(JSON.rawJSON);

/* Returns the number that the whole text is. Throws otherwise. */
export function readNumber(text) {
    if (!NUMBER.test(text) || !Number.isFinite(Number(text)))
        throw new Error('This is no number. Type digits without a unit, such as 90 or 1.5.');
    return Number(text);
}

function read(text, isTyped) {
    JSON.parse(text); /* It finds the mistakes. */
    const tokens = text.match(TOKENS);
    let at = 0;

    function leaf(token, isOfUser) {
        const plain = JSON.parse(token);
        const differs = typeof plain === 'number' && (Math.abs(plain) > Number.MAX_SAFE_INTEGER
            || (isOfUser && Number.isInteger(plain) && /[.e]/i.test(token)));
        if (differs && isTyped && !keepsNumbers) throw new Error(`this browser would change ${token}`);
        return differs && keepsNumbers ? JSON.rawJSON(token) : plain;
    }

    function object(isOfUser) {
        const members = new Map();
        while (tokens[at] !== '}') {
            const name = JSON.parse(tokens[at++]);
            if (isTyped && members.has(name)) throw new Error(`the key "${name}" comes twice`);
            members.set(name, value(isOfUser || OF_USERS.has(name)));
        }
        at += 1;
        const plain = Object.fromEntries(members);
        return isOfUser ? new Proxy(plain, {ownKeys: () => [...members.keys()]}) : plain;
    }

    function value(isOfUser) {
        const token = tokens[at++];
        if (token === '{') return object(isOfUser);
        if (token !== '[') return leaf(token, isOfUser);
        const items = [];
        while (tokens[at] !== ']') items.push(value(isOfUser));
        at += 1;
        return items;
    }
    return value(isTyped);
}

export const readAnswer = (text) => read(text, false);

/* Reads what somebody has typed. Throws a sentence for its field. */
export function readJson(text) {
    try {
        return read(text, true);
    } catch (e) {
        throw new Error(`This is no JSON that can be sent: ${e.message}`);
    }
}
