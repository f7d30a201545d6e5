// SPDX-License-Identifier: MIT

package stint

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const pageBytes = 16 << 20 // of the results in one part of a call

// A Callee is what [Define] or [Remote] returns.
type Callee[A, R any] interface {
	Task(arg A, options ...Option) Task
	Job(c *Client, id string) *Job[R]
}

// A ChildFailure says how a child has ended that did not complete. The status may also be GONE or REFUSED,
// or UNFINISHED if it is detached or shared, and has outlasted [Until] or [Within].
type ChildFailure struct {
	ID     string `json:"id"`
	Group  string `json:"group"`
	Status string `json:"status"`
	Error  string `json:"error"`
	Class  string `json:"error_class"`
}

// A ChildError is the error of [Call] and [Map]. [errors.Is] tells how its children have ended, as for
// a [TaskError].
type ChildError struct {
	*StepError
	Failures map[int]ChildFailure // by the index of the item
}

func (e *ChildError) Unwrap() []error {
	all := []error{e.StepError}
	for _, f := range e.Failures {
		if ending := endings[f.Status]; ending != nil && !slices.Contains(all, ending) {
			all = append(all, ending)
		}
	}
	return all
}

// Until makes [Call] or [Map] stop its children when the workflow gets this signal.
func Until(signal string) Option { return Option{"call until", " until=" + clean(signal) + "#"} }

// Within makes [Call] or [Map] stop the children that have not ended so long after the call began.
func Within(d time.Duration) Option { return Option{"call within", fromNow(d)} }

// Call runs a task as a step, and returns its result. The workflow pauses meanwhile. If the child does
// not complete, the error is a [*ChildError].
func Call[A, R any](ctx context.Context, name string, f Callee[A, R], arg A, options ...Option) (result R, err error) {
	results, err := callAll(ctx, name, f, []A{arg}, options, false)
	if len(results) > 0 {
		result = results[0]
	}
	return result, err
}

// Map runs a task for each item, and returns their results in order when all have ended. With a
// [*ChildError], it also returns the results of those that have completed. Each replay must pass the same
// items, in any order.
func Map[A, R any](ctx context.Context, name string, f Callee[A, R], items []A, options ...Option) ([]R, error) {
	return callAll(ctx, name, f, items, options, true)
}

func callAll[A, R any](ctx context.Context, name string, f Callee[A, R], items []A, options []Option, isMap bool) ([]R, error) {
	k := &fanOut{ctx: ctx, r: RunOf(ctx), isMap: isMap, refs: make([]string, len(items))}
	var within, until string
	options = slices.DeleteFunc(slices.Clone(options), func(o Option) bool {
		switch o.name {
		case "call within":
			within = o.value.(string)
		case "call until":
			until = o.value.(string)
		}
		return strings.HasPrefix(o.name, "call ")
	})
	k.base = f.Task(*new(A), options...)
	k.arguments = func(i int) body { return f.Task(items[i]).body }
	raw, s, err := doStep[json.RawMessage](ctx, "call", name, false, func(r *Run, name string) *step {
		if k.name = name; r.link.direct != nil {
			return k.collect(k.runDirectly(f))
		}
		return k.goOn(within + until)
	})
	if s == nil || err != nil && s.Parts == 0 {
		return nil, err
	}
	texts, failures := k.r.outcomesOf(s, raw, isMap)
	if len(texts) != len(items) || k.r.link.direct == nil && s.Map != isMap {
		k.r.exit(failure(Permanent(errChanged(s.Name, len(texts), len(items)))))
	}
	results, failed := make([]R, len(texts)), map[int]ChildFailure{}
	for i, place := range k.placesOf(s.Items) {
		if f, ok := failures[i]; ok {
			failed[place] = f
		}
		var wrong error
		if results[place], wrong = readResult[R](s.Name, texts[i]); wrong != nil {
			k.r.exit(failure(Permanent(fmt.Errorf("the value of %s: %w", s.Name, wrong))))
		}
	}
	if err != nil {
		err = &ChildError{err.(*StepError), failed}
	}
	return results, err
}

func errChanged(name string, was, now int) error {
	return fmt.Errorf("%s began with %d items and now has %d, or has changed between Call and Map: get the items from a step", name, was, now)
}

// outcomesOf returns the result of each child of a call that has ended, with nil for those that have failed.
func (r *Run) outcomesOf(s *step, result json.RawMessage, isMap bool) (texts []json.RawMessage, failures map[int]ChildFailure) {
	if s.Parts == 0 && isMap {
		texts, _ = unmarshal[[]json.RawMessage](result)
	} else if s.Parts == 0 {
		texts = append(texts, result)
	}
	failures = map[int]ChildFailure{}
	for p := range s.Parts {
		page, _ := unmarshal[[]json.RawMessage](r.resultOf(cmp.Or(r.journal[fmt.Sprintf("%s#results%d", s.Name, p)], &step{})))
		for _, one := range page {
			if one[0] == '[' {
				texts = append(texts, one[1:len(one)-1])
			} else {
				failures[len(texts)], _ = unmarshal[ChildFailure](one)
				texts = append(texts, nil)
			}
		}
	}
	return texts, failures
}

// A fanOut is one Call or Map that has not ended (worker/PROTOCOL.md, Children of a workflow). A child's
// id follows from the key of the step, so a run that repeats the queueing queues nothing twice.
type fanOut struct {
	ctx       context.Context
	r         *Run
	c         *Client
	name      string
	isMap     bool
	base      Task // has the options of the children
	arguments func(int) body
	key       string
	items     string        // the digests of the items, in their first order
	places    []int         // for each child, the index of its item in this run
	refs      []string      // GROUP/ID of each child that is queued
	refused   map[int]error // why the others are not
	stopping  []string      // GROUP/ID of the tasks that own their unique keys, and are being stopped
}

const digestLength = 8

// digests returns a digest of each item of a map, unless there are too many to store.
func (k *fanOut) digests() string {
	var all []byte
	for i := 0; k.isMap && i < len(k.refs) && len(k.refs) <= resultBytesMax/digestLength; i++ {
		text, _ := json.Marshal(k.arguments(i))
		sum := sha256.Sum256(text)
		all = base64.URLEncoding.AppendEncode(all, sum[:digestLength/4*3])
	}
	return string(all)
}

// placesOf returns the index of each child's item. Items change places in a replay if they come from a map
// of Go. If they are other items, as after a deployment that adds a field, each keeps its place.
func (k *fanOut) placesOf(first string) []int {
	places, now, found := make([]int, len(k.refs)), k.digests(), map[string][]int{}
	for i := range places {
		if places[i] = i; now != first && len(now) == len(first) {
			digest := now[i*digestLength:][:digestLength]
			found[digest] = append(found[digest], i)
		}
	}
	moved := slices.Clone(places)
	for i := 0; i < len(moved) && len(found) > 0; i++ {
		digest := first[i*digestLength:][:digestLength]
		if len(found[digest]) == 0 {
			return places
		}
		moved[i], found[digest] = found[digest][0], found[digest][1:]
	}
	return moved
}

func (k *fanOut) task(child int) Task {
	t, own := k.base, k.arguments(k.places[child])
	t.body.Args, t.body.Vars = own.Args, own.Vars
	return t
}

// store sends a frame about the call. Each value has what a run needs after a requeue.
func (k *fanOut) store(op, detail string, value object) frame {
	value["key"], value["count"], value["map"], value["items"] = k.key, len(k.refs), k.isMap, k.items
	answer := k.r.ask(object{"op": op, "name": k.name, "detail": detail, "value": value})
	text, _ := marshalAny(value, largeBytesMax) // The answer leaves out the value that was sent.
	_ = json.Unmarshal(text, answer.Step)
	return answer
}

// join makes the next pause last until these tasks have ended. A later run looks at those before the last 250.
func (k *fanOut) join(detail string, refs []string) *step {
	return k.r.ask(object{"op": "join", "name": k.name, "detail": detail, "children": append([]string{}, refs[max(len(refs)-chunkTasksMax, 0):]...)}).Step
}

// pauseFor ends the run until these tasks have ended.
func (k *fanOut) pauseFor(refs []string) {
	k.join("", refs)
	k.r.pause()
}

// check ends the run after an error of the client. A Redis that is away or full costs no attempt.
func (k *fanOut) check(err error) {
	switch e, _ := errors.AsType[*Error](err); {
	case err == nil:
	case e != nil && slices.Contains([]string{"UNKNOWN", "OOM", "MISCONF"}, e.Code):
		fmt.Fprintf(output{k.r}, "stint: step %s will be tried again: %v\n", k.name, err)
		_ = k.c.sleep(k.r.ctx, time.Second, nil)
		k.pauseFor(nil)
	case errors.Is(err, ErrLocked):
		k.r.exit(object{"type": "failed", "error": clean(err.Error()), "unrun": true})
	default:
		k.r.exit(failure(err))
	}
}

func (k *fanOut) goOn(end string) *step {
	r, count := k.r, len(k.refs)
	stored := cmp.Or(r.journal[k.name], &step{Count: count, Map: k.isMap, Items: k.digests()})
	if stored.Count != count || stored.Map != k.isMap {
		r.exit(failure(Permanent(errChanged(k.name, stored.Count, count))))
	}
	r.leaveIfAsked(k.name)
	k.key, k.items = cmp.Or(stored.Key, r.stepKey(k.name)), stored.Items
	r.post(object{"op": "begin_call", "name": k.name})
	var err error
	k.c, err = r.link.client()
	k.check(err)
	for at := 0; at < count; at += chunkTasksMax {
		if part := r.journal[k.partName(at)]; part != nil {
			copy(k.refs[at:], part.Children)
		}
	}
	isRequeued := stored.Status == "REQUEUED"
	mark := fmt.Sprint(k.key, "-", stored.Attempts, "-", stored.Stop)
	if isRequeued {
		k.requeue(mark)
	}
	if stored.Status != "WAITING" || slices.Contains(k.refs, "") {
		k.queueMissing(end)
		if isRequeued { // A run may have queued children without storing their ids.
			k.requeue(mark)
		}
	}
	open := slices.DeleteFunc(slices.Clone(k.refs), func(ref string) bool { return ref == "" })
	var all []ending
	var detached []string
	if stored.Status != "" || len(open) == 0 || end != "" {
		all, open = k.endings(), nil
		for i, a := range all {
			if a.Detached && end != "" {
				detached = append(detached, k.refs[i])
				all[i].Status, all[i].Reason = "UNFINISHED", "it is detached or shared, and goes on"
			} else if !a.Ended {
				open = append(open, k.refs[i])
			}
		}
	}
	if open = append(open, k.stopping...); len(open) > 0 { // A child that was refused is tried again when the others have ended.
		k.pauseFor(open)
	}
	if len(detached) > 0 && k.join("detached", detached).Stop == 0 { // The end of the call has not come.
		r.pause()
	}
	if count > 0 && len(k.refused) == count {
		return k.store("fail", "0 never", object{"error": clean("a child was refused: " + k.refused[0].Error()), "error_class": "stint.Error"}).Step
	}
	for i := range all {
		k.check(k.c.openOutcome(r.ctx, &all[i]))
	}
	return k.collect(all)
}

func (k *fanOut) partName(first int) string {
	return fmt.Sprintf("%s#ids%d", k.name, first/chunkTasksMax)
}

// endings returns how each child stands.
func (k *fanOut) endings() []ending {
	all, ids, keys := make([]ending, len(k.refs)), make([]string, len(k.refs)), make([]string, len(k.refs))
	for i, ref := range k.refs {
		var group string
		group, ids[i], _ = strings.Cut(ref, "/")
		if keys[i] = k.c.key(group); ref == "" {
			all[i] = ending{Status: "REFUSED", Reason: fmt.Sprint(k.refused[i]), Ended: true}
		}
	}
	for at := 0; at < len(all); at += 1000 {
		end := min(at+1000, len(all))
		k.c.readEndings(k.r.ctx, ids[at:end], keys[at:end], all[at:end])
		if slices.ContainsFunc(all[at:end], func(a ending) bool { return a.Status == "" }) { // now with the keys of parts
			k.c.readEndings(k.r.ctx, ids[at:end], keys[at:end], all[at:end])
		}
	}
	for i := range all {
		if all[i].Status == "" {
			if err := k.c.callAt(k.r.ctx, "result", &keys[i], &all[i], ids[i]); errors.Is(err, ErrNotFound) {
				all[i] = ending{Status: "GONE", Reason: "it has been deleted", Ended: true}
			} else {
				k.check(err)
			}
		}
		all[i].id, all[i].key = ids[i], keys[i]
	}
	return all
}

// requeue requeues the children that have not completed, once for each mark, and forgets those that are
// gone. First it waits for those that are being stopped.
func (k *fanOut) requeue(mark string) {
	all, stopping := k.endings(), []string{}
	for i, a := range all {
		if a.Stopping {
			stopping = append(stopping, k.refs[i])
		}
	}
	if len(stopping) > 0 {
		k.pauseFor(stopping)
	}
	for i, a := range all {
		if group, _, _ := strings.Cut(k.refs[i], "/"); a.Status == "GONE" {
			k.refs[i] = ""
		} else if a.Ended && a.Status != "COMPLETED" && k.refs[i] != "" {
			_, err := k.c.act(k.r.ctx, group, actRequest{Action: Requeue, ID: a.id, Key: fmt.Sprint(mark, "-", i),
				Workflow: k.r.Group + "/" + k.r.ID})
			if !errors.Is(err, ErrState) && !errors.Is(err, ErrExists) && !errors.Is(err, ErrNotFound) {
				k.check(err)
			}
		}
	}
}

// queueMissing opens the call, and queues the children that have no ref yet.
func (k *fanOut) queueMissing(end string) {
	r := k.r
	k.places = k.placesOf(k.items)
	base := k.base
	if o := base.options; o["id"] != nil || o["repeats"] == 0 || o["repeats"] == nil && o["cronline"] != nil {
		r.exit(failure(Permanent(fmt.Errorf("%s: a child gets its id from its workflow, and cannot repeat without end", k.name))))
	}
	options := []Option{{"caller", k.store("call", end, object{}).Caller}}
	if own, _ := base.options["tags"].([]string); len(r.Tags) > 0 {
		tags := slices.Concat(own, slices.DeleteFunc(slices.Clone(r.Tags), func(tag string) bool { return slices.Contains(own, tag) }))
		options = append(options, WithTags(tags[:min(len(tags), tagsMax)]...))
	}
	if r.Priority != 0 && base.options["priority"] == nil {
		options = append(options, WithPriority(r.Priority))
	}
	k.base, k.refused = base.with(options), map[int]error{}
	for at := 0; at < len(k.refs); at += chunkTasksMax {
		chunk := k.refs[at:min(at+chunkTasksMax, len(k.refs))]
		if !slices.Contains(chunk, "") {
			continue
		}
		if k.queue(at, chunk); !slices.Contains(chunk, "") {
			r.ask(object{"op": "part", "name": k.partName(at), "children": chunk})
		}
	}
}

// queue fills the gaps in a chunk of refs. Redis may change the end of an id, but does so alike in each run.
func (k *fanOut) queue(first int, chunk []string) {
	var tasks []Task
	var places []int
	for i, ref := range chunk {
		if ref == "" {
			tasks, places = append(tasks, k.task(first+i)), append(places, first+i)
		}
	}
	_, err := k.c.aroundQueue(k.ctx, tasks, func(ctx context.Context, tasks []Task) ([]string, error) {
		ids, entries := make([]string, len(tasks)), make([]*entry, len(tasks))
		for n, t := range tasks {
			var err error
			if entries[n], err = k.c.encode(t, fmt.Sprintf("%s-%05d-0000", k.key[:15], places[n])); errors.As(err, new(*Error)) {
				return nil, Permanent(fmt.Errorf("%s, the child with the index %d: %w", k.name, places[n], err))
			} else if err != nil { // The key file cannot be read.
				return nil, err
			}
		}
		err := k.c.send(ctx, slices.Clone(entries), true)
		for n, e := range entries {
			if ids[n] = e.id; e.id == k.r.ID && e.group == k.r.Group {
				e.err = errorf("INVALID", "unique: the workflow itself owns this key, so it would wait for itself")
			}
			if e.err != nil && strings.Contains(e.err.Error(), "blocks that session") { // It is a bug.
				return nil, Permanent(e.err)
			}
			if e.stopping != "" {
				k.stopping = append(k.stopping, e.group+"/"+e.stopping)
			}
			if e.err != nil {
				k.refused[places[n]] = e.err
			} else if e.id != "" {
				k.refs[places[n]] = e.group + "/" + e.id
			}
		}
		return ids, err
	})
	k.check(err)
}

// collect stores the outcomes, and ends the step.
func (k *fanOut) collect(all []ending) *step {
	pages, results, size := [][]json.RawMessage{{}}, []json.RawMessage{}, 0
	var failed []ChildFailure
	for i, a := range all {
		if a.Outcome.Result == nil {
			a.Outcome.Result = []byte("null")
		}
		one := slices.Concat([]byte("["), a.Outcome.Result, []byte("]"))
		if group, id, _ := strings.Cut(k.refs[i], "/"); a.Status != "COMPLETED" {
			failed = append(failed, ChildFailure{id, group, a.Status, clean(cmp.Or(a.Outcome.Error, a.Reason)), a.Outcome.Class})
			one, _ = json.Marshal(failed[len(failed)-1])
		}
		if size += len(one) + 1; i > 0 && size > pageBytes {
			pages, size = append(pages, nil), len(one)+1
		}
		pages[len(pages)-1], results = append(pages[len(pages)-1], one), append(results, a.Outcome.Result)
	}
	if len(failed) == 0 && len(pages) == 1 && size+len(k.items) <= resultBytesMax {
		if !k.isMap {
			return k.store("complete", "0", object{"result": results[0]}).Step
		}
		return k.store("complete", "0", object{"result": results}).Step
	}
	for p, page := range pages {
		name := fmt.Sprintf("%s#results%d", k.name, p)
		text, _ := marshalAny(page, largeFrameBytesMax)
		if _, err := k.r.store(object{"op": "part", "name": name, "value": object{"result": text}, "large": len(text) > resultBytesMax}); err != nil {
			return k.store("fail", "0 never", object{"error": clean(err.Error()), "error_class": "stint.Error"}).Step
		}
		k.r.note(&step{Name: name, Result: text})
	}
	if len(failed) == 0 {
		return k.store("complete", "0", object{"parts": len(pages)}).Step
	}
	why := fmt.Sprintf("child %s is %s: %s", failed[0].ID, failed[0].Status, failed[0].Error)
	if k.isMap {
		why = fmt.Sprintf("%d of %d children did not complete; %s", len(failed), len(all), why)
	}
	return k.store("fail", "0 never", object{"parts": len(pages), "error": clean(why), "error_class": failed[0].Class}).Step
}
