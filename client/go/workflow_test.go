// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func TestAStepOnAnotherGoroutine(t *testing.T) {
	f := begin(t)
	var successes, steps atomic.Int32
	flow := Define("flow", func(ctx context.Context, fails bool) (int, error) {
		var group sync.WaitGroup // An errgroup also takes runtime.Goexit for success.
		group.Go(func() {
			if fails {
				_, _ = Step(ctx, "flaky", func(context.Context) (int, error) { return 0, errors.New("flaky") })
			}
			_, _ = WaitFor[bool](ctx, "never", Forever)
		})
		if group.Wait(); ctx.Err() == nil {
			successes.Add(1)
		}
		if fails {
			return Step(ctx, "next", func(context.Context) (int, error) { return int(steps.Add(1)), nil })
		}
		return 1, nil
	}, f.in, WithRetryFailed(1), WithRetryDelay(time.Hour))
	f.serve(Worker{}, flow)
	for fails, reason := range map[bool]string{false: "signal", true: "due in"} {
		job := must(flow.Queue(f.ctx, f.c, fails))
		until(func() bool { return strings.Contains(must(job.Status(f.ctx)).Reason, reason) })
	}
	equal(t, successes.Load()+steps.Load(), int32(0))
}

func TestChildrenInParts(t *testing.T) {
	f := begin(t)
	f.stint("group", f.group, "--parts", "3")
	var runs, calls atomic.Int32
	work := func(_ context.Context, n int) (string, error) { runs.Add(1); return strings.Repeat("x", n), nil }
	plain, unique := Define("plain", work, f.in), Define("unique", work, f.in, WithUnique(true))
	limited := Define("limited", work, f.in, WithLimits("api/acme"))
	flow := Define("flow", func(ctx context.Context, _ none) (sizes []int, err error) {
		for _, name := range []string{"plain", "unique", "limited"} {
			items := []int{1, 2, 3, 300_000}
			if RunOf(ctx).Workflow.Steps > 0 { // as if they came from a map
				slices.Reverse(items)
			}
			for i, text := range must(Map(ctx, name, Remote[int, string](name, f.in), items)) {
				sizes = append(sizes, len(text)-items[i])
			}
		}
		_, err = Call(ctx, "late", Remote[int, any]("nobody", f.in), 0, Within(time.Millisecond))
		is(t, err, ErrStopped)
		return sizes, nil
	}, f.in)
	// Each queueing seems to fail once, so the next run repeats it.
	f.serve(Worker{Limits: map[string]Limit{"api": {Running: 2}}, Middleware: []Middleware{{
		Queue: func(ctx context.Context, tasks []Task, next queueFunc) ([]string, error) {
			ids, err := next(ctx, tasks)
			if calls.Add(1)%2 == 1 {
				return nil, ErrUnknown
			}
			return ids, err
		}}}}, plain, unique, limited, flow)
	equal(t, must(call(f, flow, none{})), make([]int, 12))
	equal(t, runs.Load(), int32(12))
}

func TestOptionsOfAStep(t *testing.T) {
	f := begin(t)
	var running, most, tries atomic.Int32
	ask := Define("ask", func(ctx context.Context, _ int) (int, error) {
		return Step(ctx, "ask", func(ctx context.Context) (int, error) {
			most.Add(running.Add(1) - 1)
			defer running.Add(-1)
			Spend(ctx, "model", 100)
			time.Sleep(50 * time.Millisecond)
			return 1, nil
		}, WithLimits("model"), WithCosts(map[string]int{"model": 10}))
	}, f.in)
	slow := Define("slow", func(ctx context.Context, _ int) (int, error) {
		return Step(ctx, "slow", func(ctx context.Context) (int, error) { tries.Add(1); <-ctx.Done(); return 0, ctx.Err() },
			WithTimeout(200*time.Millisecond), WithRetryFailed(1), WithRetryDelay(0))
	}, f.in, WithTimeout(time.Hour))
	ids := must(f.c.QueueAll(f.ctx, []Task{ask.Task(0), ask.Task(1), ask.Task(2)}))
	f.serve(Worker{Limits: map[string]Limit{"model": {Running: 1, Rate: 9000, Per: time.Hour}}}, ask, slow)
	equal(t, must(Results[int](f.ctx, f.c, f.group, ids)), []int{1, 1, 1})
	if shown := f.stint("limit", "model", "--group", f.group, "--json"); most.Load() > 0 || !strings.Contains(shown, `"tasks_started":300`) {
		t.Error(most.Load(), shown)
	}
	_, err := call(f, slow, 0)
	is(t, err, ErrTimeout)
	equal(t, tries.Load(), int32(2))
}

func TestTheLastAttemptOfAStep(t *testing.T) {
	f := begin(t)
	seen := make(chan bool, 10)
	flow := Define("flow", func(ctx context.Context, _ none) (int, error) {
		work := func(ctx context.Context) (int, error) {
			if seen <- RunOf(ctx).IsLastAttempt; len(seen) < 3 {
				return 0, errors.New("busy")
			}
			return 1, nil
		}
		must(Step(ctx, "own", work, WithRetryFailed(2), WithRetryDelay(0)))
		return Step(ctx, "shared", work)
	}, f.in)
	f.serve(Worker{}, flow)
	for retries := range 2 {
		must(must(flow.Queue(f.ctx, f.c, none{}, WithRetryFailed(retries))).Wait(f.ctx))
		equal(t, []bool{<-seen, <-seen, <-seen, <-seen}, []bool{false, false, true, retries == 0})
	}
}
