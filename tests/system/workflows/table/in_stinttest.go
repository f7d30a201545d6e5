// SPDX-License-Identifier: MIT

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"testing"

	"stint.invalid/stint"
	"stint.invalid/stint/stinttest"
)

type test struct{ testing.TB }

func (test) Helper()                  {}
func (test) Context() context.Context { return context.Background() }

// playInStinttest answers each trial of the input with a line that says how it has ended.
func playInStinttest() {
	for input := json.NewDecoder(os.Stdin); input.More(); {
		var asked struct {
			Trial  string
			Limits []string
			Run    stinttest.Run
		}
		must(0, input.Decode(&asked))
		f := flows[asked.Trial]
		result, err := stinttest.Call(test{}, &asked.Run, f, given{Trial: asked.Trial}, stint.WithLimits(asked.Limits...))
		for errors.Is(err, stinttest.ErrStartedOver) {
			result, err = stinttest.Call(test{}, &asked.Run, f, read[given](asked.Run.Next), stint.WithLimits(asked.Limits...))
		}
		status := "COMPLETED"
		if errors.Is(err, stint.ErrStopped) {
			status = "STOPPED"
		} else if err != nil {
			status = "FAILED"
		}
		must(0, json.NewEncoder(os.Stdout).Encode(map[string]any{"status": status, "result": result, "error": fmt.Sprint(err),
			"sessions": asked.Run.Sessions}))
	}
}
