// SPDX-License-Identifier: MIT

// Package stinttest tests the functions of Stint within go test.
//
// [Call] runs one function or workflow, and needs neither Redis nor the program stint. [Start] runs a
// whole application on a private Redis.
package stinttest

import (
	"cmp"
	"context"
	"crypto/sha1"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"stint.invalid/stint"
	"stint.invalid/stint/internal/harness"
)

// ErrStartedOver is what [Call] returns if the workflow has called [stint.StartOver].
var ErrStartedOver = errors.New("stinttest: the workflow starts over")

// A Run says what a function finds, and records what it and its children do.
type Run struct {
	Functions  []stint.Served     // take the place of the children and undos with the same names
	Middleware []stint.Middleware // as that of a worker
	Stored     map[string]any     // the results of steps and calls that should not run, by their names
	Signals    []Signal           // have come already, in this order. A wait without one times out.
	StopAfter  string             // the step or call after which somebody stops the workflow
	// Sessions has the values of sessions by their keys, such as "chat/42". A task that completes
	// leaves what it has stored here, as a json.RawMessage.
	Sessions map[string]any

	Steps    []string // the steps and calls that have ended, in order. An undo is NAME#undo.
	Emitted  []json.RawMessage
	Output   string
	Progress float64
	Slept    time.Duration   // in sleeps, and in waits that have timed out
	Next     json.RawMessage // the argument with which the workflow has started over
}

// A Signal is as [stint.Job.Signal] sends it.
type Signal struct {
	Name string
	Data any
}

// Call runs a function once, and returns its result or its error. Values travel as JSON, as in a worker.
// Sleeps return at once, nothing is retried, and limits and timeouts do not count. Children run in turn,
// to their end in spite of [stint.Until], and undos run when they would in a worker.
// The run may be nil.
func Call[A, R any](t testing.TB, run *Run, f *stint.Function[A, R], arg A, options ...stint.Option) (result R, err error) {
	t.Helper()
	w := &worker{Run: cmp.Or(run, &Run{}), blobs: map[string]json.RawMessage{}, isTop: true}
	text, err := w.perform(t.Context(), f, f.Task(arg, options...))
	if err == nil {
		err = harness.Unmarshal(text, &result)
	}
	return result, err
}

type object = map[string]any

// A frame is what a run sends (worker/PROTOCOL.md).
type frame struct {
	Type, Op, Name, Detail, Text, Error string
	Value, Result                       json.RawMessage
	N                                   int64
	Percent                             float64
	Large, Left                         bool
	GivesUp                             bool                              `json:"gives_up"`
	StartOver                           *struct{ Args []json.RawMessage } `json:"start_over"`
}

// A worker plays the worker of one task. Each step ends when it is asked for.
type worker struct {
	*Run
	run                    *harness.Run
	journal                []object
	blobs                  map[string]json.RawMessage
	failed                 []*worker // the children that have failed, and have not undone their work
	stores                 []frame
	last                   frame
	isTop, isStopped, owes bool
}

func (w *worker) perform(ctx context.Context, f, task any) (json.RawMessage, error) {
	h := &harness.Run{Task: task, Middleware: w.Middleware, Blobs: w.blobs, Answer: w.answer, Child: w.child}
	w.run = h
	for _, served := range w.Functions {
		h.Functions = append(h.Functions, served)
	}
	for name, value := range w.Stored {
		w.journal = append(w.journal, object{"name": name, "status": "COMPLETED", "result": value})
	}
	h.Functions, h.Steps = append(h.Functions, f), len(w.journal)
	err := w.play(ctx)
	if w.isStopped {
		err = stint.ErrStopped
	}
	if w.isStopped || w.last.GivesUp && w.owes {
		if failed := w.undo(ctx); failed != nil {
			err = errors.Join(err, failed)
		}
	}
	return w.last.Result, err
}

func (w *worker) child(ctx context.Context, f, task any) (json.RawMessage, error) {
	child := &worker{Run: w.Run, blobs: w.blobs}
	result, err := child.perform(ctx, f, task)
	if err != nil && !child.run.Undoing {
		w.failed = append(w.failed, child)
	}
	return result, err
}

// undo lets the children undo their work, and then the workflow. It returns the error of the workflow's
// own undo, because that of a child does not keep a workflow from undoing.
func (w *worker) undo(ctx context.Context) error {
	for _, child := range slices.Backward(w.failed) {
		_ = child.undo(ctx)
	}
	w.isStopped, w.run.Undoing, w.run.Steps = false, true, len(w.journal)
	if !w.owes {
		return nil
	}
	return w.play(ctx)
}

func (w *worker) play(ctx context.Context) error {
	switch err := harness.Play(ctx, w.run); {
	case w.last.StartOver != nil:
		w.Next = append(w.last.StartOver.Args, nil)[0]
		return ErrStartedOver
	case err == nil && w.last.Type != "done":
		return errors.New(w.last.Error)
	case err == nil && w.stores != nil && !w.isStopped:
		return w.commit()
	default:
		return err
	}
}

// keyOf returns the limit by which the task names a session.
func (w *worker) keyOf(name string) (string, error) {
	keys := slices.DeleteFunc(slices.Clone(w.run.Limits), func(limit string) bool { return !strings.HasPrefix(limit, name+"/") })
	if len(keys) != 1 {
		return "", fmt.Errorf("the task must name exactly one key of the session %s: queue it with the limit %[1]s/KEY", name)
	}
	return keys[0], nil
}

func (w *worker) commit() error {
	values := object{}
	maps.Copy(values, w.Sessions)
	for _, f := range w.stores {
		key, err := w.keyOf(f.Name)
		if err != nil {
			return err
		} else if values[key] = f.Value; string(f.Value) == "null" {
			delete(values, key)
		}
	}
	w.Sessions = values
	return nil
}

func (w *worker) answer(text []byte) any {
	var f frame
	_ = json.Unmarshal(text, &f) // The package stint has written it.
	switch w.last = f; f.Type {
	case "emit":
		w.Emitted = append(w.Emitted, f.Value)
	case "output":
		w.Output += f.Text
	case "progress":
		w.Progress = f.Percent
	case "store":
		w.stores = append(w.stores, f)
	case "step":
		return w.step(f)
	}
	return nil
}

func (w *worker) step(f frame) any {
	s, value := object{"name": f.Name, "status": "COMPLETED", "index": len(w.journal)}, map[string]json.RawMessage{}
	_ = json.Unmarshal(f.Value, &value) // Many frames have none.
	for name, member := range value {
		s[name] = member
	}
	deadline, list, _ := strings.Cut(f.Detail, " any=")
	ms, _ := strconv.ParseInt(deadline, 10, 64)
	switch f.Op {
	case "begin", "abandon", "give":
		return nil
	case "load":
		return object{"steps": w.journal}
	case "session":
		key, err := w.keyOf(f.Name)
		if err != nil {
			return object{"n": f.N, "code": "INVALID", "error": err.Error()}
		}
		return object{"n": f.N, "result": w.Sessions[key], "leave": w.isStopped}
	case "part":
		w.owes = w.owes || strings.HasSuffix(f.Name, "#owed")
	case "take":
		return object{"verdict": "OK"}
	case "sleep":
		w.Slept += time.Duration(ms) * time.Millisecond
	case "signal":
		names := strings.Split(strings.Split(cmp.Or(list, f.Name), "#")[0], "|")
		if i := slices.IndexFunc(w.Signals, func(s Signal) bool { return slices.Contains(names, s.Name) }); i >= 0 {
			if s["signal_name"], s["result"] = w.Signals[i].Name, w.Signals[i].Data; s["result"] == nil {
				s["result"] = true
			}
			w.Signals = slices.Concat(w.Signals[:i], w.Signals[i+1:])
		} else if deadline == "" {
			return object{"code": "INVALID", "error": fmt.Sprintf("stinttest: the workflow would wait forever for the signal %s", f.Name)}
		} else {
			w.Slept += time.Duration(ms) * time.Millisecond
		}
	case "complete", "fail":
		if w.Steps = append(w.Steps, f.Name); f.Op == "fail" {
			s["status"] = "FAILED"
		} else if f.Large {
			digest := fmt.Sprintf("%x", sha1.Sum(value["result"]))
			s["large_result"], w.blobs[digest] = object{"digest": digest, "bytes": len(value["result"])}, value["result"]
		}
		w.isStopped = w.isStopped || w.isTop && f.Name == w.StopAfter
	}
	w.journal = append(w.journal, maps.Clone(s))
	return object{"step": s, "leave": w.isStopped}
}
