// SPDX-License-Identifier: MIT

// Runs the calls of a scenario in Go, as interpreter.py does in Python.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"stint.invalid/stint"
)

type call struct {
	Step, Blob, Plain, Sleep, Call, Map, Undo, Patched, Raise string
	Effect, Does, With, Until, Function, Before, Integer, As  string
	Load, Is                                                  string
	Store                                                     json.RawMessage `json:",omitempty"`
	Wait, Value                                               any
	Fails, Bytes, Times                                       int
	Final                                                     bool
	Seconds                                                   *float64
	Options                                                   options
	Code, Then, Else, Try, Catch                              []call
	StartOver                                                 []call `json:"start_over"`
	Codes                                                     [][]call
}

type options map[string]any

// given is the argument of each function.
type given struct {
	Trial string
	Given json.RawMessage
	Code  []call
	Call  call
}

type handle = stint.Blob[any]

var (
	client *stint.Client // is nil within stinttest
	chats  = stint.NewSession[any]("chat", stint.Forever)
	flows  = map[string]*stint.Function[given, []any]{}
	undos  = map[string]*stint.Function[given, any]{}
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func read[T any](text []byte) (value T) {
	must(0, json.Unmarshal(text, &value))
	return value
}

func seconds(n float64) time.Duration { return time.Duration(n * float64(time.Second)) }

func (o options) list() (all []stint.Option) {
	for name, value := range o {
		n, _ := value.(float64)
		switch name {
		case "retry_failed":
			all = append(all, stint.WithRetryFailed(int(n)))
		case "retry_delay":
			all = append(all, stint.WithRetryDelay(seconds(n)))
		case "timeout":
			all = append(all, stint.WithTimeout(seconds(n)))
		case "priority":
			all = append(all, stint.WithPriority(int(n)))
		case "group_name":
			all = append(all, stint.WithGroup(value.(string)))
		case "limits":
			all = append(all, stint.WithLimits(read[[]string](must(json.Marshal(value)))...))
		case "unique":
			all = append(all, stint.WithUniqueKey(value.(string)))
		default:
			panic("unknown option " + name)
		}
	}
	return all
}

// note returns how often the trial has had an effect with this name.
func note(trial string, effect ...any) int {
	file := must(os.OpenFile(trial+".effects", os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o666))
	defer file.Close()
	must(0, json.NewEncoder(file).Encode(effect))
	return strings.Count("\n"+string(must(os.ReadFile(file.Name()))), fmt.Sprintf("\n[%q", effect[0]))
}

// work shows the value, unless that is nil.
func work(ctx context.Context, trial, name string, c call, value json.RawMessage) (any, error) {
	effect := []any{cmp.Or(c.Effect, name)}
	if blob := new(handle); value != nil && blob.UnmarshalJSON(value) == nil {
		effect = append(effect, map[string]any{"blob": must(blob.Get(ctx, client))})
	} else if value != nil {
		effect = append(effect, value)
	}
	tries := note(trial, effect...)
	switch r := stint.RunOf(ctx); {
	case c.Does == "stop" && client != nil:
		must(0, client.Job(r.Group, r.ID).Act(ctx, stint.Stop))
	case c.Does == "hang" && tries == 1:
		<-ctx.Done()
		return nil, ctx.Err()
	case c.Does == "store":
		_ = chats.Store(ctx, name)
	case c.Does == "linger":
		time.Sleep(100 * time.Millisecond)
		note(trial, "end of "+name)
	}
	switch err := errors.New(name + " fails"); {
	case tries <= c.Fails && c.Final:
		return nil, stint.Permanent(err)
	case tries <= c.Fails:
		return nil, err
	case c.Integer != "":
		return strconv.ParseInt(c.Integer, 10, 64)
	case c.Bytes > 0:
		return strings.Repeat("x", c.Bytes), nil
	case c.Value != nil:
		return c.Value, nil
	}
	return name, nil
}

func undo(ctx context.Context, g given) (any, error) {
	if g.Call.With == "" {
		value, _, err := stint.Undone[any](ctx)
		g.Given = must(json.Marshal(must(value, err)))
	}
	_, err := work(ctx, g.Trial, "undo "+g.Call.Undo, g.Call, g.Given)
	return nil, err
}

type flow struct {
	trial   string
	known   map[string]json.RawMessage // values by their names
	results []any
	cause   error // the last failure, or else a final error
	partial []any // the results of the last call or map that has failed
}

func (f *flow) do(ctx context.Context, c call) (err error) {
	g, options, wait := given{Trial: f.trial, Given: f.known[c.With], Code: c.Code}, c.Options.list(), stint.Forever
	if c.Seconds != nil {
		wait = seconds(*c.Seconds)
	}
	signal, _ := c.Wait.(string)
	name := cmp.Or(c.Step, c.Blob, c.Plain, c.Load, c.Call, c.Map, signal)
	own := func(ctx context.Context) (any, error) { return work(ctx, f.trial, name, c, g.Given) }
	var value any
	switch {
	case c.Step != "":
		value, err = stint.Step(ctx, name, own, options...)
	case c.Blob != "":
		value, err = stint.StepBlob(ctx, name, own, options...)
	case c.Plain != "":
		value, err = own(ctx)
	case c.Load != "":
		if value, err = chats.Load(ctx); err == nil && c.Is != "" && value != c.Is {
			err = errors.New("another value")
		}
	case c.Store != nil && c.Bytes > 0:
		return chats.Store(ctx, strings.Repeat("x", c.Bytes))
	case c.Store != nil:
		return chats.Store(ctx, c.Store)
	case c.Sleep != "":
		return stint.Sleep(ctx, c.Sleep, wait)
	case signal != "":
		value, err = stint.WaitFor[any](ctx, name, wait)
	case c.Wait != nil:
		if signal, value, err = stint.WaitForAny[any](ctx, read[[]string](must(json.Marshal(c.Wait))), wait); err == nil {
			value = []any{signal, value}
		}
	case c.Call != "":
		value, err = stint.Call(ctx, name, flows["child"], g, options...)
		f.partial = []any{value}
	case c.Map != "":
		var items []given
		for _, g.Code = range slices.Repeat(c.Codes, max(c.Times, 1)) {
			items = append(items, g)
		}
		if c.Until != "" {
			options = append(options, stint.Until(c.Until))
		}
		if c.Seconds != nil {
			options = append(options, stint.Within(wait))
		}
		value, err = stint.Map(ctx, name, flows["child"], items, options...)
		f.partial = read[[]any](must(json.Marshal(value)))
	case c.Undo != "":
		if g.Call, name = c, "undo"; c.Function != "" {
			name = f.trial + "." + c.Function
		}
		g.Call.As = ""
		return stint.Undo(ctx, cmp.Or(c.As, c.Undo), cmp.Or(undos[name], stint.Define(name, undo)), g)
	case c.Patched != "" && stint.Patched(ctx, c.Patched, c.Before):
		return f.doAll(ctx, c.Then)
	case c.Patched != "":
		return f.doAll(ctx, c.Else)
	case c.Try != nil:
		err = f.doAll(ctx, c.Try)
		if failed, ok := errors.AsType[*stint.StepError](err); ok {
			f.cause, f.results = err, append(f.results, f.caught(failed.Step, err))
			return f.doAll(ctx, c.Catch)
		}
		return err
	case c.Raise == "final":
		return stint.Permanent(errors.New("it gives up"))
	case c.Raise == "bug":
		return errors.New("it has a bug")
	case c.Raise == "own":
		return fmt.Errorf("the order has failed: %w", f.cause)
	case c.Raise == "retry":
		return stint.RetryAfter(f.cause, 0)
	case c.StartOver != nil:
		g.Code = c.StartOver
		return stint.StartOver(ctx, g)
	default:
		panic(fmt.Sprint("unknown call ", c))
	}
	if err != nil && !errors.Is(err, stint.ErrNoSignal) {
		return err
	}
	if name != "" {
		f.known[name] = must(json.Marshal(value))
	}
	if c.Blob != "" {
		value = "blob"
	}
	f.results = append(f.results, value)
	return nil
}

func (f *flow) doAll(ctx context.Context, calls []call) error {
	for _, c := range calls {
		if err := f.do(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

func (f *flow) caught(step string, err error) map[string]any {
	failed, ok := errors.AsType[*stint.ChildError](err)
	if !ok {
		return map[string]any{"failed": step}
	}
	failures := map[int]string{}
	for i, failure := range failed.Failures {
		failures[i] = failure.Status
	}
	return map[string]any{"failed": step, "results": f.partial, "failures": failures}
}

// deployed returns the code for this run. Each run uses up a version but the last.
func deployed(trial string) []call {
	path := trial + ".code"
	if os.Getenv("STINT_CHECK") != "" {
		path = trial + ".checked"
	}
	versions := read[[][]call](must(os.ReadFile(path)))
	if len(versions) > 1 {
		must(0, os.WriteFile(path, must(json.Marshal(versions[1:])), 0o666))
	}
	return versions[0]
}

func runFlow(ctx context.Context, g given) ([]any, error) {
	f := &flow{trial: g.Trial, known: map[string]json.RawMessage{"given": g.Given}, results: []any{}}
	f.cause = stint.Permanent(errors.New("it gives up"))
	if g.Code == nil {
		g.Code = deployed(g.Trial)
	}
	err := f.doAll(ctx, g.Code)
	return f.results, err
}

// With the argument stinttest, the program plays its input there. Otherwise it is a worker with these flags.
func main() {
	var served []stint.Served
	for name, declared := range read[map[string]struct {
		Options options
		Undoes  bool
	}](must(os.ReadFile("functions.json"))) {
		if declared.Undoes {
			undos[name] = stint.Define(name, undo, declared.Options.list()...)
			served = append(served, undos[name])
		} else {
			flows[name] = stint.Define(name, runFlow, declared.Options.list()...)
			served = append(served, flows[name])
		}
	}
	if slices.Contains(os.Args, "stinttest") {
		playInStinttest()
		return
	}
	client = must(stint.Open(""))
	must(0, stint.Serve(context.Background(), stint.Worker{Functions: served, Groups: []string{"main", "other"},
		Sessions: []stint.AnySession{chats}, Program: os.Getenv("STINT"), Flags: os.Args[1:]}))
}
