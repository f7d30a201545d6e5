// SPDX-License-Identifier: MIT

// What drive.py runs in Go. flows.py and flows.mjs have the same, but for the trip.
package main

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"stint.invalid/stint"
)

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
	return stint.Call(ctx, "pay", stint.Remote[struct{}, any]("hang", stint.WithGroup("children")), struct{}{})
}

func same[T any](name string, show func(T) any) stint.Served {
	return stint.Define("go."+name, func(_ context.Context, value T) ([]any, error) { return []any{show(value), value}, nil })
}

func main() {
	number := func(value any) any { return strings.ReplaceAll(fmt.Sprint(value), "+", "") }
	panic(stint.Serve(context.Background(), stint.Worker{Functions: []stint.Served{
		stint.Define("trip", trip), cancel,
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
