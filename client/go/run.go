// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"runtime"
	"runtime/debug"
	"strings"
	"sync/atomic"

	"stint.invalid/stint/internal/harness"
)

const textBytesMax = 32 << 10 // of an error, a traceback or a piece of output

// A Run is one run of a task. worker/PROTOCOL.md explains its fields.
// Within a step, IsLastAttempt is that of the step, but Attempt is still that of the run.
type Run struct {
	ID, Function  string
	Attempt       int
	Tags          []string
	Context       map[string]json.RawMessage
	Parents       json.RawMessage
	Priority      int
	Traceparent   string
	Trace         map[string]string `json:"-"` // the other headers of the trace, such as baggage
	Group         string            `json:"group_name"`
	RunID         string            `json:"run_id"`
	IsLastAttempt bool              `json:"is_last_attempt"`
	ScheduledTime string            `json:"scheduled_time"`

	task
	link     *link
	name     string
	ctx      context.Context
	cancel   context.CancelCauseFunc
	ending   atomic.Pointer[object] // the answer, if a step has ended the run
	err      error                  // what the function has returned
	sessions runSessions
	workflow
}

// task has the fields of a frame that users do not need.
type task struct {
	Args        []json.RawMessage
	Vars        json.RawMessage
	RetryFailed *int   `json:"retry_failed"`
	QueuedTime  string `json:"queued_time"`
	Workflow    struct {
		Generation, Steps    int
		Unscheduled, Undoing bool
	}
}

type runKey struct{}

// RunOf returns the run to which a context belongs, or nil.
func RunOf(ctx context.Context) *Run {
	r, _ := ctx.Value(runKey{}).(*Run)
	return r
}

func (r *Run) start(s *link, f frame) {
	r.link, r.name, r.answers = s, f.Run, make(chan frame, 1)
	r.ctx, r.cancel = context.WithCancelCause(context.WithValue(s.ctx, runKey{}, r))
	r.mustLeave.Store(f.Leave)
	r.sessions.isKnown = f.Sessions
	if headers, ok := r.Context[harness.TraceKey]; ok {
		r.Trace, _ = unmarshal[map[string]string](headers)
		delete(r.Context, harness.TraceKey)
	}
	s.runs.Store(r.name, r)
	go r.perform()
}

func (r *Run) perform() {
	var answer object
	defer func() { // A step ends its run by runtime.Goexit.
		if cause := recover(); cause != nil {
			answer = failure(panicError(cause))
		} else if answer == nil {
			answer = failure(errors.New("the function has called runtime.Goexit"))
		}
		if ending := r.ending.Load(); ending != nil {
			answer = *ending
		}
		r.link.runs.Delete(r.name)
		r.cancel(nil)
		_ = r.send(r.endSessions(answer)) // Its values are checked.
	}()
	result, err := around(r.ctx, r.link.middleware, "", func(ctx context.Context) (any, error) {
		if r.Workflow.Undoing {
			return r.undoAll(ctx)
		}
		r.loadSteps()
		result, err := r.link.functions[r.Function].invoke(ctx, r.Args, r.Vars)
		if r.ending.Load() != nil { // A step on another goroutine has ended the run.
			runtime.Goexit()
		} else if r.storeUndos(); err != nil {
			return nil, err
		}
		result, err = marshal(result, largeBytesMax)
		return result, fault(err)
	})
	if answer = (object{"type": "done", "result": result}); err != nil {
		var a *advice
		answer, r.err = failure(err), err
		answer["gives_up"] = answer["retry"] == "never" && !(errors.As(err, &a) && a.isFault)
	}
}

// hear takes a frame "stepped".
func (r *Run) hear(f frame) {
	answers := r.answers
	if own := r.sessions.answer.Load(); f.N == sessionN && own != nil {
		answers = *own
	}
	select {
	case answers <- f:
	default: // The run has been cancelled, and waits no more.
	}
}

func (r *Run) send(f object) error {
	f["run"] = r.name
	return r.link.send(f)
}

// panicked is the error of a function that has panicked.
type panicked struct {
	error
	stack []byte
}

func panicError(cause any) error { return &panicked{fmt.Errorf("panic: %v", cause), debug.Stack()} }

// clean returns text that a frame can carry.
func clean(text string) string {
	return strings.ReplaceAll(text[:min(len(text), textBytesMax)], "\x00", "\ufffd")
}

// classOf returns the type of the innermost error.
func classOf(err error) string {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	if s, ok := errors.AsType[*StepError](err); ok {
		return s.Class
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", err), "*")
}

func failure(err error) object {
	f := object{"type": "failed", "error": clean(fmt.Sprint(err)), "error_class": classOf(err)}
	var (
		s *StepError
		a *advice
	)
	if p, ok := errors.AsType[*panicked](err); ok {
		f["traceback"] = clean(string(p.stack))
	}
	switch isAdvised := errors.As(err, &a); {
	case isAdvised && !a.isPermanent:
		if f["retry"] = a.after.Seconds(); a.limit != "" {
			f["limit"] = clean(a.limit)
		}
	case errors.As(err, &s): // Its tries are used up.
		f["retry"], f["timeout"] = "never", s.isTimeout
	case isAdvised:
		f["retry"] = "never"
	}
	return f
}

// Logger returns the worker's logger, with the id, the function and the attempt of the run.
// Outside of a run it returns the default logger, and the functions below do nothing.
func Logger(ctx context.Context) *slog.Logger {
	if r := RunOf(ctx); r != nil {
		return r.link.logger.With("id", r.ID, "function", r.Function, "attempt", r.Attempt)
	}
	return slog.Default()
}

// Output returns a writer for the output of the run, which Redis keeps with its result.
func Output(ctx context.Context) io.Writer {
	if r := RunOf(ctx); r != nil {
		return output{r}
	}
	return io.Discard
}

type output struct{ *Run }

func (o output) Write(p []byte) (int, error) {
	for text := string(p); text != ""; {
		n := min(len(text), textBytesMax)
		for n < len(text) && n > textBytesMax-4 && text[n]&0xc0 == 0x80 { // within a character
			n--
		}
		_, text = o.send(object{"type": "output", "text": clean(text[:n])}), text[n:]
	}
	return len(p), nil
}

// Progress shows how far the run is, from 0 to 100.
func Progress(ctx context.Context, percent float64, text string) {
	if r := RunOf(ctx); r != nil && r.unreplayed.Load() <= 0 && r.ending.Load() == nil {
		_ = r.send(object{"type": "progress", "percent": min(max(percent, 0), 100), "text": clean(text)}) // NaN is dropped.
	}
}

// Spend says what the run has really cost at a limit, or the step if that has the limit. The calls add up.
func Spend(ctx context.Context, limit string, cost int) {
	if r := RunOf(ctx); r != nil && !r.slots.Load().spend(limit, max(cost, 0)) {
		_ = r.send(object{"type": "spend", "limit": clean(limit), "cost": max(cost, 0)})
	}
}

// Emit adds a value to the task's stream, which [Follow] reads.
func Emit(ctx context.Context, value any) error {
	text, err := marshal(value, valueBytesMax)
	r := RunOf(ctx)
	if r == nil || err != nil || r.ending.Load() != nil {
		return err
	}
	f := object{"type": "emit", "value": text}
	if name := r.working.Load(); name != nil { // The step may use the context of its workflow.
		f["step"] = *name
	} else if name, ok := ctx.Value(stepKey{}).(string); ok {
		f["step"] = name
	} else if r.ctx.Err() != nil {
		f["new"] = true
	}
	return r.send(f)
}
