// SPDX-License-Identifier: MIT

package stint

// This file decides which step an undo belongs to, and refuses a replay that gives undos in other rounds
// of a loop than are stored (worker/PROTOCOL.md, Undo).

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

const namesShown = 5

// An owed is the value of an undo. At most one of Of and After is set.
type owed struct {
	Function string            `json:"function"`
	Args     []json.RawMessage `json:"args,omitempty"`
	Vars     json.RawMessage   `json:"vars,omitempty"`
	Of       int               `json:"of,omitempty"`
	After    int               `json:"after,omitempty"`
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
	replaced map[string]bool // the stored calls in whose place this run has others
}

// place sets Of or After. The run has come to nBegun steps with the name.
func (p *undoPairs) place(undo *owed, nBegun int) {
	if p.count++; p.isLate || p.count == 1 && nBegun > 0 {
		p.isLate, undo.After = true, nBegun
		return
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

// stepOf returns the step that a stored undo belongs to, or nil if that step is not stored.
func (r *Run) stepOf(name string, undo owed) (*step, error) {
	given, _, _ := strings.Cut(name, "#")
	if undo.Of > 0 {
		return r.journal[counted(given, undo.Of)], nil
	} else if undo.After == 0 { // It has the count of its step.
		return r.journal[name], nil
	}
	var names []string
	for n := 1; n <= namesShown+1 && r.journal[counted(given, n)] != nil; n++ {
		names = append(names, counted(given, n))
	}
	if len(names) > namesShown {
		names[namesShown] = "..."
	}
	return nil, Permanent(fmt.Errorf("the undo %s gets nothing from Undone, because a step with its name came before the first such undo. "+
		"Let its function use its arguments, and requeue. For new workflows, call Undo first, with the item in the name. "+
		"The stored steps are: %s", name, strings.Join(names, ", ")))
}
