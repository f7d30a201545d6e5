// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

// A StepError is the error of a step that has no retry left. Every replay gets the same one, so it has
// only the text and the type of the original error.
type StepError struct {
	Step, Message, Class string
	isTimeout            bool
}

func (e *StepError) Error() string { return e.Message }

// Is is true for [ErrTimeout] if the step has timed out.
func (e *StepError) Is(target error) bool { return e.isTimeout && target == ErrTimeout }

// A step is an entry of a workflow's journal.
type step struct {
	Name, Kind, Status, Error    string
	Class                        string `json:"error_class"`
	Result                       json.RawMessage
	Index, Attempts, Stop, Until int64
	Timeout, Blob                bool
	Large                        *largeResult `json:"large_result"`
	Signal                       string       `json:"signal_name"`

	// The marker of a patch has this,
	Before string
	// a call these,
	Key, Items   string
	Count, Parts int
	Map          bool
	Children     []string
	// and an undo these.
	owed
}

// workflow is the part of a run that its steps use. Only the holder of isBusy touches the plain fields.
type workflow struct {
	journal    map[string]*step
	markers    []*step // of the journal, unless they are void
	uses       map[string]int
	asked      int64
	lastStep   time.Time
	answers    chan frame
	slots      atomic.Pointer[slots] // of the step whose function runs
	isBusy     atomic.Bool
	mustLeave  atomic.Bool
	working    atomic.Pointer[string] // the step whose function runs
	unreplayed atomic.Int64           // stored steps that the function has not reached yet

	pairs        map[string]*undoPairs // by the name of the undos
	missingUndos []namedUndo           // stored ones that this run may not have given
	heldUndos    []namedUndo           // new ones that are not stored yet
	hasLateUndo  bool                  // One has come after a step with its name.
}

type stepKey struct{}

// exit ends the run with this answer. It is no error and no panic, because the function must not
// mistake a pause for a failure, and compensate. Deferred calls run. If this is another goroutine than that
// of the function, the function learns it from its context.
func (r *Run) exit(answer object) {
	cause := ErrPaused
	if text, ok := answer["error"].(string); ok {
		cause = errors.New(text)
	}
	if r.ending.CompareAndSwap(nil, &answer) {
		r.cancel(cause)
	}
	runtime.Goexit()
}

func (r *Run) pause() { r.exit(object{"type": "again", "workflow": true}) }

// leaveIfAsked ends the run before this step, if the worker wants none to begin.
func (r *Run) leaveIfAsked(name string) {
	if r.mustLeave.Load() {
		if isChecked {
			r.post(object{"op": "would_begin", "name": name})
		}
		r.exit(object{"type": "again", "workflow": true, "left": true})
	}
}

func (r *Run) post(f object) {
	r.asked++
	f["type"], f["n"], r.lastStep = "step", r.asked, time.Now()
	if err := r.send(f); err != nil {
		r.exit(failure(Permanent(err)))
	}
}

// ask ends the run if the frame is refused. Send a frame that may have a large value with store.
func (r *Run) ask(f object) frame {
	answer, err := r.store(f)
	if err != nil {
		r.exit(failure(err))
	}
	return answer
}

// store is like ask, but returns an error if Redis has no room for the frame's large value.
func (r *Run) store(f object) (frame, error) {
	r.post(f)
	select {
	case <-r.ctx.Done():
		r.exit(failure(context.Cause(r.ctx)))
	case answer := <-r.answers:
		if answer.Code == "" {
			return answer, nil
		} else if answer.Code == "TOOBIG" && f["large"] == true { // Another try would repeat the work.
			return answer, Permanent(errorf(answer.Code, "%s", answer.Error))
		} else if value, _ := f["value"].(object); answer.Code == "TOOBIG" && value["result"] != nil {
			f["large"] = true // The journal is full, but has room for a reference.
			return r.store(f)
		} else if err := errors.New(answer.Error); answer.Code == "INVALID" || answer.Code == "TOOBIG" {
			r.exit(failure(Permanent(err)))
		} else {
			r.exit(failure(err))
		}
	}
	panic("unreachable")
}

func (r *Run) loadSteps() {
	for next := new(string); r.Workflow.Steps > 0 && next != nil; {
		page := r.ask(object{"op": "load", "detail": *next})
		next = page.Next
		for _, s := range page.Steps {
			if r.note(s); s.Kind != "part" {
				r.unreplayed.Add(1)
			} else if name, isUndo := strings.CutSuffix(s.Name, "#owed"); isUndo {
				r.missingUndos = append(r.missingUndos, namedUndo{name: name, owed: s.owed})
			}
			r.noteMarker(s)
		}
	}
}

func (r *Run) note(s *step) {
	if r.journal == nil {
		r.journal = map[string]*step{}
	}
	r.journal[s.Name] = s
}

// resultOf loads the result of a step if it is large.
func (r *Run) resultOf(s *step) json.RawMessage {
	if s.Result == nil && s.Large != nil {
		return r.ask(object{"op": "value", "name": s.Name, "detail": s.Large.Digest}).Result
	}
	return s.Result
}

// enter returns the run, and sets its isBusy, which the caller has to clear.
func enter(ctx context.Context, kind, name string) (*Run, error) {
	r := RunOf(ctx)
	if r == nil {
		return nil, errorf("STATE", "the %s %s is outside of a run", kind, name)
	} else if r.ending.Load() != nil {
		runtime.Goexit()
	} else if !r.isBusy.CompareAndSwap(false, true) {
		r.exit(failure(Permanent(fmt.Errorf("%s begins during another step, but steps run one at a time", name))))
	}
	return r, nil
}

// count returns a name with its count, and counts one more use of it.
func (r *Run) count(name string) string {
	if r.uses == nil {
		r.uses = map[string]int{}
	}
	r.uses[name]++
	return counted(name, r.uses[name])
}

// checkName fails the run if no step may have this name. One with # could be taken for the count of another.
func checkName(ctx context.Context, name string) {
	isWrong := func(c rune) bool { return c == '#' || c < ' ' || c == 0x7f }
	if r := RunOf(ctx); r != nil && (name == "" || len(name) > stepNameBytesMax || !utf8.ValidString(name) || strings.ContainsFunc(name, isWrong)) {
		r.exit(failure(Permanent(fmt.Errorf("the name of a step must be 1 to %d bytes of text without # and control characters, not %.120q",
			stepNameBytesMax, name))))
	}
}

// doStep returns the stored outcome of a step. If there is none, work gets the name with its count,
// and returns the step as Redis has it then. It loads no value for a blob.
func doStep[T any](ctx context.Context, kind, name string, isBlob bool, work func(*Run, string) *step) (T, *step, error) {
	checkName(ctx, name)
	return doOwnStep[T](ctx, kind, name, isBlob, work)
}

// doOwnStep is like doStep, for a name that this package has made.
func doOwnStep[T any](ctx context.Context, kind, name string, isBlob bool, work func(*Run, string) *step) (value T, s *step, err error) {
	r, err := enter(ctx, kind, name)
	if err != nil {
		return value, nil, err
	}
	defer r.isBusy.Store(false)
	if name = r.count(name); isChecked {
		r.post(object{"op": "came_to", "name": name})
	}
	if s = r.journal[name]; s == nil {
		r.unreplayed.Store(0)
	} else if r.unreplayed.Add(-1); s.Kind != kind && r.link.direct == nil {
		r.exit(failure(Permanent(fmt.Errorf("%s is a %s now, but was stored as a %s", name, kind, s.Kind))))
	}
	switch {
	case s != nil && (s.Status == "COMPLETED" || s.Status == "FAILED"):
		if time.Since(r.lastStep) > 50*time.Millisecond { // This begins the timeout anew.
			r.post(object{"op": "abandon", "name": name})
		}
	case r.ctx.Err() != nil:
		r.exit(failure(context.Cause(r.ctx)))
	case s != nil && s.Status == "RETRYING" && s.Until > 0:
		r.storeUndos()
		r.ask(object{"op": "sleep", "name": name, "detail": "retry"})
		r.pause()
	default:
		if s == nil || s.Status == "RETRYING" {
			r.passMarkers(name)
		}
		r.storeUndos()
		if s = work(r, name); s.Status == "WAITING" {
			r.pause()
		}
		r.IsLastAttempt = r.IsLastAttempt && (r.Attempt == 1 || r.retries() == 0) // The task has all its retries again.
	}
	if s.Status == "FAILED" {
		return value, s, &StepError{name, s.Error, s.Class, s.Timeout}
	}
	result := s.Result
	if !isBlob {
		result = r.resultOf(s)
	}
	if value, err = unmarshal[T](result); err != nil {
		r.exit(failure(Permanent(fmt.Errorf("the value of %s: %w", name, err))))
	}
	return value, s, nil
}

// StartOver ends the run, and lets the workflow begin again with this argument and without steps. It
// keeps the signals that it has not read. StartOver returns only with an error.
func StartOver[A any](ctx context.Context, arg A) error {
	own := (&RemoteFunction[A, any]{}).Task(arg).body
	text, err := marshal(own, argsBytesMax)
	if err != nil {
		return fault(err)
	}
	r, err := enter(ctx, "call of", "StartOver")
	if err == nil {
		r.exit(object{"type": "again", "workflow": true, "start_over": text})
	}
	return err
}
