// SPDX-License-Identifier: MIT
// What the package offers, for TypeScript.

// ---- Tasks ------------------------------------------------------------------

/** A run of a task, as its handler sees it. */
export interface Run {
    /** The id of the task. */
    readonly id: string;
    /** The id of this run. */
    readonly runId: string;
    /** A number that grows each time a worker gets the task. Store it with what the run
     * writes, and refuse writes that have a lower one. */
    readonly fence: number;
    /** The number of this attempt, which is 1 for the first. Within a step of a workflow, it
     * counts the attempts of that step. */
    readonly attempt: number;
    /** True if the task has no retry left, should this run fail. Within a step of a
     * workflow, it tells that of the step. */
    readonly isLastAttempt: boolean;
    /** The time that this run of a schedule stands for, however late it starts. Its retries
     * have the same. It is null for other tasks. */
    readonly scheduledTime: Date | null;
    /** The name of the task's function. */
    readonly function: string;
    /** The task's group. */
    readonly groupName: string;
    /** The positional arguments. Within the handler, they are what its schema has
     * returned. */
    readonly args: any[];
    /** The named arguments. */
    readonly vars: Record<string, any>;
    /** What the hooks of onQueue() returned when the task was queued. */
    readonly context: Record<string, any>;
    /** The status and the result of each parent, by the name that depends_on gave it. */
    readonly parents: Record<string, {status: string; result?: any}>;
    /** How many seconds the run may take. In a workflow, each step may take that long. */
    readonly timeout: number;
    /** When the run times out, in ms since the epoch by Redis's clock. In a workflow it
     * moves whenever a step begins or ends. */
    readonly deadline: number;
    /** The whole task, as a program gets it on its standard input. */
    readonly task: Record<string, any>;
    /** An AbortSignal that is aborted when the run has to end. Its reason is a Cancelled,
     * or an error of the run that nobody has caught. */
    readonly signal: AbortSignal;
    /** True once the run has to end. */
    readonly isCancelled: boolean;
    /** The state that an earlier run has saved, or null. */
    readonly state: any;
    /** The data of the signal that began this step, or null. */
    readonly signalData: any;
    /** Saves a state for later runs. Resolves to true when Redis has it, or to false if
     * the run is cancelled or over. A workflow that replays does not save its old states
     * again. */
    save(state: unknown): Promise<boolean>;
    /** Asks for another step. When the handler returns, the task continues `after` that
     * many seconds, with `state` as its saved state. With `signal`, it continues as soon
     * as it gets a signal, and `after` is the deadline. */
    again(options?: {after?: Span; state?: unknown; signal?: boolean}): void;
    /** Calls the function, and resolves to its value once Redis has it. Later runs get that
     * value without a call. The value comes back from JSON, also the first time; pass a
     * schema as `result` to get a Date, for example. If the function throws, times out or
     * crashes, the step is tried again, as retry_failed allows. After the last try it throws
     * StepFailed. `key` is the same for each try of this step, and differs from that of any
     * other. Pass it to services that deduplicate. `signal` is the run's AbortSignal. */
    step<S extends Schema>(name: string,
        fn: (step: {key: string; signal: AbortSignal}) => Input<S> | Promise<Input<S>>,
        options: Spelled<StepOptions> & {result: S}): Promise<Output<S>>;
    step<T>(name: string, fn: (step: {key: string; signal: AbortSignal}) => T,
        options?: Spelled<StepOptions>): Promise<Stored<Awaited<T>>>;
    /** Does what `step` does, but resolves to a handle, whose `get()` loads the value. A replay
     * does not load it, and children can get the handle as an argument. */
    blob<S extends Schema>(name: string,
        fn: (step: {key: string; signal: AbortSignal}) => Input<S> | Promise<Input<S>>,
        options: Spelled<StepOptions> & {result: S}): Promise<Blob<Output<S>>>;
    blob<T>(name: string, fn: (step: {key: string; signal: AbortSignal}) => T,
        options?: Spelled<StepOptions>): Promise<Blob<Stored<Awaited<T>>>>;
    /** Tells whether the workflow gets the change `name` of its code. `before` is the first step
     * or wait that the old code would do from here. The answer is false if the workflow has stored
     * that already. A true answer is stored, and once a step of the new way has followed it, the old
     * code does not begin `before`: the workflow waits for the new code. */
    patched(name: string, options: {before: string}): Promise<boolean>;
    /** Lets the workflow go on after so many seconds, after a span such as `'90s'` or `'2h'`,
     * or at that time. Meanwhile it occupies no worker. */
    sleep(name: string, until: Time): Promise<void>;
    /** Waits for a signal with this name, and resolves to its data, or to null after
     * `timeout`, which is seconds, a span or a time. Meanwhile the workflow occupies no worker.
     * The step is named after the signal, unless you pass `step`. */
    waitFor<Data = any>(name: string,
        options?: {timeout?: Time; step?: string}): Promise<Data | null>;
    /** Waits for the first signal with one of these names, and resolves to its name and its
     * data, or to null after `timeout` seconds. The step is named after the signals, unless you
     * pass `step`. */
    waitAny<Name extends string, Data = any>(names: readonly Name[],
        options?: {timeout?: Time; step?: string}
    ): Promise<{name: Name; data: Data} | null>;
    waitAny<Data>(names: readonly string[],
        options?: {timeout?: Time; step?: string}
    ): Promise<{name: string; data: Data} | null>;
    waitAny<Name extends string>(...names: Name[]
        | [...Name[], {timeout?: Time; step?: string}]
    ): Promise<{name: Name; data: any} | null>;
    /** Ends the run, so the promise never settles. The workflow begins again under the same
     * id, with these arguments, and without steps or a saved state. It keeps its `vars`, and
     * the signals that it has not read. The task fails if another branch is still open. */
    startOver(...args: unknown[]): Promise<never>;
    /** Queues one task, waits without occupying a worker, and resolves to its result.
     * Throws ChildFailed if it does not complete. `task` is what task() or its options()
     * returns, the name of a function, or an object with `function` and options. */
    call<Args extends unknown[], Result>(name: string, task: Queueable<Args, Result>,
        ...args: Args): Promise<Result>;
    call(name: string, task: string | TaskOptions & {function: string},
        ...args: unknown[]): Promise<any>;
    /** Does what call() does for each item, all at once. Resolves to the results in the
     * order of the items. When the signal `until` or the `timeout` comes, it stops the children,
     * waits for them, and throws ChildFailed with the results so far. */
    map<Item, Result>(name: string, task: {delay: (item: Item) => Promise<Job<Result>>},
        items: Iterable<Item>, options?: {until?: string; timeout?: Time}): Promise<Result[]>;
    map(name: string, task: string | TaskOptions & {function: string},
        items: Iterable<unknown>, options?: {until?: string; timeout?: Time}): Promise<any[]>;
    /** Stores the task that undoes the next step with this name. If the workflow is stopped,
     * expires, or ends with StepFailed, NoRetry or an error that has one of them as its `cause`, its
     * undos run, the newest first. Each is a step with the timeout and the retries of its task. */
    undo<Args extends unknown[]>(name: string, task: Queueable<Args, unknown>, ...args: Args): void;
    undo(name: string, task: string, ...args: unknown[]): void;
    /** Within an undo: the value of its step, unless that step did not complete. Reading it throws
     * if a step with the undo's name came before the first such undo, or if undos were given ahead and
     * outnumber their steps. */
    readonly undoneValue?: any;
    /** Within an undo: how that step has ended, unless it has not begun or was cut off. Reading it
     * throws as `undoneValue` does. */
    readonly undoneStatus?: 'COMPLETED' | 'FAILED';
    /** Reports how far the run is, for the dashboard and taskStatus(). It does nothing while
     * a workflow replays. */
    progress(percent?: number | null, text?: string | null): void;
    /** Adds a value to the task's stream, which Job.follow() reads. It is JSON of up to 64 KiB, or
     * else this throws. It does not wait for Redis, and does nothing once the run is over. A
     * workflow that replays emits nothing twice. */
    emit(value: unknown): void;
    /** Says what the run has really cost at the rate of one of its limits. The calls of one run add
     * up, and their sum replaces the task's `costs` when the run ends. */
    spend(limit: string, cost: number): void;
    /** Adds a line to the output of the run. */
    log(text: unknown): void;
    /** Ends one run of a Collector. Pass its result, or an Error to fail it. The first
     * answer counts. */
    answer(value?: unknown): void;
}

/** The handle of a value that `run.blob` has stored. A workflow can pass it to its children. It
 * lasts as long as the steps of the workflow. */
export class Blob<T = unknown> {
    private constructor();
    /** Identifies the value. */
    readonly digest: string;
    /** The size of the value's JSON, in bytes. */
    readonly size: number;
    /** Loads the value, each time anew. Throws NOTFOUND if the workflow has been deleted, or no
     * longer has this value for the step. A child gets the JSON, without the step's schema. */
    get(): Promise<T>;
}

/** What a step can have of its own. They mean the same as for a task, and the workflow's
 * options are their defaults. */
export interface StepOptions extends Pick<TaskOptions, 'timeout' | 'retry_failed' | 'retry_delay'
    | 'retry_backoff' | 'retry_max_delay' | 'limits' | 'costs'> {
    /** Only errors of these classes, or for which these functions return true, are retried. */
    retry_on?: Retried | readonly Retried[];
}

type PlainJson = string | number | boolean | null | readonly PlainJson[]
    | {[key: string]: PlainJson | undefined};

/** A value as it comes back from JSON. A bigint stays one only if a number cannot hold it. */
export type Stored<T> = unknown extends T ? T : T extends PlainJson ? T
    : T extends {toJSON(): infer Json} ? Json
    : T extends bigint ? number | bigint
    : T extends void ? null
    : T extends object ? {[K in keyof T]: undefined extends T[K]
        ? Stored<Exclude<T[K], undefined>> | undefined : Stored<T[K]>} : T;

type Unfit = 'JSON changes this argument: declare the type that arrives, or use a schema';
/** The arguments that a caller can pass to a handler with these parameters. They travel as JSON,
 * so a parameter such as a Date takes none. */
export type Sent<Args extends unknown[]> = Extract<{[I in keyof Args]:
    [Stored<Exclude<Args[I], undefined>>] extends [Args[I]] ? Args[I] : Unfit}, unknown[]>;
/** What a job gives for a handler that returns T. */
export type Received<T> = [Awaited<T>] extends [void] ? Awaited<T> : Stored<Awaited<T>>;

/** A step of a workflow, as `stint task-status --json` prints it. */
export interface Step {
    /** Its name. The second step with one name is NAME#2. */
    name: string;
    kind: 'step' | 'sleep' | 'signal' | 'call';
    status: 'WAITING' | 'RETRYING' | 'REQUEUED' | 'COMPLETED' | 'FAILED';
    attempts: number;
    start_time: string | null;
    stop_time: string | null;
    /** In seconds. */
    duration: number | null;
    /** The end of a sleep, or the deadline of a wait. */
    until: string | null;
    /** It is a wait that has ended without a signal. */
    timed_out: boolean;
    /** Its value, or the data of its signal. */
    result: any;
    /** The size of a value that is stored in pieces. `result` is null then. */
    result_bytes?: number;
    error: string | null;
    error_class: string | null;
    /** Why its value cannot be decrypted, or null. */
    locked: string | null;
    /** GROUP/ID of each task that it has queued. */
    children: string[];
}

/** The function that does a task. It gets the run and the task's args, and returns the
 * result. */
export type Handler = (run: Run, ...args: any[]) => unknown;
/** A handler with `collect`, which gets many runs in one call. It calls answer() on each,
 * or returns an array with an answer, or a promise of one, for each. A run without an
 * answer ends as the call does. */
export type Collector =
    (runs: Run[]) => void | unknown[] | Promise<void | unknown[]>;

/** An entry of a task's stream. It has one of `value`, `restart` and `missed`. */
export interface Entry<Value = any> {
    /** It grows with each entry. To go on after this entry, pass it as `after`. */
    id: number;
    /** What run.emit() has added. */
    value?: Stored<Value>;
    /** Work runs again, as in a retry, so its values are void. They are those of `step`, or else
     * all with an id above `keep`. */
    restart?: true;
    keep?: number;
    /** The step of a workflow that has emitted the value, or that runs again. */
    step?: string;
    /** So many values were dropped here. */
    missed?: number;
}

/** A task that was queued. */
export interface Job<Result = any> {
    /** The id of the task. */
    readonly id: string;
    /** The task's group. If it is undefined, the job looks in all groups. */
    readonly group: string | undefined;
    /** Returns the task as Client.taskStatus does. */
    status(options?: {output?: boolean; runs?: boolean}): Promise<TaskStatus>;
    /** Waits until the task has ended, and returns its result. Throws TaskFailed unless
     * it has completed. After `timeout` seconds it throws the code TIMEOUT, and the task
     * goes on. */
    result(options?: {timeout?: Span; signal?: AbortSignal}): Promise<Result>;
    /** Yields the entries of the task's stream, once and in order, until the task has ended. Then
     * it throws TaskFailed unless the task has completed. `after` is the id of the last entry that you have. After `timeout` seconds it throws the
     * code TIMEOUT, and the task goes on. */
    follow<Value = any>(options?: {after?: number | string; timeout?: Span; signal?: AbortSignal}):
        AsyncGenerator<Entry<Value>, void>;
    /** Stops the task as Client.stopTask does. */
    stop(): Promise<boolean>;
}

/** A function for which you can queue tasks. */
export interface Queueable<Args extends unknown[], Result> {
    /** Queues a task with the default client. */
    delay(...args: Args): Promise<Job<Result>>;
    /** Inserts a task into the outbox, in the transaction of `db`. It is queued if that
     * transaction commits: see outbox(). This call needs no Redis. The job's result()
     * first waits until the task is queued. */
    delayIn(db: Database, ...args: Args): Promise<Job<Result>>;
    /** Declares a schedule as Client.schedule does, with these options. */
    schedule(id: string, cronline: string, ...args: Args): ReturnType<Client['schedule']>;
    /** Returns a copy whose tasks have these options instead of the defaults. */
    options(options: Spelled<TaskOptions>): Queueable<Args, Result>;
    /** Returns the job of a task that was queued before. */
    job(id: string): Job<Result>;
}

/** A Queueable that you can also call directly. */
export interface Callable<Args extends unknown[], Returned, Result = Received<Returned>,
                          Direct extends unknown[] = Args> extends Queueable<Args, Result> {
    /** Returns a copy whose tasks have these options instead of the defaults. */
    options(options: Spelled<TaskOptions>): Callable<Args, Returned, Result, Direct>;
    /** Calls the handler here and now, with a run that reports to nobody. */
    direct(...args: Direct): Returned;
}

type ArgsOf<H extends Handler> = Parameters<H> extends [] ? []
    : H extends (run: Run, ...args: infer Args) => unknown ? Args : never;

/** What task() returns for a handler without schemas. */
export type TaskFunction<H extends Handler> =
    H & Callable<Sent<ArgsOf<H>>, ReturnType<H>, Received<ReturnType<H>>, ArgsOf<H>>;

/** A Standard Schema, as zod, valibot and others make them. */
export interface Schema<In = any, Out = any> {
    readonly '~standard': {
        readonly validate: (value: unknown) => unknown;
        readonly types?: {readonly input: In; readonly output: Out} | undefined;
    };
}
type Input<S> = S extends Schema<infer In, any> ? In : never;
type Output<S> = S extends Schema<any, infer Out> ? Out : never;
/** Lets a caller leave out last arguments that may be undefined. */
type Trimmed<Args extends unknown[]> = Args extends [...infer Head, infer Last]
    ? undefined extends Last ? Args | Trimmed<Head> : Args : Args;
type ArgsSchema = Schema | readonly [] | readonly [Schema, ...Schema[]];
type Inputs<S> = Trimmed<S extends Schema ? [Input<S>]
    : Extract<{-readonly [I in keyof S]: Input<S[I]>}, unknown[]>>;
type Outputs<S> = S extends Schema ? [Output<S>]
    : Extract<{-readonly [I in keyof S]: Output<S[I]>}, unknown[]>;

/** The schemas of a function. */
export interface Schemas {
    /** The schema of the only argument, or a list with one for each argument. */
    schema: ArgsSchema;
    /** The schema of the result. */
    result: Schema;
}

/** A class of errors, or a function that says whether an error is worth a retry. */
export type Retried = (abstract new (...args: any[]) => Error) | ((err: any) => unknown);

/** One call gets up to `tasks` tasks, for which the worker waits up to `wait` seconds.
 * With true, worker.json has these numbers. */
export type Collect = true | {tasks: number; wait?: Span};

/** The defaults of a function's tasks, and the settings of the function. An entry with
 * the function's name in worker.json overrides max_rss, max_tasks and grace. */
export interface FunctionOptions extends TaskOptions {
    /** Only these errors, Retry and timeouts are retried. Any other error ends the
     * task. */
    retry_on?: Retried | readonly Retried[];
    /** With false, each run has a process to itself. Use it for a handler that blocks. */
    concurrent?: boolean;
    /** When the workflow pauses, its process keeps the handler suspended for up to so many
     * seconds. If the workflow comes back there, the handler goes on without a replay. */
    keep_warm?: Span;
    /** The same as keep_warm. */
    keepWarm?: Span;
    /** The process is replaced if it uses more memory than this after a run. Pass bytes,
     * or a string such as '512M'. */
    max_rss?: number | string;
    /** The process is replaced after this many runs. */
    max_tasks?: number;
    /** The seconds from cancelling a run to killing its process. */
    grace?: Span;
}

/** Defines the function `name`, which `handler` does, and returns an object that queues
 * its tasks. `defaults` are the options of each delay(). Call it before serve(). */
export function task<H extends Handler>(name: string, handler: H): TaskFunction<H>;
export function task<C extends Collector>(name: string, handler: C,
    options: {collect: Collect}): C & Queueable<any[], any>;
export function task<C extends Collector>(name: string,
    defaults: FunctionOptions & Partial<Schemas> & {collect: Collect}, handler: C):
    C & Queueable<any[], any>;
export function task<S extends ArgsSchema, R extends Schema>(name: string,
    defaults: FunctionOptions & {schema: S; result: R},
    handler: (run: Run, ...args: Outputs<S>) => Input<R> | Promise<Input<R>>):
    Callable<Inputs<S>, Promise<Input<R>>, Output<R>>;
export function task<S extends ArgsSchema, Returned>(name: string,
    defaults: FunctionOptions & {schema: S; result?: undefined},
    handler: (run: Run, ...args: Outputs<S>) => Returned):
    Callable<Inputs<S>, Promise<Awaited<Returned>>>;
export function task<R extends Schema, Args extends unknown[],
                     Returned extends Input<R> | Promise<Input<R>>>(name: string,
    defaults: FunctionOptions & {schema?: undefined; result: R},
    handler: (run: Run, ...args: Args) => Returned): Callable<Sent<Args>, Returned, Output<R>, Args>;
export function task<H extends Handler>(name: string, defaults: FunctionOptions,
    handler: H): TaskFunction<H>;

/** Names a function that another service runs, in any language. You can queue its tasks, and pass
 * it to run.call(). No worker of this program serves it. `defaults` are the options of each
 * delay(). Give it types as in remote<[text: string], Summary>('summarize'), or by schemas. */
export function remote<S extends ArgsSchema, R extends Schema = Schema>(name: string,
    defaults: TaskOptions & {schema: S; result?: R}): Queueable<Inputs<S>, Output<R>>;
export function remote<R extends Schema>(name: string,
    defaults: TaskOptions & {result: R}): Queueable<any[], Output<R>>;
export function remote<Args extends unknown[] = any[], Result = any>(name: string,
    defaults?: TaskOptions): Queueable<Sent<Args>, Received<Result>>;

/** Sets how functions are named. With 'module', the function `send` in src/mail.ts of the
 * package billing is named billing.mail.send. A name with a dot stays as it is. Call it
 * before the first task(). */
export function configure(options: {names?: 'bare' | 'module'}): void;

// ---- The outbox ------------------------------------------------------------

/** Runs one statement, which has a ? for each parameter, and returns its rows as objects or
 * as arrays. */
export type Adapter = (sql: string, params: string[]) => unknown;

/** A pool, client or transaction of pg, postgres.js, mysql2, Knex, Kysely, Drizzle, Sequelize or
 * Prisma, or an adapter. */
export type Database = Adapter | {query: Function} | {raw: Function} | {select: Function}
    | {$queryRaw: Function} | {selectFrom: Function} | {afterCommit: Function} | {unsafe: Function};

/** A database that workers relay. */
export interface Outbox {
    /** Has the relay look for rows at once, without waiting for Redis. Call it after a commit.
     * With Knex and Sequelize, delayIn() does that for you. */
    wake(): Promise<void>;
}

/** Lets workers queue the tasks that delayIn() inserts into a database. Call it in the
 * module of the tasks, once for each database. One of the workers that load it relays the table
 * every `period` seconds, by default 1. `doctor` and the metrics show the outbox under `group`,
 * by default main. */
export function outbox(db: Database, options?: {group?: string; period?: Span}): Outbox;

/** Returns the table of the outbox for a schema of Drizzle. Pass the module drizzle-orm/pg-core,
 * mysql-core or sqlite-core, and export the result like your own tables. */
export function outboxTable(core: {pgTable: Function} | {mysqlTable: Function}
    | {sqliteTable: Function}): any;

// ---- Hooks -----------------------------------------------------------------

/** Adds a hook that runs once in each process of a worker, before its first task. If it
 * throws, the process takes no task. Returns a function that removes the hook. */
export function onStart(hook: () => unknown): () => void;
/** Adds a hook that runs after the last task of a process. The hook that was added last
 * runs first. Returns a function that removes the hook. */
export function onStop(hook: () => unknown): () => void;
/** Adds a hook that wraps each run. The first hook is the outermost. What it returns or
 * throws is the run's outcome. If it returns nothing, the outcome of next() counts.
 * Returns a function that removes the hook. */
export function around(hook: (run: Run, next: () => Promise<unknown>) => unknown): () => void;
/** Adds a hook that runs for each task that this process queues. What it returns becomes
 * `run.context`, which is JSON of up to 8 KiB. Returns a function that removes the
 * hook. */
export function onQueue(hook: (task: Readonly<{
    function: string; args: readonly unknown[]; vars: Record<string, unknown>;
    options: TaskOptions;
    /** Adds as many tags as fit, and the limits whose NAME the task does not name yet. */
    add(more: {tags?: string[], limits?: string[]}): void;
}>) => (Record<string, unknown> & {then?: never}) | undefined | void): () => void;

/** Gives each run a scope of its own, and reports each failed run as one event. Pass
 * the module @sentry/node, 8 or later. */
export function useSentry(sentry: {withIsolationScope(callback: any): unknown}): () => void;

// ---- Workers ----------------------------------------------------------------

/** The options of `stint worker`. */
export interface WorkerOptions {
    /** How many tasks run at once. Default: 1. */
    concurrency?: number;
    /** The groups that it serves. Default: main. */
    group?: string | string[];
    /** By default STINT_URL, or else the embedded Redis. */
    url?: string;
    /** The namespace of the keys in Redis. */
    namespace?: string;
    /** The name of the worker. Default: HOST.PID. */
    name?: string;
    /** How many more tasks it takes in advance. Default: 0. */
    prefetch?: number;
    /** The time between heartbeats. */
    heartbeat?: Span;
    /** How long a cancelled run has to end. */
    grace?: Span;
    /** How long its runs may go on when the worker ends. */
    shutdown?: Span;
    /** The version of the code that the worker runs. Default: STINT_RELEASE. */
    release?: string;
    /** The format of its log. */
    log?: 'text' | 'json';
    /** The least severe level that it logs. */
    log_level?: 'error' | 'warn' | 'info' | 'debug';
    /** The path of the program stint; by default that of the package, or of PATH. */
    program?: string;
}

/** A worker inside the application, which startWorker() returns. */
export interface Worker {
    /** The process id of the program stint that runs beside the application. */
    readonly pid: number;
    /** Resolves when the worker has ended in order, also by `stint terminate`. If it
     * fails and nobody handles the rejection, Node.js ends the application. */
    readonly closed: Promise<void>;
    /** Takes no more tasks, waits for the runs, and calls the stop hooks. */
    close(): Promise<void>;
}

/** Starts a worker that runs the defined functions inside this process. Resolves when it
 * has reached Redis. */
export function startWorker(options?: WorkerOptions): Promise<Worker>;

/** A schedule to synchronize. It needs a `cronline` or a `period`. By default `repeats` is
 * 0, and `on_failure` is 'next'. */
export type ScheduleDeclaration = TaskOptions & {id: string; function: string; args?: unknown[]};

/** How to synchronize schedules. */
export interface SyncOptions {
    /** The same schedules count as new with another release. Default: STINT_RELEASE. */
    release?: string;
    /** Applies the schedules even if later ones have replaced them. */
    rollback?: boolean;
    /** Lets an empty list remove all schedules of the owner. */
    allowEmpty?: boolean;
    /** Changes nothing, and returns what would change. */
    dryRun?: boolean;
}

/** What a synchronization has done. */
export interface SyncResult {
    /** It has given up, because later schedules have replaced these. */
    superseded: boolean;
    /** `after_run` says that the schedule moves or is removed when its current run ends. */
    changes: {
        id: string; group_name: string; from_group: string | null; after_run: boolean;
        change: 'created' | 'changed' | 'unchanged' | 'moved' | 'removed' | 'restarted' |
            'stopped' | 'kept' | 'refused';
        error: string | null;
    }[];
}

/** A task that has a cronline or repeats, and how its runs went. */
export interface Schedule extends TaskStatus {
    /** What is wrong with the schedule, or null. */
    trouble: 'failing' | 'late' | 'overdue' | null;
    /** How its last run ended, or null. */
    last_status: string | null;
    /** When its last successful run ended, or null. */
    last_success_time: string | null;
    /** The median duration of its recent successful runs in seconds, or null. */
    usual_duration: number | null;
    /** Its last 20 runs, newest first. */
    recent_runs: {status: string; duration: number; retried: boolean}[];
    /** The owner that synchronizes it, or null. */
    owner: string | null;
    /** Set while it waits for a run to end before it moves or is removed. */
    move: 'arriving' | 'leaving' | null;
}

/** Makes the schedules of `owner` match the tasks that were defined with a cronline or a
 * period, using the default client. The id of such a schedule is its name, or else its option
 * `id`. `more` has further schedules. A worker does that once, when it has imported all its
 * modules, so a call during the import returns no changes. */
export function syncSchedules(owner: string,
    options?: SyncOptions & {more?: Iterable<ScheduleDeclaration>}): Promise<SyncResult>;

/** Returns the client that delay() uses. Unless you set one, it connects to STINT_URL or
 * else to the embedded Redis, and does not keep the program running. */
export function defaultClient(): Client;
/** Sets the client that delay() uses. Returns the previous one or null, and closes
 * neither. */
export function setDefaultClient(client: Client | null): Client | null;

/** Runs tasks for the worker that has started this program, until the worker tells it to
 * exit. `stint worker --node` does this for you. */
export function serve(): void;

/** Returns the run that the calling code belongs to, or undefined. */
export function currentRun(): Run | undefined;

/** Returns the task's id and attempt for a log record, for example as pino's `mixin`.
 * Outside a run, the object is empty. */
export function logFields(): {stint_task_id?: string, stint_attempt?: number};

/** Throw this to fail the run, and to start the next retry `after` that many seconds. A task
 * that has retry_failed gets no more retries than that allows. Any other task is retried up to
 * 20 times in a row. `after` may also be another span, a time, or the value of the header
 * Retry-After in either form. */
export class Retry extends Error {
    constructor(options?: {after?: Span | Instant | null; limit?: string; reason?: string; cause?: unknown});
    constructor(reason: string, options?: {after?: Span | Instant | null; limit?: string; cause?: unknown});
    readonly after: number;
    /** No task of this limit starts for `after` seconds, and the run costs no attempt. */
    readonly limit: string | undefined;
}

/** Throw this to fail the run with a final error, so that no retry follows. */
export class NoRetry extends Error {
    constructor(reason?: string, options?: {cause?: unknown});
}

/** The reason with which `run.signal` is aborted when the worker cancels the run. */
export class Cancelled extends Error {
    constructor(reason: string);
    /** 'timeout', 'stopped' or 'shutdown'. Later versions may add others. */
    readonly reason: string;
}

// ---- Queueing ---------------------------------------------------------------

/** A span of time: seconds, a string with a unit such as '5h', or a Temporal.Duration without
 * months and years. */
export type Span = number | string | {readonly [Symbol.toStringTag]: 'Temporal.Duration'};

/** A Date, a Temporal.Instant or a Temporal.ZonedDateTime. */
export type Instant = Date | {readonly epochMilliseconds: number};

/** A time: 'now', a distance such as '+45s' or '-2h', a Temporal.Duration from now, a date in
 * RFC 3339, an Instant, or the seconds since the epoch. */
export type Time = Span | Instant;

type Camel<S> = S extends `${infer A}_${infer B}` ? `${A}${Capitalize<Camel<B>>}` : S;
type Snake<S> = S extends `${infer A}${infer B}`
    ? `${A extends Lowercase<A> ? A : `_${Lowercase<A>}`}${Snake<B>}` : S;

/** The options `T`, each of which may be named in snake case or in camel case. */
export type Spelled<T> = T & {[K in keyof T as Exclude<Camel<K> | Snake<K>, keyof T>]?: T[K]};

/** The id of a task. An integer stands for its digits. Where a method looks for a task, GROUP/ID
 * also names its group. */
export type Id = string | number | bigint;

/** The options of a task. */
export interface TaskOptions extends OfGroup {
    // begin generated: options
    /** The named arguments of the function, as a JSON object. */
    vars?: Record<string, unknown>;
    /** The id of the task. A second task with the same id in the same group is not
     * queued. Default: a new id. */
    id?: Id;
    /** A label for the task, which lists show and searches find. Default: the name of the
     * function. */
    task_name?: string;
    /** @deprecated Use `group`. */
    group_name?: string;
    /** The task does not start before this time. Write `now`, `+45s`, `-2h`, an RFC 3339
     * date with its zone, or seconds since the epoch. Default: now. */
    start_time?: Time;
    /** The task does not start after this time, and becomes EXPIRED instead. */
    stop_time?: Time;
    /** How many seconds a run may take before its worker ends it. Default: the timeout of
     * the function, or 60. */
    timeout?: Span;
    /** How many successful runs the task has. With 0, it repeats without end. Default: 1,
     * or 0 with a cronline. */
    repeats?: number;
    /** How many seconds pass from the start of one run to the start of the next. Default:
     * 60. */
    period?: Span;
    /** Runs start a whole number of periods after `start_time`, even if an earlier run
     * was late. */
    prevent_drift?: boolean;
    /** How many times in a row a failed run is tried again. With -1, it is tried again
     * without end. Default: 0. */
    retry_failed?: number;
    /** How many seconds pass from the end of a failed run to its first retry. Default:
     * the period. */
    retry_delay?: Span;
    /** Each further retry waits this many times as long as the one before it. Default:
     * 1. */
    retry_backoff?: number;
    /** The longest delay, in seconds, to which `retry_backoff` lets retries grow.
     * Default: 3600. */
    retry_max_delay?: Span;
    /** The task starts before the other due tasks of the same priority. */
    immediate?: boolean;
    /** Due tasks with a higher priority start first. It ranges from -100 to 100. Default:
     * 0. */
    priority?: number;
    /** The task does not start until it is enabled. */
    disabled?: boolean;
    /** How many seconds the task is kept after it has ended, unless it has failed: see
     * `failed_ttl`. Default: 86400. */
    result_ttl?: Span;
    /** Stint keeps no result, error or output of the task, and no history of its earlier
     * runs. */
    discard_results?: boolean;
    /** The task runs whenever this cron expression matches, instead of once every period.
     * See `stint cron --help`. */
    cronline?: string;
    /** The time zone of the cronline and of times without an offset, such as
     * `Europe/Rome`. Default: UTC. */
    timezone?: string;
    /** The task becomes FAILED when this many of its runs in a row are lost with their
     * worker. With -1, it is always run again. With 1, a run that was cut off is never
     * repeated. Default: 3. */
    max_crashes?: number;
    /** The task waits until the tasks with these ids are COMPLETED. Write `GROUP/ID` for
     * a task of another group. */
    depends_on?: Id[];
    /** What the task does if a task or batch that it waits for does not complete. With
     * `fail` it fails too, and with `run` it runs anyway. Default: `fail`. */
    on_dependency?: 'fail' | 'run';
    /** The task runs once on every live worker of its group. */
    broadcast?: boolean;
    /** The worker publishes the output of a running task every so many seconds. With 0,
     * it does so only when the run ends. Default: 0. */
    sync_output?: Span;
    /** How safely Redis must have stored the task before queueing returns. 1 means in
     * memory, and on disk within a second if Redis has an append-only file. 2 means on
     * disk, 3 also on a replica, and `replicas=N` on N replicas. Default: 1. */
    durability?: 1 | 2 | 3 | string;
    /** Up to 16 words by which you can find the task. */
    tags?: string[];
    /** The W3C Trace Context of the code that queues the task. The runs of the task join
     * that trace. Default: the caller's trace; on the command line, `TRACEPARENT`. */
    traceparent?: string;
    /** How many runs make up for the matches of a cronline that passed while no worker
     * was free. Default: `one`. */
    missed?: 'one' | 'all' | 'none';
    /** The task becomes a member of the batch with this name. */
    batch?: string;
    /** The task waits until this batch is closed and all its members have ended. */
    after_batch?: string;
    /** What a repeating task does when a run has failed and no retries are left. With
     * `next` it goes on to its next run, and with `end` it ends. Default: `end`, or
     * `next` with a cronline. */
    on_failure?: 'end' | 'next';
    /** The task waits until each of these limits has room for it. A task can name up to
     * four; see `stint limit --help`. */
    limits?: string[];
    /** While the task owns this key, no other task with the same key is queued in its
     * group. If you name no key, Stint makes one of the function and its arguments. */
    unique?: Id | boolean;
    /** How many seconds the task owns its unique key, whether it has ended or not.
     * Default: until the task has ended. */
    unique_for?: Span;
    /** What happens if another task owns the unique key. `keep` returns the id of that
     * task, `refuse` fails, and `replace` gives that task the new arguments, options and
     * times. Default: `keep`. */
    on_duplicate?: 'keep' | 'refuse' | 'replace';
    /** The workflow of which the task is a child. The task is stopped with that workflow,
     * and is kept for as long as the workflow needs its result. */
    caller?: string;
    /** The task goes on if the workflow that has called it is stopped. */
    detached?: boolean;
    /** Values that travel with the task, such as a tenant, as a JSON object of up to 8
     * KiB. The run gets them beside its arguments. */
    context?: Record<string, unknown>;
    /** How many seconds the task is kept after it has failed. Without this option, it is
     * kept for 14 days, or for its `result_ttl` if that is longer. Default: 1209600. */
    failed_ttl?: Span;
    /** What the task costs at the rates of its limits, such as the tokens of a request.
     * Default: 1 at each limit. */
    costs?: Record<string, number>;
    // end generated: options
}

/** A task for Client.queueTasks. */
export interface Task extends TaskOptions {
    function: string;
    args?: unknown[];
}

/** The status of a task. */
export type Status = 'QUEUED' | 'ASSIGNED' | 'RUNNING' | 'COMPLETED' |
    'FAILED' | 'TIMEOUT' | 'STOPPED' | 'EXPIRED';

/** How a task has ended. 'GONE' means that it was deleted. */
export type Ending = Status | 'GONE';

/** One run of a task, as Client.taskStatus returns it. */
export interface RunStatus {
    // begin generated: run
    /** The id of the run: the id of its task, `@`, and the fence of its assignment. */
    run_id: string;
    /** RUNNING, or how the run ended: COMPLETED, FAILED, TIMEOUT, STOPPED, LOST with its
     * worker, or CONTINUED after a step. A worker's share of a broadcast can also be
     * QUEUED, ASSIGNED or EXPIRED. */
    status: string;
    /** The worker that ran it. */
    worker: string;
    /** The release of that worker, or null if it had none. */
    release: string | null;
    /** When the run started, or null if it has not. */
    start_time: string | null;
    /** When the run ended, or null if it has not. */
    stop_time: string | null;
    /** The result of the run, or null. */
    result: any;
    /** What the run has printed, or null. */
    output: string | null;
    /** Why the run failed, or null. */
    error: string | null;
    /** What the worker saw of a run that failed: any of `error_class`, `exit_status`,
     * `signal`, `max_rss_kb`, `stderr` and `worker_end`. Otherwise it is null. */
    evidence: Record<string, any> | null;
    // end generated: run
}

/** A task as it is now. Times are RFC 3339 in UTC, or null. */
export interface TaskStatus {
    // begin generated: status
    /** The id of the task. */
    id: string;
    /** The name of the function that the task runs. */
    function: string;
    /** The label of the task, or else the name of its function. */
    task_name: string;
    /** The group of the task. */
    group_name: string;
    /** The state of the task: QUEUED, ASSIGNED or RUNNING, or one of the end states
     * COMPLETED, FAILED, TIMEOUT, STOPPED and EXPIRED. */
    status: Status;
    /** What QUEUED means for this task: `due`, `later`, `waiting`, `paused`, `retrying`,
     * `schedule` or `disabled`. It is null if the task has another status. */
    kind: Kind | null;
    /** The positional arguments. They are null if `locked` or `cut` says so. Over HTTP,
     * the broker shows `(hidden)` for values that the caller may not see. */
    args: any[];
    /** The named arguments. They can be null or hidden, as `args` can. */
    vars: Record<string, any>;
    /** The option `context`, with the values of the hooks. It can be null or hidden, as
     * `args` can. */
    context: Record<string, any>;
    /** Says why the arguments, or what the runs have left, cannot be decrypted. Those
     * fields are null then. It is there only if something cannot be decrypted. */
    locked?: string;
    /** When the task was first queued. If Stint has made the id, this is usually by the
     * clock of the host that queued the task. If Redis has no record of that time, it is
     * the `start_time`. */
    queued_time: string | null;
    /** The time before which the task does not start. */
    start_time: string | null;
    /** The time after which the task does not start, or null if there is none. */
    stop_time: string | null;
    /** When the next or the current run is due. Ignore it once the task has ended: it is
     * then null, or a time at which nothing will run. */
    next_run_time: string | null;
    /** When the last run started, or null if the task has never run. */
    last_run_time: string | null;
    /** How many runs have succeeded. */
    times_run: number;
    /** How many runs have failed since the last success. */
    times_failed: number;
    /** The worker that has the task, or on which it ended. It is empty while the task is
     * QUEUED, and if it ended in the queue. */
    worker: string;
    /** A few words on why the task is in its state, such as `waiting for a worker`. It
     * may be empty. */
    reason: string;
    /** How far the run says it is, as `percent` and `text`. It is there only while a run
     * reports its progress, and between the runs of a workflow. */
    progress?: {percent: number | null; text: string};
    /** The result of the last run, or null. It is also null if `result_bytes` is there.
     * It is there only if you ask for the output. */
    result?: any;
    /** The size of the result's JSON. `get()`, `stint task-result` and the result's route
     * load it. It is there only if you ask for the output, and the result has more than
     * 256 KiB. */
    result_bytes?: number;
    /** What the last run has printed, or null. It is there only if you ask for the
     * output. */
    output?: string | null;
    /** The state that a run has saved for the next one. It is there only if you ask for
     * the output, and a run has saved a state. */
    state?: any;
    /** The names of the signals that the task has accepted and not read, oldest first. A
     * signal without a name is an empty string. It is there only if you ask for the
     * output, and there are any. */
    unread_signals?: string[];
    /** Why the last run failed, or why the task ended without one. Otherwise it is null.
     * It is there only if you ask for the output. */
    error?: string | null;
    /** The full name of the class of the exception that failed the last run, such as
     * `json.decoder.JSONDecodeError`. It is null if no exception did. It is there only if
     * you ask for the output. */
    error_class?: string | null;
    /** The runs that Redis still has, newest first. It is there only if you ask for the
     * runs. */
    runs?: RunStatus[];
    /** How many seconds a run may take before its worker ends it. Default: the timeout of
     * the function, or 60. */
    timeout: number | null;
    /** How many successful runs the task has. With 0, it repeats without end. Default: 1,
     * or 0 with a cronline. */
    repeats: number;
    /** How many seconds pass from the start of one run to the start of the next. Default:
     * 60. */
    period: number;
    /** Runs start a whole number of periods after `start_time`, even if an earlier run
     * was late. */
    prevent_drift: boolean;
    /** How many times in a row a failed run is tried again. With -1, it is tried again
     * without end. Default: 0. */
    retry_failed: number;
    /** How many seconds pass from the end of a failed run to its first retry. Default:
     * the period. */
    retry_delay: number | null;
    /** Each further retry waits this many times as long as the one before it. Default:
     * 1. */
    retry_backoff: number;
    /** The longest delay, in seconds, to which `retry_backoff` lets retries grow.
     * Default: 3600. */
    retry_max_delay: number;
    /** The task starts before the other due tasks of the same priority. */
    immediate: boolean;
    /** Due tasks with a higher priority start first. It ranges from -100 to 100. Default:
     * 0. */
    priority: number;
    /** The task does not start until it is enabled. */
    disabled: boolean;
    /** How many seconds the task is kept after it has ended, unless it has failed: see
     * `failed_ttl`. Default: 86400. */
    result_ttl: number;
    /** Stint keeps no result, error or output of the task, and no history of its earlier
     * runs. */
    discard_results: boolean;
    /** The task runs whenever this cron expression matches, instead of once every period.
     * See `stint cron --help`. */
    cronline: string | null;
    /** The time zone of the cronline and of times without an offset, such as
     * `Europe/Rome`. Default: UTC. */
    timezone: string | null;
    /** The task becomes FAILED when this many of its runs in a row are lost with their
     * worker. With -1, it is always run again. With 1, a run that was cut off is never
     * repeated. Default: 3. */
    max_crashes: number;
    /** The task waits until the tasks with these ids are COMPLETED. Write `GROUP/ID` for
     * a task of another group. */
    depends_on: Id[];
    /** What the task does if a task or batch that it waits for does not complete. With
     * `fail` it fails too, and with `run` it runs anyway. Default: `fail`. */
    on_dependency: 'fail' | 'run';
    /** The task runs once on every live worker of its group. */
    broadcast: boolean;
    /** The worker publishes the output of a running task every so many seconds. With 0,
     * it does so only when the run ends. Default: 0. */
    sync_output: number;
    /** How safely Redis must have stored the task before queueing returns. 1 means in
     * memory, and on disk within a second if Redis has an append-only file. 2 means on
     * disk, 3 also on a replica, and `replicas=N` on N replicas. Default: 1. */
    durability: 1 | 2 | 3 | string;
    /** Up to 16 words by which you can find the task. */
    tags: string[];
    /** The W3C Trace Context of the code that queues the task. The runs of the task join
     * that trace. Default: the caller's trace; on the command line, `TRACEPARENT`. */
    traceparent: string | null;
    /** How many runs make up for the matches of a cronline that passed while no worker
     * was free. Default: `one`. */
    missed: 'one' | 'all' | 'none';
    /** The task becomes a member of the batch with this name. */
    batch: string | null;
    /** The task waits until this batch is closed and all its members have ended. */
    after_batch: string | null;
    /** What a repeating task does when a run has failed and no retries are left. With
     * `next` it goes on to its next run, and with `end` it ends. Default: `end`, or
     * `next` with a cronline. */
    on_failure: 'end' | 'next';
    /** The task waits until each of these limits has room for it. A task can name up to
     * four; see `stint limit --help`. */
    limits: string[];
    /** While the task owns this key, no other task with the same key is queued in its
     * group. If you name no key, Stint makes one of the function and its arguments. */
    unique: Id | boolean;
    /** How many seconds the task owns its unique key, whether it has ended or not.
     * Default: until the task has ended. */
    unique_for: number;
    /** What happens if another task owns the unique key. `keep` returns the id of that
     * task, `refuse` fails, and `replace` gives that task the new arguments, options and
     * times. Default: `keep`. */
    on_duplicate: 'keep' | 'refuse' | 'replace';
    /** The workflow of which the task is a child. The task is stopped with that workflow,
     * and is kept for as long as the workflow needs its result. */
    caller: string | null;
    /** The task goes on if the workflow that has called it is stopped. */
    detached: boolean;
    /** How many seconds the task is kept after it has failed. Without this option, it is
     * kept for 14 days, or for its `result_ttl` if that is longer. Default: 1209600. */
    failed_ttl: number;
    /** What the task costs at the rates of its limits, such as the tokens of a request.
     * Default: 1 at each limit. */
    costs: Record<string, number> | null;
    // end generated: status
}

/** The tasks that a group has now, as `stint stats --kept --json` prints them. */
export interface TaskCounts {
    /** The name of the group. */
    group_name: string;
    /** The QUEUED tasks, whatever they wait for. */
    queued: number;
    /** The tasks that a worker holds, but has not started. */
    assigned: number;
    /** The tasks that run now. */
    running: number;
    /** The COMPLETED tasks that are kept. */
    completed: number;
    /** The FAILED tasks that are kept. */
    failed: number;
    /** The TIMEOUT tasks that are kept. */
    timeout: number;
    /** The STOPPED tasks that are kept. */
    stopped: number;
    /** The EXPIRED tasks that are kept. */
    expired: number;
    /** False if the group keeps over 100,000 finished tasks, and the statuses of the older ones are
     * estimates. */
    complete: boolean;
}

/** The counts of a group, as `stint stats --json` prints them. */
export interface GroupStats {
    /** The name of the group. */
    group: string;
    /** The tasks that are due or scheduled, without the unknown and disabled ones. */
    queued: number;
    /** Those of `queued` that are due now. */
    due: number;
    /** The tasks whose function, key or time zone a worker lacked. */
    unknown: number;
    /** The tasks that are disabled. */
    disabled: number;
    /** The tasks that wait for their parents. */
    waiting: number;
    /** The broadcasts that are queued or running. */
    broadcasts: number;
    /** The tasks that a worker holds, but has not started. */
    assigned: number;
    /** The tasks that run now. */
    running: number;
    /** How many tasks have ever ended as COMPLETED. */
    completed: number;
    /** How many tasks have ever ended as FAILED. */
    failed: number;
    /** How many tasks have ever ended as TIMEOUT. */
    timeout: number;
    /** How many tasks have ever ended as STOPPED. */
    stopped: number;
    /** How many tasks have ever ended as EXPIRED. */
    expired: number;
    /** The finished tasks that are still kept. */
    retained: number;
    /** The workers that have a live lease on the group. */
    workers: number;
    /** How long the oldest due task has been due, or 0. */
    oldest_due_ms: number;
    /** Whether the group is paused. */
    paused: boolean;
    breakers_open: number;
    /** The runs that have ever failed or timed out, whether or not a retry followed. */
    failed_runs: number;
    /** The tasks that are due, but wait for a limit or a breaker. `due` does not have them. */
    due_held: number;
}

/** The tasks of a group that are due and wait for one thing, as `stint backlog --json` prints
 * them. */
export interface Late {
    group_name: string;
    reason: 'worker' | 'paused' | 'function' | 'breaker' | 'limit' | 'parent';
    /** A function or a limit, or null for all tasks of the reason. */
    name: string | null;
    tasks: number;
    /** How long the oldest of them has been due. */
    wait_s: number;
    /** How long ago the totals of limits were counted. */
    age_s: number;
    /** False if the count has not reached all tasks. */
    complete: boolean;
}

/** The counts of a batch, as `stint batch NAME --json` prints them. */
export interface BatchStatus {
    /** The name of the batch. */
    batch: string;
    /** Only an open batch takes more tasks. */
    status: 'open' | 'closed' | 'stopped' | 'ended';
    /** All its tasks, which is the sum of the next seven counts. */
    total: number;
    /** The tasks that have not ended. */
    pending: number;
    /** The tasks that have ended as COMPLETED. */
    completed: number;
    /** The tasks that have ended as FAILED. */
    failed: number;
    /** The tasks that have ended as TIMEOUT. */
    timeout: number;
    /** The tasks that have ended as STOPPED. */
    stopped: number;
    /** The tasks that have ended as EXPIRED. */
    expired: number;
    /** The tasks that were deleted before they ended. */
    deleted: number;
    /** How many tasks have lately ended in a second. */
    rate: number;
    /** The time until its end at that rate, if that is known. */
    remaining_s: number | null;
    /** When it was created. */
    created: string;
    /** When it has ended. */
    ended: string | null;
}

/** A worker as of its last heartbeat, as `stint workers --json` prints it. */
export interface WorkerStatus {
    /** Its name with a suffix that differs at each start. */
    name: string;
    /** The name of its host. */
    host: string;
    /** The id of its process. */
    pid: number;
    /** The groups that it serves, with commas between them. */
    groups: string;
    /** ACTIVE, DISABLED, TERMINATING, KILLED or DEAD. */
    status: string;
    /** How many tasks it may run at once. */
    concurrency: number;
    /** How many tasks it runs now. */
    running: number;
    /** Its version of Stint. */
    version: string;
    /** When it started. */
    started: string | null;
    release: string | null;
    /** The time since its last heartbeat. */
    heartbeat_age_ms: number;
    /** It is there only until the worker's code has loaded. */
    loading?: true;
    /** It is there only while it leaves these functions to other workers. */
    stands_back_from?: string[];
    /** The name that it was given. */
    shown: string;
    /** The functions that it can run, with commas between them. */
    functions: string;
    /** The load average of its host over a minute. */
    load: number | null;
    /** Its host's clock minus Redis's clock. */
    skew_ms: number;
    /** How often it has connected to Redis again. */
    reconnects: number;
    /** How often it has lost its lease on a group. */
    leases_lost: number;
    /** The runs that have ended but are not reported to Redis yet. */
    outbox: number;
    /** How many scripts it has called. */
    calls: number;
    /** The total time until their answers came. */
    calls_us: number;
    /** The tasks that it has expired, recovered or removed as the reaper. */
    reaped: number;
    /** Those of the calls that it has made as the reaper. */
    reaper_calls: number;
    /** How much of its concurrency is in use. The tasks of a call that collects count once. */
    busy: number;
    /** The memory that it and the processes that it has started use. */
    rss_kb: number;
    /** Its up to 20 longest runs. */
    runs: {id: string, function: string, since: string}[];
    /** What keeps it from doing all of its work. */
    troubles: string[];
}

/** A connected client of redis or of ioredis. */
export type RedisConnection =
    | {sendCommand(...args: any[]): Promise<any>}
    | {call(command: string, ...args: any[]): Promise<any>};

/** The option that names a group. */
export interface OfGroup {
    group?: string;
    /** @deprecated Use `group`. */
    group_name?: string;
}

/** The settings of a limit. At most `running` tasks run at once, and `waiting` wait. Those that start
 * within `per` seconds cost at most `rate`, and `burst` of that starts at once. A key gets `weight`
 * turns for one. 0 allows nothing, 'none' restricts nothing, and null means not set. */
export interface LimitValues {
    running: number | 'none' | null;
    rate: number | 'none' | null;
    per: number | null;
    burst: number | 'none' | null;
    waiting: number | 'none' | null;
    weight: number | 'none' | null;
}
/** The settings of a limit as you pass them. */
export interface LimitSettings extends Partial<Omit<LimitValues, 'per'>> {
    per?: Span | null;
}

/** Declares a limit beside the tasks. What an operator sets afterwards stays, until a declaration
 * comes that Redis has not seen before. The limit belongs to `group`, or else to the first group in
 * which a task needs it. Tasks of other groups wait. With an array, each of these groups gets the whole
 * quota. */
export function limit(
    name: string, settings?: LimitSettings & {group?: string | readonly string[]}): void;

/** One JSON value for each key of a limit. */
export interface Session<T = any> {
    /** The name of its limit. */
    readonly name: string;
    /** The group of its tasks. */
    readonly group: string;
    /** Within a task: returns a copy of what the last completed task of its key has stored, or else
     * `fallback`. Each replay and each retry gets the same. After `store`, it returns that value. */
    load(run: Run): Promise<T | null>;
    load(run: Run, fallback: T): Promise<T>;
    /** Within a task, but outside its steps: replaces the value of its key, if and when the task
     * completes. The value is JSON of up to 1 MiB, and null deletes it. */
    store(run: Run, value: T | null): void;
    /** In any program: returns the value of a key, or else `fallback`. It uses the default client, and
     * waits for no task. */
    get(key: string | number | bigint): Promise<T | null>;
    get(key: string | number | bigint, fallback: T): Promise<T>;
}

/** Declares the limit `name` with `running: 1`, and a value for each of its keys. Queue the tasks in
 * `group`, which is `main` by default, with the limit NAME/KEY. A value stays for `ttl` after its last
 * store, and while its key has unfinished tasks. null means for ever. */
export function session<T = any>(name: string, options: {ttl: Span | null, group?: string}): Session<T>;

/** Returns your own id with five more characters, which put it into the part of `key`. In a group
 * with parts, a task with limits needs such an id, or none. `key` is the key of its limits, such as
 * `acme` for `tenant/acme`. The same arguments always give the same id. */
export function idFor(id: string | number | bigint, key: string): string;

/** A limit, with its settings and its present counts. */
export interface Limit extends LimitValues {
    limit: string;
    tasks_running: number;
    /** The tasks that have a slot, and wait for a worker. */
    tasks_ready: number;
    tasks_waiting: number;
    /** What the tasks that have started within `per` seconds have cost together. */
    tasks_started: number;
    /** It is there only while this limit is paused. */
    paused?: true;
    /** For how many seconds it is still held, if it is. */
    held?: number;
}

/** It is called when a task is not queued because the task `id` owns its unique key. */
export type OnDuplicate =
    (what: 'kept' | 'replaced', id: string, index: number) => void;

/** What is called while tasks are queued. */
export interface QueueHooks {
    /** Is called from time to time. */
    onProgress?: (queued: number, all: number) => void;
    /** Is called for each task whose unique key another task owns. */
    onDuplicate?: OnDuplicate;
}

/** The filters of `stint list`. A task must fit all. */
export interface Filter extends OfGroup {
    // begin generated: filter
    /** The task has one of these statuses. */
    status?: Status | Lowercase<Status> | (Status | Lowercase<Status>)[];
    /** The task is QUEUED, and of one of these kinds. */
    kind?: Kind | Kind[] | `${Kind},${string}`;
    /** The name of its function. */
    function?: string;
    /** Its id, without a group. If no task has this id, a search takes it as `id_prefix`,
     * but an action does not. */
    id?: Id;
    /** The beginning of its id. */
    id_prefix?: string;
    /** A substring of its label. */
    task_name?: string;
    /** One of its tags. */
    tag?: string;
    /** The name of its batch. */
    batch?: string;
    /** A substring of the error of its last run. */
    error?: string;
    /** A substring of its id, function, label, error, arguments or unique key. */
    text?: string;
    /** It is due, has begun to run or has ended at this time or later. */
    from?: Time;
    /** The same, at this time or earlier. */
    until?: Time;
    /** It has a cronline, or repeats. */
    scheduled?: boolean;
    /** It is a workflow that has failed, and owes undos. */
    owing?: boolean;
    /** It names this limit: NAME/KEY, or NAME with any key. */
    limit_key?: string;
    /** It is QUEUED, and waits for this. `function` is a worker that can run it, and
     * `worker` a free one. */
    waits_for?: 'limit' | 'parent' | 'signal' | 'breaker' | 'function' | 'worker';
    /** The digest of its error, as `stint errors` prints it. */
    error_digest?: string;
    // end generated: filter
}

/** What QUEUED means for a task. */
export type Kind =
    // begin generated: kinds
    'due' | 'later' | 'waiting' | 'paused' | 'retrying' | 'schedule' | 'disabled';
    // end generated: kinds

/** One event, as `stint events --json` prints it. */
export interface TaskEvent {
    /** Pass it as `after` to continue behind this event. */
    cursor: string;
    /** The group of the task. */
    group_name: string;
    /** When it happened, by Redis's clock. */
    at: string;
    /** The verb that caused it, such as queue_task, assign or report. */
    verb: string;
    /** The id of the task. */
    id: string;
    /** The function of the task, or "" if that is not known. */
    function: string;
    /** The status of the task after the event, or GONE if it was deleted. */
    status: string;
    /** The worker that has the task, or had it until then, or "". */
    worker: string;
    /** The number of its last assignment, or 0. */
    fence: number;
}

// begin generated: action-names (schema/actions.toml)
/** What `act` can do to tasks. */
export type Action = 'stop' | 'stop-run' | 'requeue' | 'resume' | 'delete' | 'enable' |
    'disable' | 'priority' | 'run-now';
// end generated: action-names

/** Queues, reads and changes tasks in Redis. `connection` is a URL as in stint(1), or a
 * connected client of redis or ioredis. Without it, the client uses STINT_URL, which a
 * worker sets for its runs. `namespace` is the prefix of all keys. `timeout` is how many
 * seconds a call may take with its retries, 10 by default. With `unref`, the client does
 * not keep the program running. A method that takes the id of a task looks in all groups,
 * unless you pass `group`. It throws the code NOTFOUND if there is no such task, and
 * STATE if the task's status forbids the change. */
export class Client {
    constructor(connection?: RedisConnection | string,
                options?: {namespace?: string; timeout?: Span; unref?: boolean});
    /** Queues one task, and returns its id. Throws Refused, which names every wrong
     * option. */
    queueTask(fn: string, args?: unknown[],
              options?: Spelled<TaskOptions>,
              hooks?: Spelled<QueueHooks>): Promise<string>;
    /** Queues one task, and returns it with its result once it has ended in any way.
     * After `timeout` seconds it throws the code TIMEOUT with the task's `id`, and the
     * task goes on. */
    queueAndWait(fn: string, args?: unknown[], options?: Spelled<TaskOptions>,
                 waiting?: {timeout?: Span}): Promise<TaskStatus>;
    /** Queues any number of tasks, and returns their ids in the same order. It checks all
     * of them before it queues the first. */
    queueTasks(tasks: Iterable<Spelled<Task>>, options?: Spelled<QueueHooks>): Promise<string[]>;
    /** Returns a task as `stint task-status --json` prints it. `output` adds the result,
     * output and error of the last run. `runs` adds all runs that are kept. */
    taskStatus(id: Id, options?: OfGroup & {
        output?: boolean; runs?: boolean;
    }): Promise<TaskStatus>;
    /** Returns the steps of a workflow in the order in which they began. Other tasks have
     * none. */
    taskSteps(id: Id, options?: OfGroup): Promise<Step[]>;
    /** Waits until all tasks have ended, and returns their statuses in the same order.
     * After `timeout` seconds it throws the code TIMEOUT. A task that is deleted meanwhile
     * has 'GONE'. */
    wait(ids: Id | Iterable<Id>, options?: OfGroup & {
        timeout?: Span; signal?: AbortSignal;
    }): Promise<Ending[]>;
    /** Waits as wait() does, and returns the results in the same order, as plain JSON. It reads
     * thousands of them in a few round trips. For the first task without a result, it throws
     * what Job.result() throws. It does not wait for the tasks that come after a missing id. */
    results<R = unknown>(ids: Iterable<Id> & object, options?: OfGroup & {
        timeout?: Span; signal?: AbortSignal;
    }): Promise<R[]>;
    /** Yields the entries of a task's stream as Job.follow() does. */
    follow(id: Id, options?: OfGroup & {
        after?: number | string; timeout?: Span; signal?: AbortSignal;
    }): AsyncGenerator<Entry, void>;
    /** Returns the tasks that fit the filter: all, or up to `limit`. */
    list(options?: Spelled<Filter> & {limit?: number}): Promise<TaskStatus[]>;
    /** Returns the counts of one group, or of each group. */
    stats(options?: OfGroup): Promise<GroupStats[]>;
    /** Counts the tasks that one group or each group has now, by status. In stats(), the counts
     * of finished tasks only grow. */
    taskCounts(options?: OfGroup): Promise<TaskCounts[]>;
    /** Counts the tasks that are due and have not started, by what they wait for. */
    backlog(options?: OfGroup): Promise<Late[]>;
    /** Returns all workers. */
    workers(): Promise<WorkerStatus[]>;
    /** Returns the last 200 releases of workers, the newest first, each with the number of
     * its live workers. */
    releases(): Promise<{release: string, first_seen: string, workers: number}[]>;
    /** Yields the tasks that fit the filter: all, or up to `limit`. A task that changes
     * meanwhile may be missed, or come twice. */
    search(filter?: Spelled<Filter> & {limit?: number}): AsyncGenerator<TaskStatus, void>;
    /** Yields all events that are kept, or those behind `after`, which is a cursor or ms
     * since the epoch. With `follow`, it begins at the present by default, and waits for
     * more. A group has events only after keepEvents(). */
    events(options?: OfGroup & {
        id?: Id; ended?: boolean; after?: string | number; follow?: boolean; limit?: number;
        signal?: AbortSignal;
    }): AsyncGenerator<TaskEvent, void>;
    /** Returns why a task does not run, or how it has ended. */
    why(id: Id, options?: OfGroup): Promise<{id: string; status: Status;
        reason: string; ahead: number | null; about_s: number | null}>;
    /** Returns all tasks that dependencies connect with this one, parents first. A parent
     * is written GROUP/ID. `first_cause` marks the task that why() names as the first cause. */
    graph(id: Id, options?: OfGroup & {limit?: number}): Promise<{tasks: {
        id: string; group_name: string; function: string; task_name: string;
        status: Ending; parents: string[]; first_cause: boolean}[]}>;
    // begin generated: actions (schema/actions.toml)
    /** Stops the current run of a schedule, but not the schedule. The worker ends all
     * processes of the run. The run is not retried, and the next one follows as planned.
     * A task that does not repeat is STOPPED. */
    stopRun(id: Id, options?: OfGroup): Promise<void>;
    /** Lets a stopped schedule go on, without an extra run. A cronline goes on at its
     * next match, and an interval when its period is over. Runs that were missed while
     * the schedule was stopped are not made up for, even with missed=all. */
    resumeTask(id: Id, options?: OfGroup): Promise<void>;
    /** Deletes a task that is QUEUED or has ended. Its runs are deleted with it, and its
     * id is free again. Tasks that depend on a QUEUED task fail. */
    deleteTask(id: Id, options?: OfGroup): Promise<void>;
    /** Lets a disabled task run. It is no error if the task is enabled already. */
    enableTask(id: Id, options?: OfGroup): Promise<void>;
    /** Keeps a task from starting until it is enabled. A run that has started goes on. It
     * is no error if the task is disabled already. */
    disableTask(id: Id, options?: OfGroup): Promise<void>;
    /** Makes a QUEUED task due now. The times of a cronline and the grid of prevent_drift
     * stay as they are, so this run is an extra one. The task still waits for its limits.
     * A workflow's sleep ends, and so does its wait for a signal, as if none had come. If
     * steps wait for their retries, only those begin. It is an error if the task is
     * disabled or waits for other tasks, but not if it is due already. */
    runNow(id: Id, options?: OfGroup): Promise<void>;
    // end generated: actions
    /** Sets the priority of a task that has not ended, from -100 to 100. */
    setPriority(id: Id, priority: number, options?: OfGroup): Promise<void>;
    /** Applies an action to all tasks that fit the filter, and returns the counts. An empty filter,
     * and one without a value, are refused. `{from: 0}` fits every task. Without a status, a requeue
     * takes only failed tasks. With `ids`, it changes these tasks, so that none of them runs or
     * fails because another was changed first. An id without a task then counts as failed. */
    act(action: Action, filter: Spelled<Filter> | OfGroup & {ids: Id[]},
        options?: Spelled<{priority?: number; reset?: boolean; dependents?: boolean;
                           dry_run?: boolean; now?: boolean}>):
        Promise<Record<'matched' | 'done' | 'failed' | 'scanned', number> &
                Partial<Record<'needed' | 'skipped' | 'lone_children' | 'kept_failures' |
                               'others_ended', number>>>;
    /** Sends a command to workers, and returns those that got it. Throws NOTFOUND if no
     * live worker fits. */
    command(verb: 'disable' | 'resume' | 'terminate' | 'kill',
            which: OfGroup & {worker?: string; limit?: number; all?: boolean}):
        Promise<Pick<WorkerStatus, 'name' | 'host' | 'pid' | 'groups'>[]>;
    /** Gives no more tasks of the group to workers. The tasks that are already running
     * go on. It refuses a group that nobody has used, unless you say that the group is `new`. */
    pauseGroup(group: string, options?: {new?: boolean}): Promise<void>;
    /** Lets workers take the tasks of a paused group again. */
    resumeGroup(group: string): Promise<void>;
    /** Makes the group keep about `keep` entries of events. With 0, the default, it keeps
     * none. */
    keepEvents(keep: number, options?: OfGroup): Promise<void>;
    /** Spreads an empty group over this many parts. */
    setParts(parts: number, options?: OfGroup): Promise<void>;
    /** Returns the parts of a group with their counts, and its breakers. */
    parts(group?: string): Promise<{group: string; parts: number; paused: boolean;
        each: Record<'part' | 'queued' | 'assigned' | 'running' | 'retained', number>[];
        breaker?: Awaited<ReturnType<Client['breakers']>>}>;
    /** Returns the counts of a batch. All methods for batches throw NOTFOUND if there is
     * no such batch. */
    batch(name: string): Promise<BatchStatus>;
    /** Closes a batch. Only running tasks can then add members, and the batch ends with
     * its last task. */
    closeBatch(name: string): Promise<void>;
    /** Stops all tasks of a batch, and lets nobody add members. */
    stopBatch(name: string): Promise<void>;
    /** Queues the FAILED and TIMEOUT tasks of a batch again. */
    requeueBatch(name: string): Promise<void>;
    /** Stops a batch, and removes it with its tasks. */
    deleteBatch(name: string): Promise<void>;
    /** Sets the limit NAME or NAME/KEY. Settings that you leave out stay as they are. No task
     * starts in the next `hold` seconds. */
    setLimit(limit: string,
             options: OfGroup & LimitSettings & {hold?: Span}): Promise<void>;
    /** Removes all settings of the limit, which then lets all tasks through. */
    deleteLimit(limit: string, options?: OfGroup): Promise<void>;
    /** Lets no task start that names the limit. Runs that are under way go on. The pause of
     * NAME holds all its keys. */
    pauseLimit(limit: string, options?: OfGroup): Promise<void>;
    /** Ends the pause of the limit. */
    resumeLimit(limit: string, options?: OfGroup): Promise<void>;
    /** Returns the named limit, or all that have settings. */
    limits(options?: OfGroup & {limit?: string}): Promise<Limit[]>;
    /** Stops a task. Returns true if it is STOPPED now, and false if it has yet to end: it is
     * running, or it is a workflow that first waits for its children and runs its undos. With `now`,
     * a workflow does neither. */
    stopTask(id: Id, options?: OfGroup & {now?: boolean}): Promise<boolean>;
    /** Queues a finished task again, due at once. `reset` sets its counters to 0.
     * `dependents` also requeues the tasks that failed because of it. Returns true if its
     * stop_time has passed, so that it runs once and does not repeat. A workflow goes on
     * from the step that has failed. With `fromStep`, it repeats that step and all later
     * ones, and with `reset` all of them. A failure stays if a later step may have undone the
     * work, and then the process emits a warning. It also warns if `fromStep` keeps steps whose
     * work may have been undone. A schedule does not make up for the runs that it has missed,
     * even with missed=all. */
    requeueTask(id: Id, options?: OfGroup & Spelled<{
        reset?: boolean; dependents?: boolean; from_step?: string;
    }>): Promise<boolean>;
    /** Declares a task: creates the task with that id, or changes it if it differs. */
    schedule(id: Id, fn: string, options?: Spelled<TaskOptions> & {args?: unknown[]}):
        Promise<'created' | 'changed' | 'unchanged' | 'restarted'>;
    /** Makes the schedules of `owner` match the list: creates, changes, moves and removes
     * them. If later schedules have replaced these, it changes nothing. It throws if Redis
     * has refused some changes; the others are made. */
    syncSchedules(owner: string, schedules: Iterable<ScheduleDeclaration>,
                  options?: Spelled<SyncOptions>): Promise<SyncResult>;
    /** Forgets which earlier schedules an owner has had, so that they can be synchronized
     * again without `rollback`. It changes no schedule. */
    forgetOwner(owner: string): Promise<void>;
    /** Returns the schedules, those with a problem first. With `trouble`, only those. */
    schedules(options?: OfGroup & {trouble?: boolean}): Promise<Schedule[]>;
    /** Makes the breaker of a function open after this many `failures` with the same
     * error within `window` seconds. With 0 failures, breakers never open. */
    setBreaker(failures: number, window?: Span, options?: OfGroup): Promise<void>;
    /** Closes the breaker of a function, which then releases its tasks at a growing
     * rate. */
    closeBreaker(name: string, options?: OfGroup): Promise<void>;
    /** Returns the settings of setBreaker(), and the functions whose breakers are open or
     * closing. */
    breakers(options?: OfGroup): Promise<{failures: number, window: number, functions: {
        function: string, state: 'open' | 'closing', since: string,
        next_trial: string | null, tasks_held: number, digest: string, task_id: string}[]}>;
    /** Sends a signal to a task. A workflow takes it with waitFor(name), and a task that
     * runs in steps takes signals without a `name`. Returns 'WOKEN' if the task was
     * waiting for it, 'KEPT' if the task keeps it for its next wait, or 'AGAIN' if the
     * task has already had a signal with this `key`. */
    signalTask(id: Id, data?: unknown, options?: OfGroup & {name?: string; key?: Id}):
        Promise<'WOKEN' | 'KEPT' | 'AGAIN'>;
    /** Closes the connection, unless you have passed it in. It does not wait for calls that
     * are under way: they may throw CLOSED, whether or not Redis has carried them out. So
     * await your calls first. */
    close(): Promise<void>;
}

/** A call has failed. */
export class StintError extends Error {
    constructor(code: string, text: string, options?: {cause?: unknown});
    /** A word such as INVALID, EXISTS, NOTFOUND, STATE, UNREACHABLE, UNKNOWN or
     * TIMEOUT. */
    readonly code: string;
}

/** A job's task ended without completing. The code is FAILED. */
export class TaskFailed extends StintError {
    constructor(task: TaskStatus);
    readonly id: string;
    readonly status: Status;
    readonly error: string;
    /** The output of its last run, which ends with the stack. */
    readonly traceback: string;
}

/** A step of a workflow has thrown, timed out or crashed, and has no retry left. Every later
 * run of the workflow gets the same error there. If the workflow does not catch it, its task
 * ends without a retry. The code is FAILED. */
export class StepFailed extends StintError {
    constructor(step: string, error: string, errorClass?: string | null,
                options?: {cause?: unknown});
    /** The name of the step. */
    readonly step: string;
    /** What its function has thrown, as a string. */
    readonly error: string;
    /** The name of the class of that error, or null. */
    readonly errorClass: string | null;
    /** The names of that class and of its bases. */
    readonly errorClasses: string[];
    /** TIMEOUT if its last try has timed out, and otherwise FAILED. */
    readonly status: Ending | 'REFUSED' | 'UNFINISHED';
    /** A copy of what its function has thrown, with the name, the message, the plain fields
     * and the causes. It is undefined after a timeout or a crash. */
    readonly cause?: any;
}

/** A task of run.call() or run.map() has not completed. A map throws it when all its tasks
 * have ended. `id`, `status`, `error`, `errorClass` and `cause` are those of the first task that
 * has failed. */
export class ChildFailed extends StepFailed {
    constructor(step: string, failures: ChildFailed['failures'], results: unknown[]);
    /** The id of the task. */
    readonly id: string;
    /** How it has ended, GONE if it has been deleted, REFUSED if it could not be queued, or
     * UNFINISHED if it is detached or shared and has outlasted its map. */
    readonly status: Ending | 'REFUSED' | 'UNFINISHED';
    /** A result for each item. It is null where the task has failed. */
    readonly results: any[];
    /** The tasks that have failed, with the index of their items. */
    readonly failures: {index: number; id: string; group: string; status: ChildFailed['status'];
                        error: string; error_class: string | null}[];
}

/** A task is wrong and was not queued. */
export class Refused extends StintError {
    constructor(code: string, errors: Record<string, string>, index?: number,
                id?: string | null);
    /** A message for each option that is wrong. */
    readonly errors: Record<string, string>;
    /** The place of the task in the list of queueTasks(). */
    readonly index: number;
    /** The id of the task, if it has one. */
    readonly id: string | null;
}

/** An empty queue in memory, with a worker and a clock. */
export interface Testing {
    /** A client of this queue. */
    readonly client: Client;
    /** The time on the test's clock. */
    readonly now: Date;
    /** Runs the tasks that are due, and those that they queue. Returns the number of
     * runs. */
    run(): Promise<number>;
    /** Moves the clock by a number of seconds, by a span such as `'4d'`, or to a time, and runs
     * each task when it is due. Returns the number of runs. */
    advance(to: Time): Promise<number>;
    /** Moves the clock and runs nothing. A task may call it to time out. In a step, it then
     * throws. */
    skip(to: Time): void;
    /** Ends the test: calls the stop hooks, and then gives all clients their Redis back. */
    close(): Promise<void>;
}

/** Gives all clients a queue in memory instead of Redis, until close() or the
 * next testing(). `now` sets its clock. With `eager`, queueing runs what is due. With `replay`,
 * a workflow runs again from its start after each of its first 100 steps. */
export function testing(options?: {now?: Instant | string, eager?: boolean, replay?: boolean}): Promise<Testing>;
