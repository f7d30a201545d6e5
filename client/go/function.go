// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"sync"
	"time"
)

// An Option is an option of a task. Of two with the same name, the later one holds.
type Option struct {
	name  string
	value any
}

// WithStartIn sets the option start_time to so long from now, by Redis's clock.
func WithStartIn(d time.Duration) Option {
	return Option{"start_time", fmt.Sprintf("%+dms", d.Milliseconds())}
}

// WithStopIn does the same for stop_time.
func WithStopIn(d time.Duration) Option {
	return Option{"stop_time", fmt.Sprintf("%+dms", d.Milliseconds())}
}

// WithUniqueKey sets the option unique to a key of your own.
func WithUniqueKey(key string) Option { return Option{"unique", key} }

// Args is the argument of a function that takes several positional arguments.
type Args []any

// Vars is the argument of a function that takes named arguments.
type Vars map[string]any

// A RemoteFunction is a function whose tasks this program can queue. It takes an A and returns an R,
// which travel as JSON. An A is the task's only positional argument, unless it is [Args], [Vars] or
// struct{}.
type RemoteFunction[A, R any] struct {
	name     string
	defaults Task
}

// Remote names a function of another service, in any language. No worker can serve the result.
// The options are the defaults of the tasks that it queues.
func Remote[A, R any](name string, options ...Option) *RemoteFunction[A, R] {
	return &RemoteFunction[A, R]{name, Task{options: object{}}.with(append([]Option{{"function", name}}, options...))}
}

// A Task is a call of a function that is not queued yet. See [Client.QueueAll] and [Worker].
type Task struct {
	options object // Tasks may share it.
	text    string // the options as JSON
	err     error  // why there is no text
	body    body
}

// A body is what Redis does not read, and what is encrypted.
type body struct {
	Args    Args `json:"args,omitempty"`
	Vars    Vars `json:"vars,omitempty"`
	Context Vars `json:"context,omitempty"`
}

func (t Task) with(options []Option) Task {
	if len(options) == 0 {
		return t
	}
	t.options = maps.Clone(t.options)
	for _, o := range options {
		if o.name == "context" {
			t.body.Context = o.value.(object)
		} else {
			t.options[o.name] = o.value
		}
	}
	text, err := marshal(t.options, argsBytesMax)
	if err == nil && t.body.Context != nil {
		_, err = marshal(t.body.Context, contextBytesMax)
	}
	if zone, ok := t.options["timezone"].(string); ok && err == nil {
		err = checkZone(zone)
	}
	t.text, t.err = string(text), err
	return t
}

var knownZones sync.Map

// checkZone does what Redis cannot. A host without any time zones leaves it to the workers.
func checkZone(name string) error {
	if _, isKnown := knownZones.Load(name); !isKnown {
		_, err := time.LoadLocation(name)
		if _, none := time.LoadLocation("Etc/UTC"); err != nil && none == nil || name == "Local" {
			return errorf("INVALID", "timezone: %.64q is unknown: write it as in Europe/Rome", name)
		}
		knownZones.Store(name, true)
	}
	return nil
}

// Task returns a call of the function.
func (f *RemoteFunction[A, R]) Task(arg A, options ...Option) Task {
	t := f.defaults.with(options)
	switch v := any(arg).(type) {
	case struct{}:
	case Args:
		t.body.Args = v
	case Vars:
		t.body.Vars = v
	default:
		t.body.Args = Args{arg}
	}
	return t
}

// Queue queues a task of the function. Calls at the same time share a round trip.
func (f *RemoteFunction[A, R]) Queue(ctx context.Context, c *Client, arg A, options ...Option) (*Job[R], error) {
	var e *entry
	_, err := c.aroundQueue(ctx, []Task{f.Task(arg, options...)}, func(ctx context.Context, tasks []Task) (ids []string, err error) {
		if e, err = c.queueOne(ctx, tasks[0]); err != nil {
			return nil, err
		}
		return []string{e.id}, nil
	})
	if err != nil {
		return nil, err
	}
	return &Job[R]{ID: e.id, Group: e.group, IsDuplicate: e.isDuplicate, client: c}, nil
}

// Job returns the task with this id in the function's group, without asking Redis.
func (f *RemoteFunction[A, R]) Job(c *Client, id string) *Job[R] {
	return &Job[R]{ID: id, Group: groupOf(f.defaults.options), client: c}
}

func groupOf(options object) string {
	if group, ok := options["group_name"].(string); ok {
		return group
	}
	return "main"
}

// A Function is a function that this program can also run.
type Function[A, R any] struct {
	RemoteFunction[A, R]
	handler func(context.Context, A) (R, error)
}

// Define makes a function a task. Its options for timeouts, retries, retention, limits and uniqueness
// hold for all its tasks, whoever queues them. The others are defaults, as for [Remote].
func Define[A, R any](name string, handler func(context.Context, A) (R, error), options ...Option) *Function[A, R] {
	return &Function[A, R]{*Remote[A, R](name, options...), handler}
}

// Served is what [Define] returns, whatever its types.
type Served interface {
	declaration() (name string, options object)
	check(args []json.RawMessage, vars json.RawMessage) error
	invoke(ctx context.Context, args []json.RawMessage, vars json.RawMessage) (any, error)
}

func (f *Function[A, R]) declaration() (string, object) { return f.name, f.defaults.options }

// argument also fills a struct from named arguments, so that other languages may call f(width=3).
func (f *Function[A, R]) argument(args []json.RawMessage, vars json.RawMessage) (arg A, err error) {
	var text json.RawMessage
	_, takesAll := any(arg).(Args)
	switch hasVars := len(vars) > len("{}"); {
	case takesAll && !hasVars:
		text, _ = json.Marshal(args)
	case len(args) == 1 && !hasVars:
		text = args[0]
	case len(args) > 0:
		return arg, errorf("INVALID", "%s takes either one positional argument or named ones", f.name)
	case hasVars:
		text, err = vars, checkNames[A](f.name, vars)
	}
	if err != nil {
		return arg, err
	}
	return unmarshal[A](text)
}

func (f *Function[A, R]) check(args []json.RawMessage, vars json.RawMessage) error {
	_, err := f.argument(args, vars)
	return err
}

func (f *Function[A, R]) invoke(ctx context.Context, args []json.RawMessage, vars json.RawMessage) (any, error) {
	arg, err := f.argument(args, vars)
	if err != nil {
		return nil, fault(err)
	}
	return f.handler(ctx, arg)
}
