// SPDX-License-Identifier: MIT

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"stint.invalid/stint"
)

// The golden workflows with undos and patches, as in sagas.py.

var cancel = stint.Define("go_cancel", func(ctx context.Context, what string) (any, error) {
	id := stint.RunOf(ctx).ID
	if what == "charge" && era == "then" && strings.HasSuffix(id, "-undoing") {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if what == "charge" && era == "then" && strings.HasSuffix(id, "-stuck") {
		return nil, errors.New("not yet")
	}
	value, _, err := stint.Undone[string](ctx)
	if err != nil {
		return nil, err
	}
	noted, err := os.OpenFile("noted", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	fmt.Fprintf(noted, "%s %s:%s\n", id, what, value)
	return nil, noted.Close()
})

var saga = stint.Define("go_saga", func(ctx context.Context, kind string) ([]string, error) {
	names := []string{"charge", "hotel"}
	if kind == "patched" {
		names = []string{"pay"}
		if stint.Patched(ctx, "provider", "pay") {
			names = []string{"pay2"}
		}
	}
	var done []string
	for _, what := range names {
		if kind != "patched" {
			if err := stint.Undo(ctx, what, cancel, what); err != nil {
				return nil, err
			}
		}
		value, err := note(ctx, what, what)
		if err != nil {
			return nil, err
		}
		done = append(done, value)
	}
	if kind == "bug" {
		return nil, errors.New("a bug")
	}
	answer, err := stint.WaitFor[string](ctx, "approval", stint.Forever)
	return append(done, answer), err
})
