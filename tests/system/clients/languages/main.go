// SPDX-License-Identifier: MIT

// What drive.py runs in Go. flows.py and flows.mjs have the same, but for the trip.
package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"stint.invalid/stint"
)

type scenario struct {
	Call           []string
	Map            [][]string
	Unique, Raises bool
	Priority       int
	Until          string
}

var child = stint.Remote[[]string, *string]("child", stint.WithGroup("children"))

func flow(ctx context.Context, s scenario) (map[string]any, error) {
	var options []stint.Option
	if s.Unique {
		options = append(options, stint.WithUnique(true))
	}
	if s.Priority != 0 {
		options = append(options, stint.WithPriority(s.Priority))
	}
	if s.Until != "" {
		options = append(options, stint.Until(s.Until))
	}
	var results any
	var err error
	if s.Call == nil {
		results, err = stint.Map(ctx, "it", child, s.Map, options...)
	} else if results, err = stint.Call(ctx, "it", child, s.Call, options...); err != nil {
		results = []any{results}
	}
	var failed *stint.ChildError
	if !errors.As(err, &failed) || s.Raises {
		return map[string]any{"results": results}, err
	}
	var failures [][]any
	for _, i := range slices.Sorted(maps.Keys(failed.Failures)) {
		failures = append(failures, []any{i, failed.Failures[i].Status})
	}
	return map[string]any{"results": results, "failures": failures}, nil
}

var cancel = stint.Define("cancel", func(ctx context.Context, what string) (any, error) {
	value, ok, err := stint.Undone[any](ctx)
	file, _ := os.OpenFile("trip", os.O_APPEND|os.O_WRONLY, 0)
	fmt.Fprintln(file, "undo", what, value, ok)
	return nil, errors.Join(err, file.Close())
})

func trip(ctx context.Context, _ struct{}) (any, error) {
	for _, function := range []string{"python.integer", "node.integer"} {
		_ = stint.Undo(ctx, "book", cancel, function)
		if _, err := stint.Call(ctx, "book", stint.Remote[int64, []any](function), 1<<53+1); err != nil {
			return nil, err
		}
	}
	_ = stint.Undo(ctx, "pay", cancel, "pay")
	return stint.Call(ctx, "pay", child, []string{"trip", "hang"})
}

func same[T any](name string, show func(T) any) stint.Served {
	return stint.Define("go."+name, func(_ context.Context, value T) ([]any, error) { return []any{show(value), value}, nil })
}

func main() {
	number := func(value any) any { return strings.ReplaceAll(fmt.Sprint(value), "+", "") }
	panic(stint.Serve(context.Background(), stint.Worker{Functions: []stint.Served{
		stint.Define("go.flow", flow), stint.Define("trip", trip), cancel,
		same("bytes", func(value []byte) any { return hex.EncodeToString(value) }),
		same("duration", func(value stint.Duration) any { return time.Duration(value).Microseconds() }),
		same("integer", number), same("float", number),
		stint.Define("crash", func(ctx context.Context, _ struct{}) (any, error) {
			go panic("in a goroutine")
			<-ctx.Done()
			return nil, nil
		}),
	}}))
}
