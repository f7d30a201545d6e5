// SPDX-License-Identifier: MIT

package stint

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Step calls work once, and stores its result. When the function runs again, Step returns the stored
// result. If work fails or panics, the run ends here, and the task's retries are those of the step. After
// the last one, Step returns a [*StepError].
//
// Step, [Sleep] and [WaitFor] end a run with [runtime.Goexit], so deferred calls run at every pause.
// Call them one at a time, on the goroutine of the function.
//
// A step may have its own [WithLimits], [WithCosts], [WithTimeout], and options for retries.
func Step[T any](ctx context.Context, name string, work func(context.Context) (T, error), options ...Option) (value T, err error) {
	rules, err := readStepOptions(options)
	if err == nil {
		value, _, err = doStep[T](ctx, "step", name, false, stepWork(ctx, work, false, rules))
	}
	return value, err
}

func readStepOptions(options []Option) (stepRules, error) {
	if len(options) == 0 {
		return stepRules{}, nil
	}
	given := object{}
	for _, o := range options {
		if given[o.name] = o.value; !slices.Contains(stepOptions, o.name) {
			return stepRules{}, fault(errorf("INVALID", "a step cannot have the option %s", o.name))
		}
	}
	return stepRulesOf(given), nil
}

// stepWork returns what doStep calls for a step that is not stored.
func stepWork[T any](ctx context.Context, work func(context.Context) (T, error), isBlob bool, rules stepRules) func(*Run, string) *step {
	return func(r *Run, name string) *step {
		if r.leaveIfAsked(name); len(rules.limits) > 0 {
			r.takeSlots(name, rules)
		}
		begin := object{"op": "begin", "name": name, "detail": rules.detail()}
		if rules.timeoutMS > 0 {
			begin["timeout_ms"] = rules.timeoutMS
		}
		r.post(begin)
		r.working.Store(&name)
		defer r.working.Store(nil)
		isLast := r.IsLastAttempt
		if rules.hasOwnRetries && r.link.direct == nil {
			r.IsLastAttempt = r.isLastTry(name, rules)
		}
		result, err := attempt(context.WithValue(ctx, stepKey{}, name), name, work)
		r.IsLastAttempt = isLast
		took := strconv.FormatInt(time.Since(r.lastStep).Milliseconds(), 10)
		if r.ending.Load() != nil {
			runtime.Goexit()
		}
		if r.giveSlots(name, err); err != nil {
			return r.failStep(name, took, rules, err)
		}
		value := object{"result": result}
		if isBlob {
			value["blob"] = true
		}
		answer, err := r.store(object{"op": "complete", "name": name, "detail": took, "value": value,
			"large": isBlob || len(result) > resultBytesMax})
		if err != nil {
			return r.failStep(name, took, rules, err)
		}
		s := answer.Step
		if s.Result == nil && !isBlob { // The answer leaves out the value that was sent.
			s.Result = result
		}
		return s
	}
}

// retries returns how many retries the task has.
func (r *Run) retries() int { return *cmp.Or(r.RetryFailed, new(int)) }

// isLastTry says whether a step that counts its own tries has no retry left.
func (r *Run) isLastTry(name string, rules stepRules) bool {
	retries, err := strconv.Atoi(rules.retry[0])
	if err != nil {
		retries = r.retries()
	}
	return retries >= 0 && int64(retries) <= cmp.Or(r.journal[name], &step{}).Attempts
}

func attempt[T any](ctx context.Context, name string, work func(context.Context) (T, error)) (result json.RawMessage, err error) {
	defer func() {
		if cause := recover(); cause != nil {
			err = panicError(cause)
		}
	}()
	value, err := around(ctx, RunOf(ctx).link.middleware, name, work)
	if err != nil {
		return nil, err
	}
	result, err = marshal(value, largeBytesMax)
	return result, Permanent(err)
}

func (r *Run) failStep(name, detail string, rules stepRules, err error) *step {
	f := failure(err)
	if r.ctx.Err() != nil { // The worker decides what a cancel means for the step.
		r.exit(f)
	}
	if seconds, isAsked := f["retry"].(float64); isAsked {
		retries := ""
		if r.RetryFailed == nil {
			retries = strconv.Itoa(askedRetriesMax)
		}
		if rules.hasOwnRetries {
			retries = cmp.Or(rules.retry[0], retries)
		}
		if f["limit"] != nil {
			detail += " holds"
		}
		detail += fmt.Sprintf(" retry=%s,%.0f,1,0", retries, 1000*seconds)
	} else if f["retry"] == "never" {
		detail += " never"
	} else {
		detail += rules.detail()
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
	return RunOf(ctx).stepKey(name)
}

func (r *Run) stepKey(name string) string {
	scheduled := r.ScheduledTime
	if r.Workflow.Unscheduled {
		scheduled = ""
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%s %s %s %d %s", r.Group, r.ID, r.QueuedTime, scheduled, r.Workflow.Generation, name))
	return hex.EncodeToString(sum[:16])
}

// stepRules are the options that a step has of its own.
type stepRules struct {
	timeoutMS     int64
	hasOwnRetries bool
	retry         []string // RETRIES, DELAY_MS, BACKOFF and MAX_DELAY_MS; an empty one is that of the task
	limits        []string
	costs         map[string]int
}

var stepOptions = []string{"timeout", "retry_failed", "retry_delay", "retry_backoff", "retry_max_delay", "limits", "costs"}

func stepRulesOf(options object) (rules stepRules) {
	for i, factor := range []float64{1, 1000, 1, 1000} {
		text := ""
		if n, ok := options[stepOptions[1+i]].(int); ok {
			text = strconv.Itoa(n)
		} else if x, ok := options[stepOptions[1+i]].(float64); ok {
			text = strings.TrimSuffix(fmt.Sprintf("%.3f", math.Round(x*1000)*factor/1000), ".000")
		}
		rules.retry, rules.hasOwnRetries = append(rules.retry, text), rules.hasOwnRetries || text != ""
	}
	seconds, _ := options["timeout"].(float64)
	rules.timeoutMS = int64(seconds * 1000)
	rules.limits, _ = options["limits"].([]string)
	rules.costs, _ = options["costs"].(map[string]int)
	return rules
}

func (rules stepRules) detail() string {
	if !rules.hasOwnRetries {
		return ""
	}
	return " retry=" + strings.Join(rules.retry, ",")
}

// slots is what a step holds of its limits while it works.
type slots struct {
	limits []string
	mu     sync.Mutex
	spent  map[string]int
}

func (s *slots) has(limit string) bool {
	return s != nil && slices.ContainsFunc(s.limits, func(own string) bool { return own == limit || strings.HasPrefix(own, limit+"/") })
}

// spend returns false if the limit is none of the step's.
func (s *slots) spend(limit string, cost int) bool {
	if !s.has(limit) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.spent[limit] += cost
	return true
}

// takeSlots pauses the workflow unless the limits of the step have room.
func (r *Run) takeSlots(name string, rules stepRules) {
	f := object{"op": "take", "name": name, "limits": rules.limits}
	if rules.costs != nil {
		f["costs"] = rules.costs
	}
	switch r.ask(f).Verdict {
	case "OK":
		r.slots.Store(&slots{limits: rules.limits, spent: map[string]int{}})
	case "WAITING":
		r.pause()
	default:
		fmt.Fprintf(output{r}, "stint: warning: step %s ignores its limits, because its workflow began before release 0.5.0\n", name)
	}
}

func (r *Run) giveSlots(name string, err error) {
	if s := r.slots.Swap(nil); s != nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		f := object{"op": "give", "name": name, "spent": s.spent}
		if a, ok := errors.AsType[*advice](err); ok && s.has(a.limit) {
			f["hold"] = object{a.limit: a.after.Milliseconds()}
		}
		r.post(f)
	}
}
