// SPDX-License-Identifier: MIT

// Package harness has what the package stint shares with stinttest and stintotel, but not with users.
package harness

import (
	"context"
	"encoding/json"
)

// TraceKey is the member of a task's context that has the headers of its trace, but for traceparent.
const TraceKey = "stint.trace"

// A Run is one run of a task for which stinttest plays the worker. It has no types of the package
// stint, because that imports this one.
type Run struct {
	Task       any   // a stint.Task
	Functions  []any // each a stint.Served. Of two with one name, the first counts.
	Middleware any   // a []stint.Middleware
	Steps      int   // how many the journal has
	Undoing    bool
	Limits     []string                   // of the task. Play sets them.
	Blobs      map[string]json.RawMessage // the large values of the test, by their digests

	// Answer gets each frame of the run, and returns the answer, or nil for none.
	Answer func(frame []byte) any
	// Child runs a child of the workflow. The function is what Call has got.
	Child func(ctx context.Context, function, task any) (json.RawMessage, error)
}

// Play does the run, and returns the error of its function. The package stint sets it.
var Play func(context.Context, *Run) error

// Unmarshal reads a value as a client does. The package stint sets it.
var Unmarshal func(text json.RawMessage, into any) error
