// SPDX-License-Identifier: MIT

package stint

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Undo says how to undo, or compensate, the step or call with this name, which has to follow. If the
// workflow is stopped, or its function returns a [*StepError] or a [Permanent] error, its undos run with
// the newest first. They run as its steps, so each of its workers must serve f, and they have the timeout,
// the retries and the limits of f. An undo also runs if its step has failed or has not begun: [Undone]
// tells which.
func Undo[A, R any](ctx context.Context, name string, f *Function[A, R], arg A) error {
	r, err := enter(ctx, "undo", name)
	if err != nil {
		return err
	}
	defer r.isBusy.Store(false)
	given := clean(name)
	name = r.count(given + "#owed")
	step := given + strings.TrimPrefix(name, given+"#owed") // The nth undo belongs to the nth step.
	switch own := f.Task(arg).body; {
	case r.journal[step+"#owed"] != nil:
	case r.uses[given] >= r.uses[given+"#owed"] && r.journal[step] == nil:
		r.exit(failure(Permanent(fmt.Errorf("the undo of step %s comes after that step, so a stop within the step would miss it", step))))
	case !r.mayUndo:
		r.exit(object{"type": "failed", "error": "Undo needs a worker of 0.5 or later", "unrun": true})
	default:
		value, err := marshal(struct {
			Function string `json:"function"`
			body
		}{f.name, body{Args: own.Args, Vars: own.Vars}}, resultBytesMax)
		if err != nil {
			r.exit(failure(Permanent(fmt.Errorf("the undo of step %s: %w", step, err))))
		}
		r.ask(object{"op": "part", "name": step + "#owed", "value": value})
		if d := r.session.direct; d != nil {
			d.Functions = append(d.Functions, f)
		}
	}
	return nil
}

type undoneKey struct{}

// undone is what an undo learns of a step that has completed. A large step has both, unless it is marked as
// a blob. The blobs that release 0.5.0 has stored lack that mark.
type undone struct{ value, handle json.RawMessage }

// Undone returns the result of the step that the function undoes. It returns false if that step has not
// completed, or if the function runs as no undo. The result of [StepBlob] is its [Blob].
func Undone[T any](ctx context.Context) (value T, ok bool, err error) {
	u, ok := ctx.Value(undoneKey{}).(undone)
	if _, wantsHandle := any(value).(interface{ isHandle() }); u.value == nil || wantsHandle && u.handle != nil {
		u.value = u.handle
	}
	value, err = unmarshal[T](u.value)
	return value, ok, err
}

func (r *Run) undoneOf(s *step) (u undone) {
	if s.Large != nil {
		u.handle, _ = json.Marshal(blobOf[any](r, s))
	}
	if texts, _ := r.outcomesOf(s, nil, s.Map); s.Parts > 0 && s.Map {
		u.value, _ = json.Marshal(texts)
	} else if s.Parts > 0 {
		u.value = texts[0]
	} else if !s.Blob {
		u.value = r.resultOf(s)
	}
	return u
}

// undoAll takes the place of the function in a run that undoes (worker/PROTOCOL.md, Undo).
func (r *Run) undoAll(ctx context.Context) (any, error) {
	r.ask(object{"op": "part", "name": "run#undo"})
	r.loadSteps()
	for _, owed := range slices.SortedFunc(maps.Values(r.journal), func(a, b *step) int { return cmp.Compare(b.Index, a.Index) }) {
		name, isUndo := strings.CutSuffix(owed.Name, "#owed")
		if !isUndo || cmp.Or(r.journal[name+"#undo"], &step{}).Status == "COMPLETED" {
			continue
		}
		f, own := r.session.functions[owed.Function], ctx
		if f == nil {
			r.ask(object{"op": "part", "name": "run#undo", "detail": "lacks=" + owed.Function})
			return nil, fmt.Errorf("the undo of step %s waits for a worker with the function %s", name, owed.Function)
		}
		if s := r.journal[name]; s != nil && s.Status == "COMPLETED" {
			own = context.WithValue(ctx, undoneKey{}, r.undoneOf(s))
		}
		_, options := f.declaration()
		rules := stepRulesOf(options)
		rules.hasOwnRetries = true
		_, _, err := doStep[json.RawMessage](own, "step", name+"#undo", true, stepWork(own, func(ctx context.Context) (any, error) {
			_, err := f.invoke(ctx, owed.Args, owed.Vars)
			return nil, err
		}, false, rules))
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}
