// SPDX-License-Identifier: MIT

// The workflows of the golden data in Go. While ERA is "then", each kind of them gets stuck at a
// place of its own.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"stint.invalid/stint"
)

var era = os.Getenv("ERA")

func note(ctx context.Context, step, what string) (string, error) {
	return stint.Step(ctx, step, func(ctx context.Context) (string, error) {
		if step == "flaky" && era == "then" {
			return "", errors.New("not yet")
		}
		noted, err := os.OpenFile("noted", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
		if err != nil {
			return "", err
		}
		fmt.Fprintln(noted, stint.RunOf(ctx).ID, what)
		return what + " " + era, noted.Close()
	})
}

func middle(ctx context.Context, kind string) (any, error) {
	switch kind {
	case "asleep":
		return nil, stint.Sleep(ctx, "night", 9*365*24*time.Hour)
	case "signal":
		return stint.WaitFor[string](ctx, "approval", stint.Forever)
	case "failed":
		return note(ctx, "flaky", "flaky")
	}
	if era == "then" {
		<-ctx.Done()
	}
	return nil, ctx.Err()
}

var flow = stint.Define("go_flow", func(ctx context.Context, kind string) ([]any, error) {
	one, _ := note(ctx, "page", "one")
	two, _ := note(ctx, "page", "twö")
	between, err := middle(ctx, kind)
	if err != nil {
		return nil, err
	}
	last, err := note(ctx, "last", "last")
	return []any{one, two, between, last}, err
})

func main() {
	log.Fatal(stint.Serve(context.Background(), stint.Worker{Functions: []stint.Served{flow, saga, cancel}, Concurrency: 4}))
}
