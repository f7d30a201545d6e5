// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"maps"
	"slices"
)

// A Middleware wraps what a [Client] and a [Worker] do. Each field is optional, and the first
// middleware of a list is the outermost.
//
// A pause ends the goroutine of a run, and a panic passes through. So use defer for what has to follow
// next in Run and Step.
type Middleware struct {
	// Queue wraps each call that queues tasks, also the children of a workflow. It may change the
	// tasks, but not their number. Next returns their ids.
	Queue func(ctx context.Context, tasks []Task, next func(context.Context, []Task) ([]string, error)) ([]string, error)
	// Run wraps each run. [RunOf] describes it. What Run returns is the error of the run.
	Run func(ctx context.Context, next func(context.Context) error) error
	// Step wraps the function of each step that is not stored yet.
	Step func(ctx context.Context, name string, next func(context.Context) error) error
}

type queueFunc = func(context.Context, []Task) ([]string, error)

// aroundQueue calls last with the tasks that the middleware passes on.
func (c *Client) aroundQueue(ctx context.Context, tasks []Task, last queueFunc) ([]string, error) {
	if len(c.Middleware) == 0 {
		return last(ctx, tasks)
	}
	isDone := false
	next := func(ctx context.Context, changed []Task) ([]string, error) {
		if len(changed) != len(tasks) {
			return nil, errorf("INVALID", "a middleware has changed the number of tasks")
		}
		ids, err := last(ctx, changed)
		isDone = err == nil
		return ids, err
	}
	for _, m := range slices.Backward(c.Middleware) {
		if inner := next; m.Queue != nil {
			next = func(ctx context.Context, tasks []Task) ([]string, error) { return m.Queue(ctx, tasks, inner) }
		}
	}
	ids, err := next(ctx, slices.Clone(tasks))
	if err == nil && !isDone {
		err = errorf("INVALID", "a middleware has neither queued the tasks nor returned an error")
	}
	return ids, err
}

// around calls work within the middleware of a step, or of a run if step is empty.
func around[T any](ctx context.Context, all []Middleware, step string, work func(context.Context) (T, error)) (value T, err error) {
	if len(all) == 0 {
		return work(ctx)
	}
	next := func(ctx context.Context) (err error) {
		value, err = around(ctx, all[1:], step, work)
		return err
	}
	if m := all[0]; step == "" && m.Run != nil {
		err = m.Run(ctx, next)
	} else if step != "" && m.Step != nil {
		err = m.Step(ctx, step, next)
	} else {
		err = next(ctx)
	}
	return value, err
}

// Function returns the name of the task's function.
func (t Task) Function() string {
	name, _ := t.options["function"].(string)
	return name
}

// Group returns the name of the task's group.
func (t Task) Group() string { return groupOf(t.options) }

// WithDefaults returns the task with those of the options that it does not have yet. Of [WithContext],
// it adds the values that the task lacks.
func (t Task) WithDefaults(options ...Option) Task {
	for _, o := range options {
		if o.name == "context" {
			values := object{}
			maps.Copy(values, o.value.(object))
			maps.Copy(values, t.body.Context)
			t = t.with([]Option{{o.name, values}})
		} else if t.options[o.name] == nil {
			t = t.with([]Option{o})
		}
	}
	return t
}
