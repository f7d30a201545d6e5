// SPDX-License-Identifier: MIT

package stint

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

// A Job is a task that is queued, and whose function returns an R.
type Job[R any] struct {
	ID, Group string
	// IsDuplicate says that another task owned the unique key. The job is then that task.
	IsDuplicate bool

	client *Client
}

// Job returns the task with this id, without asking Redis. The empty group stands for main.
func (c *Client) Job(group, id string) *Job[json.RawMessage] {
	return &Job[json.RawMessage]{ID: id, Group: cmp.Or(group, "main"), client: c}
}

// An ending is the answer of stint_result.
type ending struct {
	Status, Reason string
	Ended          bool
	Stopping       bool // It has not ended, but is being stopped.
	Detached       bool // It has not ended, and no workflow stops it.
	Outcome        outcome

	id, key string
}

// An outcome is what a run has left. If it is a reference, that is in Rest.
type outcome struct {
	Result        json.RawMessage
	Sealed, Error string
	Class         string       `json:"error_class"`
	Large         *largeResult `json:"large_result"`
	Rest          *outcome
}

// Wait returns the result when the task has completed, or a [*TaskError] when it has ended otherwise.
// It goes on while Redis is away. If the context ends first, the task goes on.
func (j *Job[R]) Wait(ctx context.Context) (R, error) {
	return j.result(ctx, j.client.key(j.Group), &ending{})
}

// result waits, unless a says that the task has ended.
func (j *Job[R]) result(ctx context.Context, key string, a *ending) (result R, err error) {
	c := j.client
	if !a.Ended {
		err = c.inbox.await(ctx, j.ID, &key, func() (bool, error) {
			err := c.callAt(ctx, "result", &key, a, j.ID, c.inbox.name)
			return a.Ended, err
		})
	}
	if a.id, a.key = j.ID, key; err == nil {
		err = c.openOutcome(ctx, a)
	}
	if err != nil {
		return result, err
	} else if a.Status != "COMPLETED" {
		return result, &TaskError{j.ID, a.Status, cmp.Or(a.Outcome.Error, a.Reason), a.Outcome.Class}
	}
	return readResult[R](j.ID, a.Outcome.Result)
}

// openOutcome decrypts what a task has left, and loads a large result.
func (c *Client) openOutcome(ctx context.Context, a *ending) error {
	if a.Outcome.Rest != nil && strings.HasPrefix(a.Outcome.Sealed, referenceKey) {
		a.Outcome = *a.Outcome.Rest
	}
	err := c.keys.open(a.Outcome.Sealed, &a.Outcome)
	if large := a.Outcome.Large; err == nil && large != nil {
		a.Outcome.Result, err = c.load(ctx, a.key, a.id, "", large.Digest)
	}
	return err
}

// Results waits for tasks of one group, and returns their results in the order of the ids. It reads
// a thousand in a few round trips. It stops at the first task without a result, and returns the
// results before it and the error of [Job.Wait]. It does not wait for the tasks that come after a
// missing id.
func Results[R any](ctx context.Context, c *Client, group string, ids []string) ([]R, error) {
	results, group := make([]R, 0, len(ids)), cmp.Or(group, "main")
	for some := range slices.Chunk(ids, 1000) {
		keys, endings := slices.Repeat([]string{c.key(group)}, len(some)), make([]ending, len(some))
		job := func(i int) *Job[R] { return &Job[R]{ID: some[i], Group: group, client: c} }
		c.readEndings(ctx, some, keys, endings)
		if last := c.readEndings(ctx, some, keys, endings); last >= 0 { // now with the keys of parts
			_, _ = job(last).result(ctx, keys[last], &ending{}) // The last one mostly ends last.
			c.readEndings(ctx, some, keys, endings)
		}
		for i := range some {
			result, err := job(i).result(ctx, keys[i], &endings[i])
			if err != nil {
				return results, err
			}
			results = append(results, result)
		}
	}
	return results, nil
}

// readEndings asks once for all tasks that have not ended, and returns the index of the last of them
// that still has not, or -1. Tasks after a missing id do not count. It leaves errors to the call that
// waits for the task.
func (c *Client) readEndings(ctx context.Context, ids, keys []string, endings []ending) (last int) {
	pipeline, calls := c.redis.Pipeline(), make([]*redis.Cmd, len(ids))
	for i, id := range ids {
		if !endings[i].Ended {
			calls[i] = pipeline.FCall(ctx, "stint_result", []string{keys[i]}, id)
		}
	}
	_, _ = pipeline.Exec(ctx)
	last = -1
	for i, call := range calls {
		if call == nil {
			continue
		}
		text, err := call.Text()
		if err == nil {
			if json.Unmarshal([]byte(text), &endings[i]) == nil && !endings[i].Ended {
				last = i
			}
		} else if err = refusal(err.Error()); errors.Is(err, ErrNotFound) {
			break
		} else if e, ok := errors.AsType[*Error](err); ok && e.Code == "KEY" {
			keys[i], _, _ = strings.Cut(e.Message, " ")
		}
	}
	return last
}

// readResult fails for the form in which Node.js stores a result that JSON cannot hold, and
// if R takes a credential for which Node.js has stored a mask.
func readResult[R any](id string, text json.RawMessage) (result R, err error) {
	if bytes.Contains(text, []byte(`"$stint"`)) {
		members, _ := unmarshal[map[string]json.RawMessage](text)
		if tag, _ := unmarshal[[]string](members["$stint"]); len(tag) > 1 && tag[0] == "lost" {
			return result, errorf("INVALID", "task %s has completed, but its result could not be kept: it %s", id, tag[1])
		}
	}
	result, err = unmarshal[R](text)
	if err == nil && bytes.Contains(text, []byte(`"(not stored)"`)) {
		read, _ := json.Marshal(result) // It has only the members that R takes.
		if m := credentialMask.FindSubmatch(read); m != nil {
			return *new(R), errorf("INVALID", "%s of the result of task %s was not stored, because it may be a credential", m[1], id)
		}
	}
	return result, err
}

var credentialMask = regexp.MustCompile(`"((?i)apiKey|authToken|password|secret|secretAccessKey|privateKey|authorization)":"\(not stored\)"`)

// An Entry is a value of a task's stream, or news about the stream.
type Entry[V any] struct {
	ID    int64 // Pass it to Follow to go on after this entry.
	Value V
	Step  string // the step of a workflow that it is about, if any
	// Restart says that a retry begins anew. The earlier values of Step are void then.
	// Without a Step, those with an id above Keep are.
	Restart bool
	Keep    int64
	Missed  int64 // So many values were dropped before they could be read.
}

// HasValue is false for news.
func (e Entry[V]) HasValue() bool { return !e.Restart && e.Missed == 0 }

// Follow yields what a task emits after the entry with the id `after`, or from the start with 0. It ends
// with the task. If that has not completed, the last thing it yields is the error of [Job.Wait].
func Follow[V, R any](ctx context.Context, j *Job[R], after int64) iter.Seq2[Entry[V], error] {
	return func(yield func(Entry[V], error) bool) {
		c, key, last := j.client, j.client.key(j.Group), after
		hasFailed := false
		err := c.inbox.await(ctx, j.ID, &key, func() (bool, error) {
			for {
				var a struct {
					Next, Status string
					Entries      []struct {
						Entry[json.RawMessage]
						Sealed string
					}
				}
				if err := c.callAt(ctx, "follow", &key, &a, j.ID, strconv.FormatInt(last, 10), c.inbox.name); err != nil {
					return false, err
				}
				for _, e := range a.Entries {
					if err := c.keys.open(e.Sealed, &e.Entry); err != nil {
						return false, err
					}
					value, err := unmarshal[V](e.Value)
					if last = e.ID; err != nil || !yield(Entry[V]{e.ID, value, e.Step, e.Restart, e.Keep, e.Missed}, nil) {
						return true, err
					}
				}
				hasFailed = a.Next == "end" && a.Status != "COMPLETED"
				if a.Next != "call" {
					return a.Next == "end", nil
				}
			}
		})
		if hasFailed {
			_, err = j.Wait(ctx)
		}
		if err != nil {
			yield(Entry[V]{}, err)
		}
	}
}

// A Status is what Redis knows about a task. docs/reference/status.md explains the fields.
type Status struct {
	ID, Function, Status, Worker string
	Reason, Error, Output        string
	Locked                       string // why an encrypted task has no arguments and no error here
	Args, Vars, Result           json.RawMessage
	Tags                         []string
	Progress                     struct {
		Percent float64
		Text    string
	}
	ResultBytes int       `json:"result_bytes"` // the size of a result that only [Job.Wait] loads
	Group       string    `json:"group_name"`
	TimesRun    int       `json:"times_run"`
	TimesFailed int       `json:"times_failed"`
	QueuedTime  time.Time `json:"queued_time"`
	NextRunTime time.Time `json:"next_run_time"`
	LastRunTime time.Time `json:"last_run_time"`
}

type shown Status // An embedded Status would hide its field Status.

// Status returns the status of the task, with what its last run has left.
func (j *Job[R]) Status(ctx context.Context) (Status, error) {
	var a struct {
		shown
		Unsplit [3]*shown // the parts that are too large for Redis to read
	}
	a.Args, a.Vars, a.Tags = []byte("[]"), []byte("{}"), []string{}
	a.Unsplit = [3]*shown{&a.shown, &a.shown, &a.shown}
	key := j.client.key(j.Group)
	err := j.client.callAt(ctx, "show", &key, &a, j.ID, "unsplit")
	if err != nil {
		return Status{}, err
	}
	return Status(a.shown), nil
}

// Act does an action to the task, such as [Stop] or [Requeue].
func (j *Job[R]) Act(ctx context.Context, action Action) error {
	_, err := j.client.act(ctx, j.Group, actRequest{Action: action, ID: j.ID})
	return err
}

// Signal sends data to a workflow, which takes it with [WaitFor]. Nil data stands for true.
func (j *Job[R]) Signal(ctx context.Context, name string, data any) error {
	return j.SignalOnce(ctx, name, data, rand.Text())
}

// SignalOnce is like [Job.Signal], but does nothing if one of the task's last 200 signals had this key.
// Use it in code that may run twice, such as a task, a step or a webhook.
func (j *Job[R]) SignalOnce(ctx context.Context, name string, data any, key string) error {
	text, err := marshal(data, signalBytesMax)
	if err != nil {
		return err
	} else if key == "" {
		return errorf("INVALID", "the key of a signal must not be empty")
	} else if string(text) == "null" {
		text = []byte("true")
	}
	keys, err := j.client.keys.load()
	if err != nil {
		return err
	}
	request := actRequest{Action: Action{Name: "signal"}, ID: j.ID, Name: name, Key: key}
	_, err = j.client.act(ctx, j.Group, request, keys.seal("", j.ID, []byte(`{"signal":`+string(text)+"}")))
	return err
}
