// SPDX-License-Identifier: MIT
// What stint/ai offers, for TypeScript.
import type {Run} from './index.cjs';

/** What `durable` takes. */
export interface DurableOptions<Model, Tools> {
    /** A language model of the AI SDK, as an object. */
    model: Model;
    /** The tools, as the AI SDK takes them. */
    tools?: Tools;
    /** The tools that are no steps. They can wait and call children, and each replay runs them again. */
    workflowTools?: (keyof Tools & string)[];
    /** Each call of the model waits for these limits. A 429 holds the first. Within a step, such as
     * a tool that is not among `workflowTools`, an agent with limits fails. */
    limits?: string[] | ((run: Run) => string[]);
    /** The estimated tokens of a call, for each limit that counts tokens. The real usage corrects them. */
    costs?: Record<string, number>;
    /** Begins the names of the steps, and is `agent` by default. Each further agent that a task makes
     * with that name gets a number. */
    name?: string;
}

/** Wraps a model and tools of the Vercel AI SDK. Within a task, each of their calls is a step, and
 * the model's text goes to the task's stream. Spread the result into the options of `streamText`,
 * `generateText` or an agent. It also sets `experimental_onStart`, by which it learns of `chunkMs`
 * and `maxRetries`. */
export function durable<Model extends object, Tools extends object = {}>(
    options: DurableOptions<Model, Tools>): {model: Model; tools: Tools};
