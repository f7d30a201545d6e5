// SPDX-License-Identifier: MIT
// What the package offers, for TypeScript.

// ---- Tasks ------------------------------------------------------------------

/** A run of a task, as its handler sees it. */
export interface Run {
    /** The task's id. */
    readonly id: string;
    readonly runId: string;
    /** Grows with each assignment of the task. */
    readonly fence: number;
    /** 1 for the first try. */
    readonly attempt: number;
    readonly function: string;
    readonly groupName: string;
    /** The task's arguments; within the handler as its schema returned them. */
    readonly args: any[];
    readonly vars: Record<string, any>;
    /** What the hooks of onQueue() returned when the task was queued. */
    readonly context: Record<string, any>;
    /** The tasks that it depended on, by the names it gave them. */
    readonly parents: Record<string, {status: string; result?: any}>;
    /** Seconds. */
    readonly timeout: number;
    /** Milliseconds since the epoch, by Redis's clock. */
    readonly deadline: number;
    /** All of the task. */
    readonly task: Record<string, any>;
    /** Aborted when the run has to end: with a Cancelled, or with an error of the run
     * that nobody caught. */
    readonly signal: AbortSignal;
    readonly isCancelled: boolean;
    /** What an earlier run left, or null. */
    readonly state: any;
    /** Of the signal that began this step; null: none came. */
    readonly signalData: any;
    /** True: Redis has it. False: the run is cancelled or over. */
    save(state: unknown): Promise<boolean>;
    /** When the handler returns, the task continues after so many seconds; with
     * `signal`, as soon as a signal comes. */
    again(options?: {after?: number; state?: unknown; signal?: boolean}): void;
    /** What people see while it runs. */
    progress(percent?: number | null, text?: string | null): void;
    /** Text for the output of the run. */
    log(text: unknown): void;
    /** Ends one run of a Collector: with a result, or failed with an Error. The
     * first answer stands. */
    answer(value?: unknown): void;
}

export type Handler = (run: Run, ...args: any[]) => unknown;
/** Gets as many runs as the worker's "collect" allows. It calls their answer(), or
 * returns an answer, or a promise of one, for each. Runs without an answer end as
 * it does. */
export type Collector =
    (runs: Run[]) => void | unknown[] | Promise<void | unknown[]>;

/** A task that was queued. */
export interface Job<Result = any> {
    readonly id: string;
    /** undefined: it is looked up in all groups. */
    readonly group: string | undefined;
    status(options?: {output?: boolean; runs?: boolean}): Promise<TaskStatus>;
    /** Waits for its end. Throws TaskFailed unless it completed. After `timeout`
     * seconds it throws TIMEOUT, and the task goes on. */
    result(options?: {timeout?: number; signal?: AbortSignal}): Promise<Result>;
    /** False: it runs, and its worker is told to stop it. */
    stop(): Promise<boolean>;
}

export interface Queueable<Args extends unknown[], Result> {
    /** Queues a task with the default client. */
    delay(...args: Args): Promise<Job<Result>>;
    /** Declares a schedule as Client.schedule does, with these options. */
    schedule(id: string, cronline: string, ...args: Args): ReturnType<Client['schedule']>;
    /** Returns a copy with these options over the defaults. */
    options(options: TaskOptions): Queueable<Args, Result>;
    /** The job of a task that was queued before. */
    job(id: string): Job<Result>;
}

export interface Callable<Args extends unknown[], Returned, Result = Awaited<Returned>>
    extends Queueable<Args, Result> {
    options(options: TaskOptions): Callable<Args, Returned, Result>;
    /** Calls the handler here and now, with a run that reports to nobody. */
    direct(...args: Args): Returned;
}

export type TaskFunction<H extends Handler> = H & Callable<
    Parameters<H> extends [] ? []
        : H extends (run: Run, ...args: infer Args) => unknown ? Args : never,
    ReturnType<H>>;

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

export interface Schemas {
    /** Of the only argument, or a list with one for each argument. */
    schema: ArgsSchema;
    result: Schema;
}

/** A class of errors, or a function that says whether an error is worth a retry. */
export type Retried = (abstract new (...args: any[]) => Error) | ((err: any) => unknown);

/** At most so many tasks in a call, for which the worker waits so many seconds.
 * true: worker.json says that. */
export type Collect = true | {tasks: number; wait?: number};

export interface FunctionOptions extends TaskOptions {
    /** Other errors end the task, whatever its retry_failed. */
    retry_on?: Retried | readonly Retried[];
    /** false: each run has a process to itself. For handlers that block. */
    concurrent?: boolean;
    /** As in worker.json. An entry there with the function's name wins. */
    max_rss?: number | string;
    max_tasks?: number;
    grace?: number;
}

/** Says which function is done by a handler. Comes before serve(). `defaults` are
 * the options of each delay(). */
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
    handler: (run: Run, ...args: Args) => Returned): Callable<Args, Returned, Output<R>>;
export function task<H extends Handler>(name: string, defaults: FunctionOptions,
    handler: H): TaskFunction<H>;

/** With 'module', the task `send` in src/mail.ts of the package billing is named
 * billing.mail.send. A name with a dot stays. Call it before the first task(). */
export function configure(options: {names?: 'bare' | 'module'}): void;

// ---- Hooks: each call returns a function that removes its hook ---------------

/** Runs once in each process of a worker, before its first task. If it throws, the
 * process takes no task. */
export function onStart(hook: () => unknown): () => void;
/** Runs after the last task of that process; the last hook first. */
export function onStop(hook: () => unknown): () => void;
/** Runs around each run; the first hook is the outermost. What it returns or throws
 * is the run's outcome. If it returns nothing, the outcome of next() stands. */
export function around(hook: (run: Run, next: () => Promise<unknown>) => unknown): () => void;
/** Runs for each task that this process queues. What it returns travels with the task
 * as `run.context`: JSON of up to 8 KiB. */
export function onQueue(hook: (task: Readonly<{
    function: string; args: readonly unknown[]; vars: Record<string, unknown>;
    options: TaskOptions;
}>) => (Record<string, unknown> & {then?: never}) | undefined | void): () => void;

/** Gives each run a scope of its own, and reports each failed run as one event. Pass
 * the module @sentry/node, 8 or later. */
export function useSentry(sentry: {withIsolationScope(callback: any): unknown}): () => void;

// ---- Workers ----------------------------------------------------------------

/** The options of `stint worker`; times are seconds. */
export interface WorkerOptions {
    /** 1 unless it is given. */
    concurrency?: number;
    group?: string | string[];
    /** By default STINT_URL, or else the embedded Redis. */
    url?: string;
    namespace?: string;
    name?: string;
    prefetch?: number;
    heartbeat?: number;
    grace?: number;
    shutdown?: number;
    log?: 'text' | 'json';
    log_level?: 'error' | 'warn' | 'info' | 'debug';
    /** The path of the program stint; by default that of the package, or of PATH. */
    program?: string;
}

export interface Worker {
    /** Of the program beside the application. */
    readonly pid: number;
    /** Resolves when the worker has ended in order, also by `stint terminate`. If it
     * fails and nobody handles the rejection, Node.js ends the application. */
    readonly closed: Promise<void>;
    /** Takes no more tasks, waits for the runs, and calls the stop hooks. */
    close(): Promise<void>;
}

/** Runs the tasks that are defined inside this process. */
export function startWorker(options?: WorkerOptions): Promise<Worker>;

/** The client of delay(). Unless one is set, it uses STINT_URL or else the embedded
 * Redis, and lets the program end. */
export function defaultClient(): Client;
/** Returns the client before, or null, and closes neither. */
export function setDefaultClient(client: Client | null): Client | null;

/** Takes runs from the worker that started this program, until it has none. */
export function serve(): void;

/** The run that the calling code belongs to. */
export function currentRun(): Run | undefined;

/** Fields for a log record, such as pino's `mixin`; none outside a run. */
export function logFields(): {stint_task_id?: string, stint_attempt?: number};

/** Thrown by a handler: failed, to be tried again after so many seconds. */
export class Retry extends Error {
    constructor(options?: {after?: number; reason?: string; cause?: unknown});
    readonly after: number;
}

/** Thrown by a handler: failed, and not to be tried again. */
export class NoRetry extends Error {
    constructor(reason?: string, options?: {cause?: unknown});
}

/** The reason of a run's signal. */
export class Cancelled extends Error {
    constructor(reason: string);
    /** timeout, stopped, shutdown; others may come. */
    readonly reason: string;
}

// ---- Queueing ---------------------------------------------------------------

/** 'now', '+45s', '-2h', RFC 3339, or all ten digits of seconds since the epoch. */
export type Time = string | number | Date;

export interface TaskOptions extends OfGroup {
    // begin generated: options
    /** The named arguments of the function, as a JSON object. */
    vars?: Record<string, unknown>;
    /** The id of the task. A second task with the same id in the same group is refused.
     * Default: a new id. */
    id?: string;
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
    timeout?: number;
    /** How many successful runs the task has. With 0, it repeats without end. Default: 1,
     * or 0 with a cronline. */
    repeats?: number;
    /** How many seconds pass from the start of one run to the start of the next. Default:
     * 60. */
    period?: number;
    /** Runs start a whole number of periods after `start_time`, even if an earlier run
     * was late. */
    prevent_drift?: boolean;
    /** How many times in a row a failed run is tried again. With -1, it is tried again
     * without end. Default: 0. */
    retry_failed?: number;
    /** How many seconds pass from the end of a failed run to its first retry. Default:
     * the period. */
    retry_delay?: number;
    /** Each further retry waits this many times as long as the one before it. Default:
     * 1. */
    retry_backoff?: number;
    /** The longest delay, in seconds, to which `retry_backoff` lets retries grow.
     * Default: 3600. */
    retry_max_delay?: number;
    /** The task starts before the other due tasks of the same priority. */
    immediate?: boolean;
    /** Due tasks with a higher priority start first. It ranges from -100 to 100. Default:
     * 0. */
    priority?: number;
    /** The task does not start until it is enabled. */
    disabled?: boolean;
    /** How many seconds the task is kept after it has ended. With the default of one day,
     * a task that has failed is kept for 14 days. Default: 86400. */
    result_ttl?: number;
    /** Stint keeps neither the results nor the runs of the task. */
    discard_results?: boolean;
    /** The task runs whenever this cron expression matches, instead of once every period.
     * See `stint cron --help`. */
    cronline?: string;
    /** The time zone in which the cronline is read, such as `Europe/Rome`. Default:
     * UTC. */
    timezone?: string;
    /** The task becomes FAILED when this many of its runs in a row are lost with their
     * worker. With -1, it is always run again. Default: 3. */
    max_crashes?: number;
    /** The task waits until the tasks with these ids are COMPLETED. Write `GROUP/ID` for
     * a task of another group. */
    depends_on?: string[];
    /** What the task does if a task or batch that it waits for does not complete. With
     * `fail` it fails too, and with `run` it runs anyway. Default: `fail`. */
    on_dependency?: 'fail' | 'run';
    /** The task runs once on every live worker of its group. */
    broadcast?: boolean;
    /** The worker publishes the output of a running task every so many seconds. With 0,
     * it does so only when the run ends. Default: 0. */
    sync_output?: number;
    /** How safely Redis must have stored the task before queueing returns. 1 means in
     * memory, 2 on disk, 3 also on a replica, and `replicas=N` on N replicas. Default:
     * 1. */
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
     * three; see `stint limit --help`. */
    limits?: string[];
    /** While the task owns this key, no other task with the same key is queued in its
     * group. If you name no key, Stint makes one of the function and its arguments. */
    unique?: string | boolean;
    /** How many seconds the task owns its unique key, whether it has ended or not.
     * Default: until the task has ended. */
    unique_for?: number;
    /** What happens if another task owns the unique key. `keep` returns the id of that
     * task, `refuse` fails, and `replace` gives that task the new arguments, options and
     * times. Default: `keep`. */
    on_duplicate?: 'keep' | 'refuse' | 'replace';
    // end generated: options
}

export interface Task extends TaskOptions {
    function: string;
    args?: unknown[];
}

export type Status = 'QUEUED' | 'ASSIGNED' | 'RUNNING' | 'COMPLETED' |
    'FAILED' | 'TIMEOUT' | 'STOPPED' | 'EXPIRED';

/** GONE: it was deleted while somebody waited for it. */
export type Ending = Status | 'GONE';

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
    /** What the worker saw of a program that failed: any of `exit_status`, `signal`,
     * `max_rss_kb`, `stderr` and `worker_end`. Otherwise it is null. */
    evidence: Record<string, any> | null;
    // end generated: run
}

/** Times are RFC 3339 in UTC, or null. */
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
    /** The positional arguments. They are null if `locked` or `cut` says so. The broker
     * shows `(hidden)` for values that the caller may not see. */
    args: any[];
    /** The named arguments. They can be null or hidden, as `args` can. */
    vars: Record<string, any>;
    /** Says why the arguments, or what the runs have left, cannot be decrypted. Those
     * fields are null then. It is there only if something cannot be decrypted. */
    locked?: string;
    /** The time before which the task does not start. */
    start_time: string | null;
    /** The time after which the task does not start, or null if there is none. */
    stop_time: string | null;
    /** When the next or the current run is due. It means nothing once the task has
     * ended. */
    next_run_time: string | null;
    /** When the last run started, or null if the task has never run. */
    last_run_time: string | null;
    /** How many runs have succeeded. */
    times_run: number;
    /** How many runs have failed since the last success. */
    times_failed: number;
    /** The worker that has the task, or had it last. It is empty if there was none. */
    worker: string;
    /** A few words on why the task is in its state, such as `waiting for a worker`. It
     * may be empty. */
    reason: string;
    /** How far the run says it is, as `percent` and `text`. It is there only while a run
     * reports its progress. */
    progress?: {percent: number | null; text: string};
    /** The result of the last run, or null. It is there only if you ask for the
     * output. */
    result?: any;
    /** What the last run has printed, or null. It is there only if you ask for the
     * output. */
    output?: string | null;
    /** The state that a run has saved for the next one. It is there only if you ask for
     * the output, and a run has saved a state. */
    state?: any;
    /** Why the last run failed, or why the task ended without one. Otherwise it is null.
     * It is there only if you ask for the output. */
    error?: string | null;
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
    /** How many seconds the task is kept after it has ended. With the default of one day,
     * a task that has failed is kept for 14 days. Default: 86400. */
    result_ttl: number;
    /** Stint keeps neither the results nor the runs of the task. */
    discard_results: boolean;
    /** The task runs whenever this cron expression matches, instead of once every period.
     * See `stint cron --help`. */
    cronline: string | null;
    /** The time zone in which the cronline is read, such as `Europe/Rome`. Default:
     * UTC. */
    timezone: string | null;
    /** The task becomes FAILED when this many of its runs in a row are lost with their
     * worker. With -1, it is always run again. Default: 3. */
    max_crashes: number;
    /** The task waits until the tasks with these ids are COMPLETED. Write `GROUP/ID` for
     * a task of another group. */
    depends_on: string[];
    /** What the task does if a task or batch that it waits for does not complete. With
     * `fail` it fails too, and with `run` it runs anyway. Default: `fail`. */
    on_dependency: 'fail' | 'run';
    /** The task runs once on every live worker of its group. */
    broadcast: boolean;
    /** The worker publishes the output of a running task every so many seconds. With 0,
     * it does so only when the run ends. Default: 0. */
    sync_output: number;
    /** How safely Redis must have stored the task before queueing returns. 1 means in
     * memory, 2 on disk, 3 also on a replica, and `replicas=N` on N replicas. Default:
     * 1. */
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
     * three; see `stint limit --help`. */
    limits: string[];
    /** While the task owns this key, no other task with the same key is queued in its
     * group. If you name no key, Stint makes one of the function and its arguments. */
    unique: string | boolean;
    /** How many seconds the task owns its unique key, whether it has ended or not.
     * Default: until the task has ended. */
    unique_for: number;
    /** What happens if another task owns the unique key. `keep` returns the id of that
     * task, `refuse` fails, and `replace` gives that task the new arguments, options and
     * times. Default: `keep`. */
    on_duplicate: 'keep' | 'refuse' | 'replace';
    // end generated: status
}

export interface GroupStats {
    group: string;
    queued: number;
    due: number;
    unknown: number;
    disabled: number;
    waiting: number;
    broadcasts: number;
    assigned: number;
    running: number;
    completed: number;
    failed: number;
    timeout: number;
    stopped: number;
    expired: number;
    retained: number;
    workers: number;
    oldest_due_ms: number;
    paused: boolean;
}

export interface BatchStatus {
    batch: string;
    status: 'open' | 'closed' | 'stopped' | 'ended';
    total: number;
    pending: number;
    completed: number;
    failed: number;
    timeout: number;
    stopped: number;
    expired: number;
    deleted: number;
    rate: number;
    remaining_s: number | null;
    created: string;
    ended: string | null;
}

export interface WorkerStatus {
    name: string;
    host: string;
    pid: number;
    groups: string;
    status: string;
    concurrency: number;
    running: number;
    version: string;
    started: string | null;
    heartbeat_age_ms: number;
    shown: string;
    functions: string;
    load: number | null;
    skew_ms: number;
    reconnects: number;
    leases_lost: number;
    outbox: number;
    calls: number;
    calls_us: number;
    reaped: number;
    reaper_calls: number;
    rss_kb: number;
    runs: {id: string, function: string, since: string}[];
    /** What keeps it from doing all of its work. */
    troubles: string[];
}

/** A connected client of redis or of ioredis. */
export type RedisConnection =
    | {sendCommand(...args: any[]): Promise<any>}
    | {call(command: string, ...args: any[]): Promise<any>};

export interface OfGroup {
    group?: string;
    /** @deprecated Use `group`. */
    group_name?: string;
}

/** `rate` tasks may start within `per` seconds. 0: no limit; null: not set. */
export type LimitValues =
    Record<'running' | 'rate' | 'per' | 'burst' | 'waiting', number | null>;

export interface Limit extends LimitValues {
    limit: string;
    tasks_running: number;
    /** They have a slot, and wait for a worker. */
    tasks_ready: number;
    tasks_waiting: number;
    /** Within `per`. */
    tasks_started: number;
}

/** A unique task is not queued, as the task `id` has its key. */
export type OnDuplicate =
    (what: 'kept' | 'replaced', id: string, index: number) => void;

/** The filters of `stint list`. A task must fit all. */
export interface Filter extends OfGroup {
    status?: Status | Status[];
    function?: string;
    /** The id, or how it begins. */
    id?: string;
    task_name?: string;
    tag?: string;
    batch?: string;
    error?: string;
    /** In the id, function, name, error, arguments or unique key. */
    text?: string;
    from?: Time;
    until?: Time;
    /** Only tasks with a cronline or repeats. */
    scheduled?: boolean;
}

export interface TaskEvent {
    /** As `after`, it continues behind this event. */
    cursor: string;
    group_name: string;
    at: string;
    verb: string;
    id: string;
    function: string;
    status: string;
    worker: string;
    fence: number;
}

// begin generated: action-names (schema/actions.toml)
/** What `act` can do to tasks. */
export type Action = 'stop' | 'requeue' | 'delete' | 'enable' | 'disable' | 'priority' |
    'run-now';
// end generated: action-names

export class Client {
    constructor(connection?: RedisConnection | string,
                options?: {namespace?: string; timeout?: number; unref?: boolean});
    queueTask(fn: string, args?: unknown[],
              options?: TaskOptions,
              hooks?: {onDuplicate?: OnDuplicate}): Promise<string>;
    /** The ended task with its result. An error TIMEOUT has its `id`. */
    queueAndWait(fn: string, args?: unknown[], options?: TaskOptions,
                 waiting?: {timeout?: number}): Promise<TaskStatus>;
    queueTasks(tasks: Iterable<Task>, options?: {
        onProgress?: (queued: number, all: number) => void;
        onDuplicate?: OnDuplicate;
    }): Promise<string[]>;
    taskStatus(id: string, options?: OfGroup & {
        output?: boolean; runs?: boolean;
    }): Promise<TaskStatus>;
    wait(ids: string | Iterable<string>, options?: OfGroup & {
        timeout?: number; signal?: AbortSignal;
    }): Promise<Ending[]>;
    list(options?: OfGroup & {
        status?: Status; function?: string; limit?: number;
    }): Promise<TaskStatus[]>;
    stats(options?: OfGroup): Promise<GroupStats[]>;
    workers(): Promise<WorkerStatus[]>;
    /** A task that moves meanwhile may come twice, or not at all. */
    search(filter?: Filter): AsyncGenerator<TaskStatus, void>;
    /** All that are kept; with `follow`, those from the start of the loop on.
     * `after`: a cursor, or ms since the epoch. */
    events(options?: OfGroup & {
        id?: string; ended?: boolean; after?: string | number; follow?: boolean;
        signal?: AbortSignal;
    }): AsyncGenerator<TaskEvent, void>;
    why(id: string, options?: OfGroup): Promise<{id: string; status: Status;
        reason: string; ahead: number | null; about_s: number | null}>;
    /** The tasks that it is connected with, parents first. A parent is GROUP/ID. */
    graph(id: string, options?: OfGroup & {limit?: number}): Promise<{tasks: {
        id: string; group_name: string; function: string; task_name: string;
        status: Ending; parents: string[]}[]}>;
    // begin generated: actions (schema/actions.toml)
    /** Deletes a task that is QUEUED or has ended. Its runs are deleted with it, and its
     * id is free again. Tasks that depend on a QUEUED task fail. */
    deleteTask(id: string, options?: OfGroup): Promise<void>;
    /** Lets a disabled task run. It is no error if the task is enabled already. */
    enableTask(id: string, options?: OfGroup): Promise<void>;
    /** Keeps a task from starting until it is enabled. A run that has started goes on. It
     * is no error if the task is disabled already. */
    disableTask(id: string, options?: OfGroup): Promise<void>;
    /** Makes a QUEUED task due now. The times of a cronline and the grid of prevent_drift
     * stay as they are, so this run is an extra one. The task still waits for its limits.
     * It is an error if the task is disabled or waits for other tasks, but not if it is
     * due already. */
    runNow(id: string, options?: OfGroup): Promise<void>;
    // end generated: actions
    setPriority(id: string, priority: number, options?: OfGroup): Promise<void>;
    /** Changes all tasks that fit; the filter {} means all. */
    act(action: Action, filter: Filter,
        options?: {priority?: number; reset?: boolean; dependents?: boolean; dry_run?: boolean}):
        Promise<Record<'matched' | 'done' | 'failed' | 'scanned', number>>;
    /** Returns the workers that got it. Throws NOTFOUND if there is none. */
    command(verb: 'disable' | 'resume' | 'terminate' | 'kill',
            which: OfGroup & {worker?: string; limit?: number; all?: boolean}):
        Promise<Pick<WorkerStatus, 'name' | 'host' | 'pid' | 'groups'>[]>;
    pauseGroup(group: string): Promise<void>;
    resumeGroup(group: string): Promise<void>;
    /** Keeps about so many entries of events; 0: writes none. */
    keepEvents(keep: number, options?: OfGroup): Promise<void>;
    /** Spreads an empty group over so many parts. */
    setParts(parts: number, options?: OfGroup): Promise<void>;
    parts(group?: string): Promise<{group: string; parts: number; paused: boolean;
        each: Record<'part' | 'queued' | 'assigned' | 'running' | 'retained', number>[];
        breaker?: Awaited<ReturnType<Client['breakers']>>}>;
    /** Returns what `stint batch NAME --json` prints. Throws NOTFOUND. */
    batch(name: string): Promise<BatchStatus>;
    /** Lets only running tasks add more. It ends with its last task. */
    closeBatch(name: string): Promise<void>;
    /** Lets nobody add more, and stops its tasks. */
    stopBatch(name: string): Promise<void>;
    /** Queues its FAILED and TIMEOUT tasks again. */
    requeueBatch(name: string): Promise<void>;
    /** Stops it, and removes it with its tasks. */
    deleteBatch(name: string): Promise<void>;
    /** Values that are left out stay as they are. */
    setLimit(limit: string,
             options: OfGroup & Partial<LimitValues>): Promise<void>;
    deleteLimit(limit: string, options?: OfGroup): Promise<void>;
    limits(options?: OfGroup & {limit?: string}): Promise<Limit[]>;
    /** False: it runs, and its worker is told to stop it. */
    stopTask(id: string, options?: OfGroup): Promise<boolean>;
    /** True: its stop_time has passed, so it runs once. */
    requeueTask(id: string,
                options?: OfGroup & {reset?: boolean; dependents?: boolean}): Promise<boolean>;
    /** Creates the task of that id, or changes it if it differs. */
    schedule(id: string, fn: string, options?: TaskOptions & {args?: unknown[]}):
        Promise<'created' | 'changed' | 'unchanged'>;
    /** Holds a function after so many equal failures in `window` seconds; 0: never. */
    setBreaker(failures: number, window?: number, options?: OfGroup): Promise<void>;
    closeBreaker(name: string, options?: OfGroup): Promise<void>;
    breakers(options?: OfGroup): Promise<{failures: number, window: number, functions: {
        function: string, state: 'open' | 'closing', since: string,
        next_trial: string | null, tasks_held: number, digest: string, task_id: string}[]}>;
    /** AGAIN: the task has had a signal with this key. */
    signalTask(id: string, data?: unknown, options?: OfGroup & {key?: string}):
        Promise<'WOKEN' | 'KEPT' | 'AGAIN'>;
    /** Ends a connection that the client made itself. */
    close(): Promise<void>;
}

/** Whatever goes wrong with a call. */
export class StintError extends Error {
    constructor(code: string, text: string, options?: {cause?: unknown});
    /** INVALID, EXISTS, NOTFOUND, STATE, UNREACHABLE, UNKNOWN, TIMEOUT… */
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

/** Tasks that were not queued because of what they say. */
export class Refused extends StintError {
    constructor(code: string, errors: Record<string, string>, index?: number,
                id?: string | null);
    /** A text for each option that is wrong. */
    readonly errors: Record<string, string>;
    /** Which of a list, and its id if it has one. */
    readonly index: number;
    readonly id: string | null;
}

/** An empty queue in memory, with a worker and a clock. */
export interface Testing {
    readonly client: Client;
    readonly now: Date;
    /** Runs what is due, and what that queues. Returns how many runs. */
    run(): Promise<number>;
    /** Moves the clock by seconds or to a time, and runs each task when it is due. */
    advance(to: number | Date | string): Promise<number>;
    /** Moves the clock and runs nothing. A task may call it to time out. */
    skip(to: number | Date | string): void;
    close(): void;
}

/** Gives all clients a queue in memory instead of Redis, until close() or the
 * next testing(). `now` sets its clock. With `eager`, queueing runs what is due. */
export function testing(options?: {now?: Date | string, eager?: boolean}): Promise<Testing>;
