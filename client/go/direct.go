// SPDX-License-Identifier: MIT

package stint

// This file lets the package stinttest do a run without a worker.

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"

	"stint.invalid/stint/internal/harness"
)

func init() { harness.Play, harness.Unmarshal = play, unmarshalInto }

func play(ctx context.Context, d *harness.Run) error {
	t, s := d.Task.(Task), newLink(ctx, nil, map[string]Served{}, slog.Default())
	defer s.end(nil)
	s.direct, s.middleware = d, d.Middleware.([]Middleware)
	for _, f := range d.Functions {
		if served, ok := f.(Served); ok {
			if name, _ := served.declaration(); s.functions[name] == nil {
				s.functions[name] = served
			}
		}
	}
	text, err := marshal(t.body, argsBytesMax)
	if err = cmp.Or(t.err, err); err != nil {
		return err
	} else if s.functions[t.Function()] == nil {
		return errorf("NOTFOUND", "the test has no function %s: define one in its Functions", t.Function())
	}
	r := &Run{ID: makeID(), Group: t.Group(), Attempt: 1, IsLastAttempt: true}
	_, _ = json.Unmarshal([]byte(t.text), r), json.Unmarshal(text, r) // marshal has written both
	d.Limits, _ = t.options["limits"].([]string)
	r.RunID, r.Workflow.Steps, r.Workflow.Undoing = r.ID+"@1", d.Steps, d.Undoing
	for r.start(s, frame{Sessions: true}); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case text = <-s.out:
		}
		var sent struct{ Type string }
		answer := d.Answer(text)
		if _ = json.Unmarshal(text, &sent); sent.Type == "done" || sent.Type == "failed" || sent.Type == "again" {
			return r.err
		} else if answer != nil {
			text, _ = json.Marshal(answer)
			f, _ := unmarshal[frame](text)
			r.mustLeave.Store(f.Leave)
			r.hear(f)
		}
	}
}

func (k *fanOut) runDirectly(f any) []ending {
	k.r.leaveIfAsked(k.name)
	all, tasks, s := make([]ending, len(k.refs)), make([]Task, len(k.refs)), k.r.link
	k.places = k.placesOf("")
	for i := range tasks {
		tasks[i] = k.task(i)
	}
	if len(tasks) > 0 {
		_, err := (&Client{Middleware: s.middleware}).aroundQueue(k.ctx, tasks, func(_ context.Context, changed []Task) ([]string, error) {
			copy(tasks, changed)
			return make([]string, len(tasks)), nil
		})
		if err != nil {
			k.r.exit(failure(err))
		}
	}
	for i, t := range tasks {
		result, err := s.direct.Child(s.ctx, f, t) // As on a worker, it lacks the values of its workflow's context.
		if all[i] = (ending{Status: "COMPLETED", Outcome: outcome{Result: result}}); err != nil {
			all[i] = ending{Status: "FAILED", Outcome: outcome{Error: err.Error(), Class: classOf(err)}}
		}
	}
	return all
}
