// SPDX-License-Identifier: MIT

// The package for Go in bench/gaps. gaps_table.py has the protocol. With the
// argument "work", it is the worker.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"log"
	"maps"
	"os"
	"slices"
	"strings"

	"stint.invalid/stint"
)

var ctx = context.Background()

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func length[T any](things iter.Seq2[T, error]) (n int) {
	for _, err := range things {
		n += must(1, err)
	}
	return n
}

func one[T any](_ T, err error) int { return must(1, err) }

func define(name string, work func(context.Context, any) error) stint.Served {
	return stint.Define(name, func(ctx context.Context, value any) (any, error) {
		return nil, work(ctx, value)
	}, stint.WithGroup("work"))
}

func steps(ctx context.Context, value any, options ...stint.Option) error {
	for range 10 {
		must(stint.Step(ctx, "step", func(context.Context) (any, error) { return value, nil }, options...))
	}
	return nil
}

func work() error {
	echo := stint.Define("echo", func(_ context.Context, value any) (any, error) { return value, nil }, stint.WithGroup("work"))
	return stint.Serve(ctx, stint.Worker{Concurrency: 32, Program: os.Getenv("STINT"), Functions: []stint.Served{
		echo,
		stint.Define("large", func(_ context.Context, value any) ([]any, error) {
			return slices.Repeat([]any{value}, 40), nil
		}, stint.WithGroup("work")),
		define("fail", func(context.Context, any) error { return errors.New("on purpose") }),
		define("progress", func(ctx context.Context, _ any) error {
			for i := range 10 {
				stint.Progress(ctx, float64(10*i), "")
			}
			return nil
		}),
		define("spend", func(ctx context.Context, _ any) error { stint.Spend(ctx, "tokens", 7); return nil }),
		define("emit", func(ctx context.Context, count any) error {
			for range int(count.(float64)) {
				must(0, stint.Emit(ctx, "token"))
			}
			return nil
		}),
		define("steps", func(ctx context.Context, value any) error { return steps(ctx, value) }),
		define("limited", func(ctx context.Context, value any) error { return steps(ctx, value, stint.WithLimits("tokens")) }),
		define("call", func(ctx context.Context, value any) error {
			_, err := stint.Call(ctx, "child", echo, value)
			return err
		}),
		define("map", func(ctx context.Context, value any) error {
			_, err := stint.Map(ctx, "children", echo, slices.Repeat([]any{value}, 20))
			return err
		}),
		define("undo", func(ctx context.Context, value any) error {
			for range 3 {
				must(0, stint.Undo(ctx, "step", echo, value))
				must(stint.Step(ctx, "step", func(context.Context) (any, error) { return value, nil }))
			}
			_, err := stint.Step(ctx, "last", func(context.Context) (any, error) { return nil, errors.New("on purpose") })
			return err
		}),
		define("paused", func(ctx context.Context, value any) error {
			must(0, steps(ctx, value))
			must(stint.Call(ctx, "child", echo, value))
			_, err := stint.WaitFor[any](ctx, "never", stint.Forever)
			return err
		}),
	}})
}

func drive(c *stint.Client) {
	var (
		count  int
		nIDs   int
		arg    any
		ids    []string
		filter stint.Filter
		f      *stint.RemoteFunction[any, any]
	)
	bulk := func(options ...stint.Option) any {
		tasks := make([]stint.Task, count)
		for i := range tasks {
			tasks[i] = f.Task(arg, options...)
		}
		return must(c.QueueAll(ctx, tasks))
	}
	varied := func(option func(int) stint.Option) any {
		tasks := make([]stint.Task, count)
		for i := range tasks {
			tasks[i] = f.Task(arg, option(i))
		}
		return must(c.QueueAll(ctx, tasks))
	}
	ownID := func(int) stint.Option { nIDs++; return stint.WithID(fmt.Sprint("order-", nIDs)) }
	ownKey := func(i int) stint.Option { return stint.WithLimits(fmt.Sprint("tokens/customer-", i)) }
	calls := map[string]func() any{
		"queue":   func() any { return []string{must(f.Queue(ctx, c, arg)).ID} },
		"unique":  func() any { return []string{must(f.Queue(ctx, c, arg, stint.WithUnique(true))).ID} },
		"bulk":    func() any { return bulk() },
		"ids":     func() any { return varied(ownID) },
		"keys":    func() any { return varied(ownKey) },
		"costs":   func() any { return bulk(stint.WithLimits("tokens"), stint.WithCosts(map[string]int{"tokens": 5})) },
		"status":  func() any { return one(f.Job(c, ids[0]).Status(ctx)) },
		"result":  func() any { return one(f.Job(c, ids[0]).Wait(ctx)) },
		"load":    func() any { return one(f.Job(c, ids[0]).Wait(ctx)) },
		"results": func() any { return len(must(stint.Results[any](ctx, c, filter.Group, ids))) },
		"follow":  func() any { return length(stint.Follow[string](ctx, f.Job(c, ids[0]), 0)) },
		"signal":  func() any { return must(1, f.Job(c, ids[0]).Signal(ctx, "go", arg)) },
		"search":  func() any { return length(c.Find(ctx, filter)) },
		"act":     func() any { return must(c.Act(ctx, stint.Delete, filter)).Done },
		"remote":  func() any { return one(must(f.Queue(ctx, c, arg)).Wait(ctx)) },
	}
	in, out := bufio.NewReader(os.Stdin), json.NewEncoder(os.Stdout)
	must(0, out.Encode(map[string]any{"calls": slices.Collect(maps.Keys(calls)),
		"functions": strings.Fields("echo fail progress spend emit steps call map undo limited large paused")}))
	for {
		var call string
		var times int
		var got any
		must(fmt.Sscan(must(in.ReadString('\n')), &call, &times, &count, &filter.Function, &filter.Group))
		arg = nil
		must(0, json.Unmarshal(must(in.ReadBytes('\n')), &arg))
		ids = strings.Fields(must(in.ReadString('\n')))
		f = stint.Remote[any, any](filter.Function, stint.WithGroup(filter.Group))
		fmt.Println("ready")
		must(in.ReadString('\n'))
		for range times {
			got = calls[call]()
		}
		must(0, out.Encode(map[string]any{"got": got}))
	}
}

func main() {
	if len(os.Args) > 1 {
		must(0, work())
	} else {
		drive(must(stint.Open("")))
	}
}
