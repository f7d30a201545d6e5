// SPDX-License-Identifier: MIT
// A provider of models on loopback, which speaks the protocols of OpenAI and of Gemini.
import {once} from 'node:events';
import {createServer} from 'node:http';
import {json} from 'node:stream/consumers';

/** What a script returns for a request. With `status`, it is an error.
 * @typedef {object} Answer
 * @property {string | string[]} [text] or its deltas
 * @property {string[]} [calls] the tools to call
 * @property {string} [id] begins the ids of those calls
 * @property {'cut' | 'stall'} [end] what a stream does in place of its last event
 * @property {number} [status] @property {object} [error] @property {Record<string, string>} [headers] */

const OPENAI = {
    read: ({messages, stream}) => ({
        isStream: stream === true,
        said: messages.filter(({role}) => role === 'user').map(({content}) => content),
        system: messages.find(({role}) => role === 'system')?.content,
        turn: messages.filter(({role}) => role === 'assistant').length}),
    events(deltas, calls, isStream) {
        const head = {id: 'answer', created: 1700000000, model: 'm'}, usage = {prompt_tokens: 5, completion_tokens: 2};
        const toolCalls = calls.map(({id, name}, index) => ({index, id, type: 'function', function: {name, arguments: '{}'}}));
        const last = (choice) => ({...head, usage, choices: [{...choice, finish_reason: calls.length > 0 ? 'tool_calls' : 'stop'}]});
        return isStream ? [...deltas.map((content) => ({...head, choices: [{delta: {content}}]})), last({delta: {tool_calls: toolCalls}})]
            : [last({message: {role: 'assistant', content: deltas.join(''), tool_calls: toolCalls}})];
    }};

const GEMINI = {
    read: ({contents, systemInstruction}, url) => ({
        isStream: url.includes('streamGenerateContent'),
        said: contents.filter(({role}) => role === 'user').flatMap(({parts}) => parts.flatMap(({text}) => text ?? [])),
        system: systemInstruction?.parts[0].text,
        turn: contents.filter(({role}) => role === 'model').length}),
    events(deltas, calls, isStream) {
        const event = (parts, more) => ({candidates: [{content: {role: 'model', parts}, ...more}]});
        const last = (parts) => ({
            ...event([...parts, ...calls.map((call) => ({functionCall: {...call, args: {}}}))], {finishReason: 'STOP'}),
            usageMetadata: {promptTokenCount: 5, candidatesTokenCount: 2}});
        return isStream ? [...deltas.map((text) => event([{text}])), last([])] : [last([{text: deltas.join('')}])];
    }};

export class Provider {
    /** @type {(request: {said: string[], system?: string, turn: number, n: number}) => Answer} */
    script;
    /** The bodies of the requests. */
    requests = [];
    #server = createServer(async (request, response) => this.#answer(await json(request), request.url, response));

    async start() {
        await once(this.#server.listen(0, '127.0.0.1'), 'listening');
        this.url = `http://127.0.0.1:${this.#server.address().port}`;
        return this;
    }

    stop() {
        this.#server.close();
        this.#server.closeAllConnections();
    }

    #answer(body, url, response) {
        const protocol = body.contents ? GEMINI : OPENAI, request = protocol.read(body, url);
        const {text = [], calls = [], id = `call${request.turn}`, end, status, error, headers} =
            this.script({...request, n: this.requests.push(body) - 1});
        if (status !== undefined)
            return response.writeHead(status, headers).end(
                JSON.stringify({error: {code: status, message: 'not now', status: 'REFUSED', ...error}}));
        const events = protocol.events([text].flat(), calls.map((name, i) => ({name, id: `${id}-${i}`})), request.isStream);
        if (!request.isStream)
            return response.end(JSON.stringify(events[0]));
        response.writeHead(200, {'content-type': 'text/event-stream'});
        for (const event of end ? events.slice(0, -1) : events)
            response.write(`data: ${JSON.stringify(event)}\n\n`);
        return end === 'stall' || response.end();
    }
}
