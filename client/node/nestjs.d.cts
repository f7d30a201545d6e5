// SPDX-License-Identifier: MIT
// What stint/nestjs offers, for TypeScript.
import type {Collect, FunctionOptions, Queueable, Received, Run, Schemas, Sent, Worker,
             WorkerOptions} from './index.cjs';

/** What NestFactory.create() and createApplicationContext() return. */
export interface Application {
    /** Initializes the application. */
    init(): Promise<unknown>;
    /** Closes the application. */
    close(): Promise<unknown>;
}

/** The options of @Task, which are those of task(). */
export type MethodOptions = FunctionOptions & Partial<Schemas> & {collect?: Collect};

/** Makes a method of a provider or controller the handler of a task. The name is
 * that of the method unless it is given. */
export function Task(options?: MethodOptions): MethodDecorator;
export function Task(name: string, options?: MethodOptions): MethodDecorator;

/** What tasksOf() returns. Arguments and results travel as JSON, and have the types that it keeps.
 * The methods in `WithSchemas` keep their own types: TypeScript cannot see a decorator's schemas. */
export type TasksOf<Provider, WithSchemas extends keyof Provider = never> = {
    [Method in keyof Provider]:
        Provider[Method] extends (run: Run, ...args: infer Args) => infer Returned
            ? Method extends WithSchemas ? Queueable<Args, Awaited<Returned>>
                                         : Queueable<Sent<Args>, Received<Returned>>
            : Provider[Method] extends (runs: Run[]) => unknown ? Queueable<any[], any> : never;
};

/** Returns delay() and the others for each method with @Task. It needs no instance,
 * so any process can queue with it. Name the methods that have schemas, as in
 * `tasksOf<Mail, 'remind'>(Mail)`. */
export function tasksOf<Provider, WithSchemas extends keyof Provider = never>(
    provider: abstract new (...args: any[]) => Provider): TasksOf<Provider, WithSchemas>;

/** For the module of `stint worker --node`: creates the application in each process,
 * serves its tasks, and closes it when the process stops. */
export function serveNest(create: () => Promise<Application>): void;

/** Serves the tasks inside a running application. Closing the application closes the
 * worker first. */
export function startNestWorker(app: Application, options?: WorkerOptions): Promise<Worker>;

/** Only makes the tasks of the application known, as testing() needs it. */
export function registerTasks(app: Application): Promise<void>;
