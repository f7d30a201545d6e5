// SPDX-License-Identifier: MIT

package stint

// This file decides which step an undo belongs to, and refuses a replay that gives undos in other rounds
// or under other names than are stored (worker/PROTOCOL.md, Undo).

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const namesShown = 5

// An owed is the value of an undo. At most one of Of and After is set.
type owed struct {
	Function string            `json:"function"`
	Args     []json.RawMessage `json:"args,omitempty"`
	Vars     json.RawMessage   `json:"vars,omitempty"`
	Of       int               `json:"of,omitempty"`
	After    int               `json:"after,omitempty"`
	Since    int               `json:"since,omitempty"`
}

// ownStep returns the step before a late undo, and else the one that it belongs to. Without Of and After,
// an undo has the count of its step.
func (o owed) ownStep(name string) string {
	given, count := uncounted(name)
	return counted(given, cmp.Or(o.Of, o.After, count))
}

// A namedUndo is an undo with its name and its count.
type namedUndo struct {
	name string
	owed
	knownCall string // what call returns, once that was needed
}

// call returns its function and its arguments, in a form that does not depend on who has written the JSON.
func (o owed) call() string {
	text, _ := json.Marshal(owed{Function: o.Function, Args: o.Args, Vars: o.Vars})
	value, _ := unmarshal[any](text)
	text, _ = json.Marshal(value)
	return string(text)
}

// undoPairs pairs the undos that one run gives with one name.
type undoPairs struct {
	// A step came before the first undo. The calls "step, undo, step" are the same whether that undo
	// follows its step, or the first round has none.
	isLate   bool
	count    int
	last     int             // the count of the last step that has an undo
	since    int             // the Of of the last undo that has found no earlier one still without its step
	replaced map[string]bool // the stored calls in whose place this run has others
}

// place sets After, or Of and Since. The run has come to nBegun steps with the name.
func (p *undoPairs) place(undo *owed, nBegun int) {
	if p.count++; p.isLate || p.count == 1 && nBegun > 0 {
		p.isLate, undo.After = true, nBegun
		return
	}
	if p.last > nBegun {
		undo.Since = p.since
	} else {
		p.since = nBegun + 1
	}
	p.last = max(p.last, nBegun) + 1
	undo.Of = p.last
}

// fits returns false if one round would be undone twice, or never.
func (p *undoPairs) fits(stored *step, undo owed) bool {
	if stored == nil {
		return p.replaced == nil || !p.replaced[undo.call()]
	}
	call := stored.call()
	if call == undo.call() {
		return stored.Of == undo.Of || stored.Of == 0 || undo.Of == 0
	}
	if p.replaced == nil {
		p.replaced = map[string]bool{}
	}
	if p.replaced[call] = true; stored.After > 0 { // A deployment may move an undo from behind its step to before it.
		return stored.After == undo.Of || undo.After > 0 && (stored.After == undo.After || stored.After == undo.After+1)
	}
	return stored.Of == 0 || stored.Of == undo.Of
}

func counted(name string, count int) string {
	if count == 1 {
		return name
	}
	return name + "#" + strconv.Itoa(count)
}

func uncounted(name string) (given string, count int) {
	given, digits, _ := strings.Cut(name, "#")
	count, _ = strconv.Atoi(digits)
	return given, max(count, 1)
}

// twinsOf returns the stored undos that have the call of a new one, and that this run has not given.
func (r *Run) twinsOf(undo owed) (twins []namedUndo) {
	r.missingUndos = slices.DeleteFunc(r.missingUndos, func(one namedUndo) bool {
		given, count := uncounted(one.name)
		return r.pairs[given] != nil && r.pairs[given].count >= count
	})
	call := sync.OnceValue(undo.call)
	for i := range r.missingUndos {
		one := &r.missingUndos[i]
		if one.knownCall == "" {
			one.knownCall = one.call()
		}
		if one.knownCall == call() {
			twins = append(twins, *one)
		}
	}
	return twins
}

// checkUndoName fails the run if an undo that is not stored only renames one that is. Undos of different
// steps may well have the same call.
func (r *Run) checkUndoName(undo namedUndo) {
	if own := undo.ownStep(undo.name); r.hasComeTo(own) && r.journal[own] == nil { // It has new work.
		return
	}
	for _, old := range r.twinsOf(undo.owed) {
		if s := old.ownStep(old.name); r.journal[s] == nil || r.hasComeTo(s) {
			r.exit(failure(Permanent(fmt.Errorf("the undo %s is stored as %s, so it would run twice. Take back its new name, and requeue. "+
				"Guard such a change with Patched", undo.name, old.name))))
		}
	}
}

// doubtOf returns why an undo may belong to another step than Of says, or "". Undos that have waited for
// their steps together need as many steps, or none.
func (r *Run) doubtOf(name string, undo owed) string {
	if undo.After > 0 {
		return "a step with its name came before the first such undo"
	} else if undo.Of == 0 {
		return ""
	}
	given, count := uncounted(name)
	first, last := cmp.Or(undo.Since, undo.Of), undo.Of
	for n := count + 1; cmp.Or(r.journal[counted(given, n)+"#owed"], &step{}).Since == first; n++ {
		last++
	}
	for n := first; n < last && r.journal[counted(given, last)] == nil; n++ {
		if r.journal[counted(given, n)] != nil {
			return "its name has more undos than steps"
		}
	}
	return ""
}

// stepOf returns the step that a stored undo belongs to, or nil if that step is not stored.
func (r *Run) stepOf(name string, undo owed) (*step, error) {
	doubt := r.doubtOf(name, undo)
	if doubt == "" {
		return r.journal[undo.ownStep(name)], nil
	}
	given, _ := uncounted(name)
	var names []string
	for n := 1; n <= namesShown+1 && r.journal[counted(given, n)] != nil; n++ {
		names = append(names, counted(given, n))
	}
	if len(names) > namesShown {
		names[namesShown] = "..."
	}
	return nil, Permanent(fmt.Errorf("the undo %s gets nothing from Undone, because %s. Let its function use its arguments, and requeue. "+
		"For new workflows only, behind Patched, give each step its own name, and one undo before it. The stored steps are: %s",
		name, doubt, strings.Join(names, ", ")))
}
