// SPDX-License-Identifier: MIT

package stint

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"iter"
	"time"
)

// A Filter chooses the tasks of a group that fit all its fields. docs/guides/changing.md explains them.
type Filter struct {
	Group       string    `json:"-"` // Empty stands for main.
	Status      []string  `json:"status,omitempty"`
	Kind        []string  `json:"kind,omitempty"`
	Function    string    `json:"function,omitempty"`
	ID          string    `json:"id,omitempty"`
	IDPrefix    string    `json:"id_prefix,omitempty"`
	TaskName    string    `json:"task_name,omitempty"`
	Tag         string    `json:"tag,omitempty"`
	Batch       string    `json:"batch,omitempty"`
	Error       string    `json:"error,omitempty"`
	ErrorDigest string    `json:"error_digest,omitempty"`
	Text        string    `json:"text,omitempty"`
	LimitKey    string    `json:"limit_key,omitempty"`
	WaitsFor    string    `json:"waits_for,omitempty"`
	From        time.Time `json:"from,omitzero"`
	Until       time.Time `json:"until,omitzero"`
	Scheduled   bool      `json:"scheduled,omitempty"`
	Owing       bool      `json:"owing,omitempty"`
}

// Find yields the tasks that fit the filter, without their results. Redis cannot search the texts of a
// task that is encrypted or very large. Find yields its id with [ErrLocked] or [ErrTooBig], and goes on.
func (c *Client) Find(ctx context.Context, filter Filter) iter.Seq2[Status, error] {
	return func(yield func(Status, error) bool) {
		key, cursor := c.key(filter.Group), ""
		for isFirst := true; isFirst || cursor != ""; isFirst = false {
			var page struct {
				onward
				Tasks   []Status
				Skipped []struct {
					ID, Reason string
					Fits       bool
				}
			}
			request, err := json.Marshal(struct {
				Filter
				Cursor string `json:"cursor,omitempty"`
			}{filter, cursor})
			if err == nil {
				err = c.callAt(ctx, "find", &key, &page, request)
			}
			if err != nil {
				yield(Status{}, err)
				return
			}
			for _, s := range page.Tasks {
				if !yield(s, nil) {
					return
				}
			}
			for _, s := range page.Skipped {
				code := cmp.Or(map[string]string{"encrypted": "LOCKED"}[s.Reason], "TOOBIG")
				status, err := Status{ID: s.ID}, errorf(code, "the task %s may fit, but is %s", s.ID, s.Reason)
				if s.Fits {
					status, err = c.Job(filter.Group, s.ID).Status(ctx)
					status.Result, status.Output = nil, ""
				}
				if !errors.Is(err, ErrNotFound) && !yield(status, err) {
					return
				}
			}
			key, cursor = cmp.Or(page.Key, key), page.Cursor
		}
	}
}

// An Action changes tasks. Take one of the package's variables, or [SetPriority].
type Action struct {
	Name       string `json:"action"`
	Priority   *int   `json:"priority,omitempty"`
	Reset      bool   `json:"reset,omitempty"`      // as for stint requeue
	Dependents bool   `json:"dependents,omitempty"` // likewise
	Now        bool   `json:"now,omitempty"`        // as for stint stop-task: without undos
	FromStep   string `json:"from_step,omitempty"`  // likewise, for one task
	DryRun     bool   `json:"dry_run,omitempty"`    // With a filter, only count the tasks.
}

// SetPriority changes the priority of a task.
func SetPriority(priority int) Action { return Action{Name: "priority", Priority: &priority} }

// Counts says how many tasks an action has found, has changed, and could not change.
type Counts struct{ Matched, Done, Failed int }

type actRequest struct {
	Action
	ID     string  `json:"id,omitempty"`
	Filter *Filter `json:"filter,omitempty"`
	Batch  string  `json:"batch,omitempty"`
	Name   string  `json:"name,omitempty"`
	Key    string  `json:"key,omitempty"`
	Cursor string  `json:"cursor,omitempty"`

	Workflow string `json:"workflow,omitempty"` // GROUP/ID of the workflow that requeues its child
}

// Act does an action to all tasks that fit the filter, which must not be empty. If it fails for some,
// it does the others, and returns [ErrState].
func (c *Client) Act(ctx context.Context, action Action, filter Filter) (Counts, error) {
	return c.act(ctx, filter.Group, actRequest{Action: action, Filter: &filter})
}

// CloseBatch says that all members of the batch are queued. The tasks that wait for it with
// [WithAfterBatch] start when its last member has ended.
func (c *Client) CloseBatch(ctx context.Context, name string) error {
	_, err := c.act(ctx, "", actRequest{Action: Action{Name: "close"}, Batch: name})
	return err
}

func (c *Client) act(ctx context.Context, group string, request actRequest, body ...any) (sum Counts, err error) {
	if isChecked {
		return sum, nil
	}
	key, reason := c.key(group), ""
	request.Key = cmp.Or(request.Key, rand.Text()) // Redis then knows a call that is repeated after a lost reply.
	for isFirst := true; err == nil && (isFirst || request.Cursor != ""); isFirst = false {
		var a struct {
			onward
			Counts
			Reason string
		}
		var text []byte
		if text, err = json.Marshal(request); err == nil {
			err = c.callAt(ctx, "act", &key, &a, append([]any{text}, body...)...)
		}
		sum = Counts{sum.Matched + a.Matched, sum.Done + a.Done, sum.Failed + a.Failed}
		key, request.Cursor, reason = cmp.Or(a.Key, key), a.Cursor, cmp.Or(a.Reason, reason)
	}
	if err == nil && sum.Failed > 0 {
		err = errorf("STATE", "%d tasks were not changed, such as %s", sum.Failed, reason)
	}
	return sum, err
}
