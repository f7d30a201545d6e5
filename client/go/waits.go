// SPDX-License-Identifier: MIT

package stint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ErrNoSignal is what [WaitFor] returns when its time is up.
var ErrNoSignal = errors.New("stint: no signal has come")

func fromNow(d time.Duration) string { return fmt.Sprintf("+%d", max(d.Milliseconds(), 0)) }

// Sleep pauses the workflow, which holds no worker meanwhile. The first call fixes the end.
func Sleep(ctx context.Context, name string, d time.Duration) error {
	_, _, err := doStep[any](ctx, "sleep", name, false, func(r *Run, name string) *step {
		return r.ask(object{"op": "sleep", "name": name, "detail": fromNow(d)}).Step
	})
	return err
}

// Forever is the timeout of a wait that has none.
const Forever = time.Duration(1<<63 - 1)

// WaitFor pauses the workflow until it has a signal with this name, and returns the signal's data.
// After the timeout it returns [ErrNoSignal].
func WaitFor[T any](ctx context.Context, name string, timeout time.Duration) (T, error) {
	value, _, err := waitFor[T](ctx, name, "", timeout)
	return value, err
}

// WaitForAny is like [WaitFor], but takes the first of several signals, and also returns its name. The
// step is named after the list. For signals with different data, take T as json.RawMessage.
func WaitForAny[T any](ctx context.Context, names []string, timeout time.Duration) (string, T, error) {
	list := clean(strings.Join(names, "|"))
	if slices.ContainsFunc(names, func(name string) bool { return name == "" || strings.Contains(name, "|") }) {
		return "", *new(T), fault(errorf("INVALID", "a signal of the list %s is empty, or has a |", list))
	}
	value, s, err := waitFor[T](ctx, list, " any="+list+"#", timeout)
	if err != nil {
		return "", value, err
	}
	return cmp.Or(s.Signal, list), value, nil
}

func waitFor[T any](ctx context.Context, name, detail string, timeout time.Duration) (T, *step, error) {
	value, s, err := doStep[T](ctx, "signal", name, false, func(r *Run, name string) *step {
		if timeout != Forever {
			detail = fromNow(timeout) + detail
		}
		return r.ask(object{"op": "signal", "name": name, "detail": detail}).Step
	})
	if err == nil && s.Result == nil {
		err = ErrNoSignal
	}
	return value, s, err
}
