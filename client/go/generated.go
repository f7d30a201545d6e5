// SPDX-License-Identifier: MIT
// Generated from schema/ by tools/generate. Do not edit.

package stint

import "time"

const argsBytesMax = 1048432
const askedRetriesMax = 20
const chunkBytesMax = 524288
const chunkTasksMax = 250
const contextBytesMax = 8192
const largeBytesMax = 67108864
const largeFrameBytesMax = 142606336
const jsonDepthMax = 64
const keyringMax = 8
const resultBytesMax = 262144
const sealBytesMax = 4194304
const sealPlainBytes = 2048
const signalBytesMax = 65536
const stepNameBytesMax = 100
const sessionBytesMax = 1048576
const tagsMax = 16
const valueBytesMax = 65536

// The options that a worker declares for a function.
var declaredOptions = []string{"timeout", "period", "retry_failed", "retry_delay", "retry_backoff", "retry_max_delay", "result_ttl", "discard_results", "max_crashes", "limits", "unique", "unique_for", "on_duplicate", "failed_ttl", "costs"}

// WithID sets the option id. The id of the task. A second task with the same id in the same group
// is not queued. Default: a new id.
func WithID(value string) Option {
	return Option{"id", value}
}

// WithTaskName sets the option task_name. A label for the task, which lists show and searches find.
// Default: the name of the function.
func WithTaskName(value string) Option {
	return Option{"task_name", value}
}

// WithGroup sets the option group_name. The group whose workers run the task. Default: main.
func WithGroup(value string) Option {
	return Option{"group_name", value}
}

// WithStartTime sets the option start_time. The task does not start before this time. Write now,
// +45s, -2h, an RFC 3339 date with its zone, or seconds since the epoch. Default: now.
func WithStartTime(t time.Time) Option {
	return Option{"start_time", t.UTC().Format(time.RFC3339Nano)}
}

// WithStopTime sets the option stop_time. The task does not start after this time, and becomes
// EXPIRED instead.
func WithStopTime(t time.Time) Option {
	return Option{"stop_time", t.UTC().Format(time.RFC3339Nano)}
}

// WithTimeout sets the option timeout. How many seconds a run may take before its worker ends it.
// Default: the timeout of the function, or 60.
func WithTimeout(d time.Duration) Option {
	return Option{"timeout", d.Seconds()}
}

// WithRepeats sets the option repeats. How many successful runs the task has. With 0, it repeats
// without end. Default: 1, or 0 with a cronline.
func WithRepeats(n int) Option {
	return Option{"repeats", n}
}

// WithPeriod sets the option period. How many seconds pass from the start of one run to the start
// of the next. Default: 60.
func WithPeriod(d time.Duration) Option {
	return Option{"period", d.Seconds()}
}

// WithPreventDrift sets the option prevent_drift. Runs start a whole number of periods after
// start_time, even if an earlier run was late.
func WithPreventDrift(on bool) Option {
	return Option{"prevent_drift", on}
}

// WithRetryFailed sets the option retry_failed. How many times in a row a failed run is tried
// again. With -1, it is tried again without end. Default: 0.
func WithRetryFailed(n int) Option {
	return Option{"retry_failed", n}
}

// WithRetryDelay sets the option retry_delay. How many seconds pass from the end of a failed run to
// its first retry. Default: the period.
func WithRetryDelay(d time.Duration) Option {
	return Option{"retry_delay", d.Seconds()}
}

// WithRetryBackoff sets the option retry_backoff. Each further retry waits this many times as long
// as the one before it. Default: 1.
func WithRetryBackoff(x float64) Option {
	return Option{"retry_backoff", x}
}

// WithRetryMaxDelay sets the option retry_max_delay. The longest delay, in seconds, to which
// retry_backoff lets retries grow. Default: 3600.
func WithRetryMaxDelay(d time.Duration) Option {
	return Option{"retry_max_delay", d.Seconds()}
}

// WithImmediate sets the option immediate. The task starts before the other due tasks of the same
// priority.
func WithImmediate(on bool) Option {
	return Option{"immediate", on}
}

// WithPriority sets the option priority. Due tasks with a higher priority start first. It ranges
// from -100 to 100. Default: 0.
func WithPriority(n int) Option {
	return Option{"priority", n}
}

// WithDisabled sets the option disabled. The task does not start until it is enabled.
func WithDisabled(on bool) Option {
	return Option{"disabled", on}
}

// WithResultTTL sets the option result_ttl. How many seconds the task is kept after it has ended,
// unless it has failed: see failed_ttl. Default: 86400.
func WithResultTTL(d time.Duration) Option {
	return Option{"result_ttl", d.Seconds()}
}

// WithDiscardResults sets the option discard_results. Stint keeps no result, error or output of the
// task, and no history of its earlier runs.
func WithDiscardResults(on bool) Option {
	return Option{"discard_results", on}
}

// WithCronline sets the option cronline. The task runs whenever this cron expression matches,
// instead of once every period. See stint cron --help.
func WithCronline(value string) Option {
	return Option{"cronline", value}
}

// WithTimezone sets the option timezone. The time zone of the cronline and of times without an
// offset, such as Europe/Rome. Default: UTC.
func WithTimezone(value string) Option {
	return Option{"timezone", value}
}

// WithMaxCrashes sets the option max_crashes. The task becomes FAILED when this many of its runs in
// a row are lost with their worker. With -1, it is always run again. With 1, a run that was cut off
// is never repeated. Default: 3.
func WithMaxCrashes(n int) Option {
	return Option{"max_crashes", n}
}

// WithDependsOn sets the option depends_on. The task waits until the tasks with these ids are
// COMPLETED. Write GROUP/ID for a task of another group.
func WithDependsOn(values ...string) Option {
	return Option{"depends_on", append([]string{}, values...)}
}

// WithOnDependency sets the option on_dependency. What the task does if a task or batch that it
// waits for does not complete. With fail it fails too, and with run it runs anyway. Default: fail.
func WithOnDependency(value string) Option {
	return Option{"on_dependency", value}
}

// WithBroadcast sets the option broadcast. The task runs once on every live worker of its group.
func WithBroadcast(on bool) Option {
	return Option{"broadcast", on}
}

// WithSyncOutput sets the option sync_output. The worker publishes the output of a running task
// every so many seconds. With 0, it does so only when the run ends. Default: 0.
func WithSyncOutput(d time.Duration) Option {
	return Option{"sync_output", d.Seconds()}
}

// WithDurability sets the option durability. How safely Redis must have stored the task before
// queueing returns. 1 means in memory, and on disk within a second if Redis has an append-only
// file. 2 means on disk, 3 also on a replica, and replicas=N on N replicas. Default: 1.
func WithDurability(value string) Option {
	return Option{"durability", value}
}

// WithTags sets the option tags. Up to 16 words by which you can find the task.
func WithTags(values ...string) Option {
	return Option{"tags", append([]string{}, values...)}
}

// WithTraceparent sets the option traceparent. The W3C Trace Context of the code that queues the
// task. The runs of the task join that trace. Default: the caller's trace; on the command line,
// TRACEPARENT.
func WithTraceparent(value string) Option {
	return Option{"traceparent", value}
}

// WithMissed sets the option missed. How many runs make up for the matches of a cronline that
// passed while no worker was free. Default: one.
func WithMissed(value string) Option {
	return Option{"missed", value}
}

// WithBatch sets the option batch. The task becomes a member of the batch with this name.
func WithBatch(value string) Option {
	return Option{"batch", value}
}

// WithAfterBatch sets the option after_batch. The task waits until this batch is closed and all its
// members have ended.
func WithAfterBatch(value string) Option {
	return Option{"after_batch", value}
}

// WithOnFailure sets the option on_failure. What a repeating task does when a run has failed and no
// retries are left. With next it goes on to its next run, and with end it ends. Default: end, or
// next with a cronline.
func WithOnFailure(value string) Option {
	return Option{"on_failure", value}
}

// WithLimits sets the option limits. The task waits until each of these limits has room for it. A
// task can name up to four; see stint limit --help.
func WithLimits(values ...string) Option {
	return Option{"limits", append([]string{}, values...)}
}

// WithUnique sets the option unique. While the task owns this key, no other task with the same key
// is queued in its group. If you name no key, Stint makes one of the function and its arguments.
func WithUnique(on bool) Option {
	return Option{"unique", on}
}

// WithUniqueFor sets the option unique_for. How many seconds the task owns its unique key, whether
// it has ended or not. Default: until the task has ended.
func WithUniqueFor(d time.Duration) Option {
	return Option{"unique_for", d.Seconds()}
}

// WithOnDuplicate sets the option on_duplicate. What happens if another task owns the unique key.
// keep returns the id of that task, refuse fails, and replace gives that task the new arguments,
// options and times. Default: keep.
func WithOnDuplicate(value string) Option {
	return Option{"on_duplicate", value}
}

// WithDetached sets the option detached. The task goes on if the workflow that has called it is
// stopped.
func WithDetached(on bool) Option {
	return Option{"detached", on}
}

// WithContext sets the option context. Values that travel with the task, such as a tenant, as a
// JSON object of up to 8 KiB. The run gets them beside its arguments.
func WithContext(values map[string]any) Option {
	return Option{"context", values}
}

// WithFailedTTL sets the option failed_ttl. How many seconds the task is kept after it has failed.
// Without this option, it is kept for 14 days, or for its result_ttl if that is longer. Default:
// 1209600.
func WithFailedTTL(d time.Duration) Option {
	return Option{"failed_ttl", d.Seconds()}
}

// WithCosts sets the option costs. What the task costs at the rates of its limits, such as the
// tokens of a request. Default: 1 at each limit.
func WithCosts(costs map[string]int) Option {
	return Option{"costs", costs}
}

// Stop stops a task. A task that is QUEUED or ASSIGNED is STOPPED at once. If it is RUNNING, its
// worker ends all its processes, and then it is STOPPED. It is not retried or repeated. A workflow
// first waits for its children and runs its undos.
var Stop = Action{Name: "stop"}

// StopRun stops the current run of a schedule, but not the schedule. The worker ends all processes
// of the run. The run is not retried, and the next one follows as planned. A task that does not
// repeat is STOPPED.
var StopRun = Action{Name: "stop-run"}

// Requeue queues a finished task again. The task is due now, and its failures are counted anew. It
// waits for parents that have not ended, or that are requeued with it. If its stop_time has passed,
// it runs once and is not repeated. If it has ended between two steps, it goes on waiting. A
// schedule does not make up for the runs that it has missed, even with missed=all.
var Requeue = Action{Name: "requeue"}

// Resume lets a stopped schedule go on, without an extra run. A cronline goes on at its next match,
// and an interval when its period is over. Runs that were missed while the schedule was stopped are
// not made up for, even with missed=all.
var Resume = Action{Name: "resume"}

// Delete deletes a task that is QUEUED or has ended. Its runs are deleted with it, and its id is
// free again. Tasks that depend on a QUEUED task fail.
var Delete = Action{Name: "delete"}

// Enable lets a disabled task run. It is no error if the task is enabled already.
var Enable = Action{Name: "enable"}

// Disable keeps a task from starting until it is enabled. A run that has started goes on. It is no
// error if the task is disabled already.
var Disable = Action{Name: "disable"}

// RunNow makes a QUEUED task due now. The times of a cronline and the grid of prevent_drift stay as
// they are, so this run is an extra one. The task still waits for its limits. A workflow's sleep
// ends, and so does its wait for a signal, as if none had come. If steps wait for their retries,
// only those begin. It is an error if the task is disabled or waits for other tasks, but not if it
// is due already.
var RunNow = Action{Name: "run-now"}
