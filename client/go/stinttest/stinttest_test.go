// SPDX-License-Identifier: MIT

package stinttest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"stint.invalid/stint"
)

var (
	errEmpty = errors.New("empty")
	double   = stint.Define("double", func(_ context.Context, n int) (int, error) { return 2 * n, nil })
	refund   = stint.Define("refund", func(ctx context.Context, _ int) (any, error) {
		payment, _, _ := stint.Undone[string](ctx)
		return nil, stint.Emit(ctx, "refund "+payment)
	})
	order = stint.Define("order", func(ctx context.Context, n int) (string, error) {
		if n <= 0 {
			return "", errEmpty
		} else if n > 99 {
			return "", stint.StartOver(ctx, n-1)
		}
		_ = stint.Undo(ctx, "charge", refund, n)
		payment, _ := stint.Step(ctx, "charge", func(ctx context.Context) (string, error) {
			fmt.Fprint(stint.Output(ctx), "charged")
			return "p1", nil
		})
		_ = stint.Sleep(ctx, "rest", time.Hour)
		sizes, _ := stint.Map(ctx, "sizes", double, []int{n, 2})
		label, err := stint.Call(ctx, "label", stint.Remote[int, string]("label"), n)
		if err != nil {
			return "", err
		}
		name, _, err := stint.WaitForAny[bool](ctx, []string{"yes", "no"}, time.Minute)
		return fmt.Sprint(payment, sizes, label, name), stint.Permanent(err)
	})
	label = stint.Define("label", func(context.Context, int) (string, error) { return "L", nil })
)

func TestCall(t *testing.T) {
	stubs, yes := []stint.Served{label}, []Signal{{Name: "other"}, {Name: "yes"}}
	for _, c := range []struct {
		run    Run
		arg    int
		err    error
		wanted string
	}{
		{Run{Functions: stubs, Signals: yes}, 1, nil, "p1[2 4]Lyes [charge sizes label] [] charged 1h0m0s "},
		{Run{Stored: map[string]any{"charge": "p0", "label": "S", "sizes": []int{0, 0}}, Signals: yes}, 1, nil, "p0[0 0]Syes [] []  1h0m0s "},
		{Run{Functions: stubs}, 1, stint.ErrNoSignal, ` [charge sizes label charge#undo] ["refund p1"] charged 1h1m0s `},
		{Run{}, 1, stint.ErrFailed, ` [charge sizes label charge#undo] ["refund p1"] charged 1h0m0s `},
		{Run{StopAfter: "charge"}, 1, stint.ErrStopped, ` [charge charge#undo] ["refund p1"] charged 1h0m0s `},
		{Run{}, 0, errEmpty, " [] []  0s "},
		{Run{}, 100, ErrStartedOver, " [] []  0s 99"},
	} {
		result, err := Call(t, &c.run, order, c.arg)
		got := fmt.Sprintf("%s %s %s %s %s %s", result, c.run.Steps, c.run.Emitted, c.run.Output, c.run.Slept, string(c.run.Next))
		if got != c.wanted || !errors.Is(err, c.err) {
			t.Errorf("got %q and %v, wanted %q and %v", got, err, c.wanted, c.err)
		}
	}
}

func TestValuesTravelAsInAWorker(t *testing.T) {
	same := stint.Define("same", func(_ context.Context, value any) (any, error) { return value, nil })
	if got, err := Call[any](t, nil, same, 1<<53+1); got != int64(1<<53+1) {
		t.Error(got, err)
	}
}

// Release 0.5.0 has stored a blob like a large step.
func TestAnUndoGetsAHandleWithAType(t *testing.T) {
	var sizes []int
	discard := stint.Define("discard", func(ctx context.Context, _ int) (any, error) {
		blob, _, wrong := stint.Undone[stint.Blob[string]](ctx)
		text, err := blob.Get(ctx, nil)
		sizes = append(sizes, len(text))
		return nil, errors.Join(wrong, err)
	})
	flow := stint.Define("flow", func(ctx context.Context, _ int) (string, error) {
		_ = stint.Undo(ctx, "blob", discard, 0)
		_, _ = stint.StepBlob(ctx, "blob", func(context.Context) (string, error) { return "text", nil })
		_ = stint.Undo(ctx, "step", discard, 0)
		return stint.Step(ctx, "step", func(context.Context) (string, error) { return strings.Repeat("x", 300_000), nil })
	})
	if _, err := Call(t, &Run{StopAfter: "step"}, flow, 0); err != stint.ErrStopped || fmt.Sprint(sizes) != "[300000 4]" {
		t.Error(sizes, err)
	}
}

func TestMiddlewareAroundChildren(t *testing.T) {
	type key struct{}
	child := stint.Define("child", func(ctx context.Context, _ int) (string, error) {
		return fmt.Sprintf("%s %v", stint.RunOf(ctx).Context["tenant"], ctx.Value(key{})), nil
	})
	parent := stint.Define("parent", func(ctx context.Context, tenant string) (string, error) {
		return stint.Call(context.WithValue(ctx, key{}, tenant), "child", child, 0)
	})
	run := Run{Middleware: []stint.Middleware{{
		Queue: func(ctx context.Context, tasks []stint.Task, next func(context.Context, []stint.Task) ([]string, error)) ([]string, error) {
			if ctx.Value(key{}) == "" {
				return nil, errEmpty
			}
			tasks[0] = tasks[0].WithDefaults(stint.WithContext(map[string]any{"tenant": ctx.Value(key{})}))
			return next(ctx, tasks)
		}}}}
	if got, err := Call(t, &run, parent, "acme"); got != `"acme" <nil>` {
		t.Error(got, err)
	}
	if got, err := Call(t, &run, parent, ""); fmt.Sprint(err) != "empty" {
		t.Error(got, err)
	}
}

func TestStart(t *testing.T) {
	t.Setenv("STINT_URL", "unix:///nowhere")
	client := Start(t, stint.Worker{Functions: []stint.Served{double}})
	job, err := double.Queue(t.Context(), client, 21)
	if err != nil {
		t.Fatal(err)
	}
	if n, err := job.Wait(t.Context()); n != 42 {
		t.Error(n, err)
	}
}
