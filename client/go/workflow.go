// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"sync/atomic"
	"time"
)

// ErrNoSignal is what [WaitFor] returns when its time is up.
var ErrNoSignal = errors.New("stint: no signal has come")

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
	Name, Kind, Status, Error string
	Class                     string `json:"error_class"`
	Result                    json.RawMessage
	Until                     int64
	Timeout                   bool
	Large                     *largeResult `json:"large_result"`
}

// workflow is the part of a run that its steps use. Only the holder of isBusy touches the plain fields.
type workflow struct {
	journal    map[string]*step
	uses       map[string]int
	asked      int64
	lastStep   time.Time
	answers    chan frame
	isBusy     atomic.Bool
	mustLeave  atomic.Bool
	working    atomic.Pointer[string] // the step whose function runs
	unreplayed atomic.Int64           // stored steps that the function has not reached yet
}

type stepKey struct{}

// exit ends the run with this answer. It is no error and no panic, because the function must not
// mistake a pause for a failure, and compensate. Deferred calls run.
func (r *Run) exit(answer object) {
	r.ending.CompareAndSwap(nil, &answer)
	runtime.Goexit()
}

func (r *Run) post(f object) {
	r.asked++
	f["type"], f["n"], r.lastStep = "step", r.asked, time.Now()
	if err := r.send(f); err != nil {
		r.exit(failure(Permanent(err)))
	}
}

func (r *Run) ask(f object) frame {
	r.post(f)
	select {
	case <-r.ctx.Done():
		r.exit(failure(context.Cause(r.ctx)))
	case answer := <-r.answers:
		if answer.Code == "" {
			return answer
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
		if next = page.Next; r.journal == nil {
			r.journal = map[string]*step{}
		}
		for _, s := range page.Steps {
			r.journal[s.Name] = s
		}
	}
	r.unreplayed.Store(int64(len(r.journal)))
}

// doStep returns the stored outcome of a step. If there is none, work gets the name with its count,
// and returns the step as Redis has it then. It loads no value for a blob.
func doStep[T any](ctx context.Context, kind, name string, isBlob bool, work func(*Run, string) *step) (value T, s *step, err error) {
	r := RunOf(ctx)
	if r == nil {
		return value, nil, errorf("STATE", "the %s %s is outside of a run", kind, name)
	} else if r.ending.Load() != nil {
		runtime.Goexit()
	} else if !r.isBusy.CompareAndSwap(false, true) {
		r.exit(failure(Permanent(fmt.Errorf("%s begins during another step, but steps run one at a time", name))))
	}
	defer r.isBusy.Store(false)
	if r.uses == nil {
		r.uses = map[string]int{}
	}
	name = clean(name)
	if r.uses[name]++; r.uses[name] > 1 {
		name += "#" + strconv.Itoa(r.uses[name])
	}
	if s = r.journal[name]; s == nil {
		r.unreplayed.Store(0)
	} else if r.unreplayed.Add(-1); s.Kind != kind {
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
		r.ask(object{"op": "sleep", "name": name, "detail": "retry"})
		r.exit(object{"type": "again", "workflow": true})
	default:
		if s = work(r, name); s.Status == "WAITING" {
			r.exit(object{"type": "again", "workflow": true})
		}
		r.IsLastAttempt = r.IsLastAttempt && r.Attempt == 1 // The task has all its retries again.
	}
	if s.Status == "FAILED" {
		return value, s, &StepError{name, s.Error, s.Class, s.Timeout}
	}
	result := s.Result
	if result == nil && s.Large != nil && !isBlob {
		result = r.ask(object{"op": "value", "name": name, "detail": s.Large.Digest}).Result
	}
	if value, err = unmarshal[T](result); err != nil {
		r.exit(failure(Permanent(fmt.Errorf("the value of %s: %w", name, err))))
	}
	return value, s, nil
}

// Step calls work once, and stores its result. When the function runs again, Step returns the stored
// result. If work fails or panics, the run ends here, and the task's retries are those of the step. After
// the last one, Step returns a [*StepError].
//
// Step, [Sleep] and [WaitFor] end a run with [runtime.Goexit], so deferred calls run at every pause.
// Call them one at a time, on the goroutine of the function.
func Step[T any](ctx context.Context, name string, work func(context.Context) (T, error)) (T, error) {
	value, _, err := doStep[T](ctx, "step", name, false, stepWork(ctx, work, false))
	return value, err
}

// stepWork returns what doStep calls for a step that is not stored.
func stepWork[T any](ctx context.Context, work func(context.Context) (T, error), isBlob bool) func(*Run, string) *step {
	return func(r *Run, name string) *step {
		if r.mustLeave.Load() {
			if isChecked {
				r.post(object{"op": "would_begin", "name": name})
			}
			r.exit(object{"type": "again", "workflow": true, "left": true})
		}
		r.post(object{"op": "begin", "name": name})
		r.working.Store(&name)
		defer r.working.Store(nil)
		result, err := attempt(context.WithValue(ctx, stepKey{}, name), work)
		took := strconv.FormatInt(time.Since(r.lastStep).Milliseconds(), 10)
		if r.ending.Load() != nil {
			runtime.Goexit()
		} else if err != nil {
			return r.failStep(name, took, err)
		}
		s := r.ask(object{"op": "complete", "name": name, "detail": took, "value": object{"result": result},
			"large": isBlob || len(result) > resultBytesMax}).Step
		if s.Result == nil && !isBlob { // The answer leaves out the value that was sent.
			s.Result = result
		}
		return s
	}
}

func attempt[T any](ctx context.Context, work func(context.Context) (T, error)) (result json.RawMessage, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = panicError(cause)
		}
	}()
	value, err := work(ctx)
	if err != nil {
		return nil, err
	}
	result, err = marshal(value, largeBytesMax)
	return result, Permanent(err)
}

func (r *Run) failStep(name, detail string, err error) *step {
	f := failure(err)
	if r.ctx.Err() != nil { // The worker decides what a cancel means for the step.
		r.exit(f)
	}
	if seconds, isAsked := f["retry"].(float64); isAsked {
		retries := ""
		if r.RetryFailed == nil {
			retries = strconv.Itoa(askedRetriesMax)
		}
		if f["limit"] != nil {
			detail += " holds"
		}
		detail += fmt.Sprintf(" retry=%s,%.0f,1,0", retries, 1000*seconds)
	} else if f["retry"] == "never" {
		detail += " never"
	}
	s := r.ask(object{"op": "fail", "name": name, "detail": detail,
		"value": object{"error": f["error"], "error_class": f["error_class"]}}).Step
	if s.Status == "RETRYING" {
		r.exit(f)
	} else if s.Status == "FAILED" && s.Error == "" {
		s.Error, s.Class = f["error"].(string), f["error_class"].(string)
	}
	if traceback, ok := f["traceback"].(string); ok {
		output{r}.Write([]byte(traceback))
	}
	return s
}

// StepKey returns a key for services that deduplicate, such as an Idempotency-Key. It is the same in
// each try of the step to which the context belongs, and empty outside of a step.
func StepKey(ctx context.Context) string {
	name, ok := ctx.Value(stepKey{}).(string)
	if !ok {
		return ""
	}
	r := RunOf(ctx)
	scheduled := r.ScheduledTime
	if r.Workflow.Unscheduled {
		scheduled = ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s %s %s %d %s", r.Group, r.ID, r.QueuedTime, scheduled, r.Workflow.Generation, name))
	return hex.EncodeToString(sum[:16])
}

// Patched tells whether the workflow gets the change name of its code. That is false if it has already
// stored the step or wait before, which follows the change. A true answer is stored.
func Patched(ctx context.Context, name, before string) bool {
	r, mark := RunOf(ctx), "patched:"+clean(name)
	if r == nil {
		return true
	}
	before = clean(before)
	if n := r.uses[before]; n > 0 { // Each round of a loop has its own answer.
		count := strconv.Itoa(n + 1)
		before, mark = before+"#"+count, mark+" "+count
	}
	if r.journal[before] != nil && r.journal[mark] == nil {
		return false
	}
	_, _, err := doStep[any](ctx, "step", mark, func(r *Run, name string) *step {
		return r.ask(object{"op": "complete", "name": name, "detail": "0", "value": object{"result": true}}).Step
	})
	return err == nil
}

// Sleep pauses the workflow, which holds no worker meanwhile. The first call fixes the end.
func Sleep(ctx context.Context, name string, d time.Duration) error {
	_, _, err := doStep[any](ctx, "sleep", name, false, func(r *Run, name string) *step {
		return r.ask(object{"op": "sleep", "name": name, "detail": fmt.Sprintf("+%d", max(d.Milliseconds(), 0))}).Step
	})
	return err
}

// Forever is the timeout of a wait that has none.
const Forever = time.Duration(1<<63 - 1)

// WaitFor pauses the workflow until it has a signal with this name, and returns the signal's data.
// After the timeout it returns [ErrNoSignal].
func WaitFor[T any](ctx context.Context, name string, timeout time.Duration) (T, error) {
	value, s, err := doStep[T](ctx, "signal", name, false, func(r *Run, name string) *step {
		detail := ""
		if timeout != Forever {
			detail = fmt.Sprintf("+%d", max(timeout.Milliseconds(), 0))
		}
		return r.ask(object{"op": "signal", "name": name, "detail": detail}).Step
	})
	if err == nil && s.Result == nil {
		err = ErrNoSignal
	}
	return value, err
}
