// SPDX-License-Identifier: MIT

package stint

// This file does Patched, and keeps code that lacks a patch from taking the old way beside the new
// one (worker/PROTOCOL.md, Patches). A true answer is a step, the patch's marker.

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

const (
	markerPrefix = "patched:"
	voidSuffix   = "#void"
	patchAfterS  = 5 // for a worker of 0.5.0, which knows no "patch"
)

// Patched tells whether the workflow gets the change name of its code. before is the first step or wait
// that the old code would do from here. The answer is false if the workflow has stored that already.
// A true answer is stored, and once a step of the new way has followed it, the old code does not begin
// before: the workflow waits for a worker with the new code.
func Patched(ctx context.Context, name, before string) bool {
	r, stored := RunOf(ctx), markerPrefix+clean(name)
	if r == nil {
		return true
	}
	before = r.nextOf(clean(before))
	if _, count, isLater := strings.Cut(before, "#"); isLater { // Each round of a loop has its own answer.
		stored += " " + count
	}
	if r.journal[before] != nil && r.journal[stored] == nil || r.journal[r.nextOf(stored)+voidSuffix] != nil {
		return false
	}
	_, _, err := doStep[any](ctx, "step", stored, false, func(r *Run, name string) *step {
		if !isChecked {
			r.leaveIfAsked(name) // The new way could not begin.
		}
		return r.ask(object{"op": "complete", "name": name, "detail": "0", "value": object{"result": true, "before": before}}).Step
	})
	return err == nil
}

// noteMarker is told of each loaded step, in their order. It forgets a marker that is void.
func (r *Run) noteMarker(s *step) {
	if name, isVoid := strings.CutSuffix(s.Name, voidSuffix); isVoid && r.journal[name] != nil {
		r.markers = slices.DeleteFunc(r.markers, func(marker *step) bool { return marker.Name == name })
		delete(r.journal, name)
		r.unreplayed.Add(-1)
	} else if s.Before != "" {
		r.markers = append(r.markers, s)
	}
}

// nextOf returns a name with the count that its next use gets.
func (r *Run) nextOf(name string) string {
	return counted(name, r.uses[name]+1)
}

func (r *Run) hasComeTo(name string) bool {
	given, count, _ := strings.Cut(name, "#")
	n, _ := strconv.Atoi(count) // The first use has no count.
	return r.uses[given] >= max(n, 1)
}

// behind tells whether steps are stored behind a marker, and whether the run has come to all of them.
func (r *Run) behind(marker *step) (hasAny, hasComeToAll bool) {
	for name, s := range r.journal {
		if s.Index > marker.Index && s.Kind != "part" && !strings.HasPrefix(name, markerPrefix) {
			if hasAny = true; !r.hasComeTo(name) {
				return true, false
			}
		}
	}
	return hasAny, true
}

// passMarkers is told that a step is to begin. It ends the run if that would take the old way of a
// patch beside the new one.
func (r *Run) passMarkers(name string) {
	var lone []*step
	for _, marker := range r.markers {
		if marker.Before != name || r.hasComeTo(marker.Name) {
			continue
		}
		if hasAny, hasComeToAll := r.behind(marker); !hasComeToAll {
			fmt.Fprintf(output{r}, "stint: step %s does not begin, because this code lacks the patch %s. The workflow waits for code that has it.\n",
				name, strings.TrimPrefix(marker.Name, markerPrefix))
			r.exit(object{"type": "again", "left": true, "after": patchAfterS, "patch": marker.Index})
		} else if !hasAny {
			lone = append(lone, marker)
		}
	}
	for _, marker := range lone {
		r.ask(object{"op": "part", "name": marker.Name + voidSuffix})
	}
}
