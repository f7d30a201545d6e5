// SPDX-License-Identifier: MIT
// What stint/nestjs offers, for TypeScript.
import type {Collect, FunctionOptions, Queueable, Run, Schemas, Worker,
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

/** What tasksOf() returns. The types are those of the method, because TypeScript cannot see
 * whether its decorator has a schema. */
export type TasksOf<Provider> = {
    [Method in keyof Provider]:
        Provider[Method] extends (run: Run, ...args: infer Args) => infer Returned
            ? Queueable<Args, Awaited<Returned>>
            : Provider[Method] extends (runs: Run[]) => unknown ? Queueable<any[], any> : never;
};

/** Returns delay() and the others for each method with @Task. It needs no instance,
 * so any process can queue with it. */
export function tasksOf<Provider>(provider: abstract new (...args: any[]) => Provider):
    TasksOf<Provider>;

/** For the module of `stint worker --node`: creates the application in each process,
 * serves its tasks, and closes it when the process stops. */
export function serveNest(create: () => Promise<Application>): void;

/** Serves the tasks inside a running application. Closing the application closes the
 * worker first. */
export function startNestWorker(app: Application, options?: WorkerOptions): Promise<Worker>;

/** Only makes the tasks of the application known, as testing() needs it. */
export function registerTasks(app: Application): Promise<void>;
