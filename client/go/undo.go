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

// Undo says how to undo, or compensate, the next step or call with this name. If the workflow is stopped,
// or its function returns a [*StepError] or a [Permanent] error, its undos run with the newest first. They
// run as its steps, so each of its workers must serve f, and they have the timeout, the retries and the
// limits of f. An undo also runs if its step has failed or has not begun: [Undone] tells which.
func Undo[A, R any](ctx context.Context, name string, f *Function[A, R], arg A) error {
	checkName(ctx, name)
	r, err := enter(ctx, "undo", name)
	if err != nil {
		return err
	}
	defer r.isBusy.Store(false)
	given, own := name, f.Task(arg).body
	if r.pairs[given] == nil {
		if r.pairs == nil {
			r.pairs = map[string]*undoPairs{}
		}
		r.pairs[given] = &undoPairs{}
	}
	pairs := r.pairs[given]
	name = counted(given, pairs.count+1)
	stored := r.journal[name+"#owed"]
	text, err := marshal(body{Args: own.Args, Vars: own.Vars}, resultBytesMax)
	if err != nil && stored == nil {
		r.exit(failure(Permanent(fmt.Errorf("the undo %s: %w", name, err))))
	}
	undo := owed{Function: f.name}
	_ = json.Unmarshal(text, &undo) // marshal has written it
	if pairs.place(&undo, r.uses[given]); !pairs.fits(stored, undo) {
		r.exit(failure(Permanent(fmt.Errorf("this run gives the undo %s in other rounds of its loop than are stored, so one round would be "+
			"undone twice, or never. Take back the changed condition, and requeue. Guard such a change with Patched", given))))
	}
	if stored == nil {
		// Only the steps that follow show whether it renames a stored undo.
		if r.heldUndos = append(r.heldUndos, namedUndo{name: name, owed: undo}); len(r.heldUndos) == 1 && r.twinsOf(undo) == nil {
			r.storeUndos()
		}
		if d := r.link.direct; d != nil {
			d.Functions = append(d.Functions, f)
		}
		if pairs.isLate && !r.hasLateUndo {
			fmt.Fprintf(output{r}, "stint: the undo %s comes after a step with its name. So it gets nothing from Undone, and a stop within "+
				"that step can miss it. Call Undo first, under the same name.\n", name)
		}
	}
	r.hasLateUndo = r.hasLateUndo || pairs.isLate
	return nil
}

// storeUndos stores the undos that are held back. Call it before a step does work, and when the function ends.
func (r *Run) storeUndos() {
	for ; len(r.heldUndos) > 0; r.heldUndos = r.heldUndos[1:] {
		undo := r.heldUndos[0]
		r.checkUndoName(undo)
		r.ask(object{"op": "part", "name": undo.name + "#owed", "value": undo.owed})
	}
}

type undoneKey struct{}

// undone is what an undo learns of a step that has completed. A large step has both, unless it is marked as
// a blob. The blobs that release 0.5.0 has stored lack that mark.
type undone struct{ value, handle json.RawMessage }

// Undone returns the result of the step that the function undoes. It returns false if that step has not
// completed, or if the function runs as no undo. The result of [StepBlob] is its [Blob].
// It returns an error if a step with the undo's name came before the first such undo, or if undos were given
// ahead and outnumber their steps.
func Undone[T any](ctx context.Context) (value T, ok bool, err error) {
	if err, isUnknown := ctx.Value(undoneKey{}).(error); isUnknown {
		return value, false, err
	}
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
	for _, undo := range slices.SortedFunc(maps.Values(r.journal), func(a, b *step) int { return cmp.Compare(b.Index, a.Index) }) {
		name, isUndo := strings.CutSuffix(undo.Name, "#owed")
		if !isUndo || cmp.Or(r.journal[name+"#undo"], &step{}).Status == "COMPLETED" {
			continue
		}
		f, own := r.link.functions[undo.Function], ctx
		if f == nil {
			r.ask(object{"op": "part", "name": "run#undo", "detail": "lacks=" + undo.Function})
			return nil, fmt.Errorf("the undo of step %s waits for a worker with the function %s", name, undo.Function)
		}
		if s, err := r.stepOf(name, undo.owed); err != nil {
			own = context.WithValue(ctx, undoneKey{}, err)
		} else if s != nil && s.Status == "COMPLETED" {
			own = context.WithValue(ctx, undoneKey{}, r.undoneOf(s))
		}
		_, options := f.declaration()
		rules := stepRulesOf(options)
		rules.hasOwnRetries = true
		_, _, err := doOwnStep[json.RawMessage](own, "step", name+"#undo", true, stepWork(own, func(ctx context.Context) (any, error) {
			_, err := f.invoke(ctx, undo.Args, undo.Vars)
			return nil, err
		}, false, rules))
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}
