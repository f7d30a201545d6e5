// SPDX-License-Identifier: MIT

// Stint's package for Go, with the same work as asynq/main.go. The words between
// the programs are described in turns.py. $STINT is the program.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
	"stint.invalid/stint"
)

const (
	concurrency = 32
	producers   = 32
)

var (
	ctx     = context.Background()
	url     = "unix://" + os.Args[1]
	what    = os.Args[2]
	tasks   = must(strconv.Atoi(os.Args[3]))
	filling = strings.Repeat("x", 80)
	noop    = stint.Define("noop", handle, stint.WithGroup("bench"))
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func now() int64 {
	var t unix.Timespec
	must(0, unix.ClockGettime(unix.CLOCK_MONOTONIC, &t))
	return t.Nano()
}

func answer(start int64, late []float64) {
	must(0, json.NewEncoder(os.Stdout).Encode(map[string]any{
		"tasks": tasks, "seconds": float64(now()-start) / 1e9, "late_ms": late}))
}

func queueOne(client *stint.Client, stamp int64) *stint.Job[*int] {
	return must(noop.Queue(ctx, client, fmt.Sprintf("%020d%s", stamp, filling)))
}

func queue(client *stint.Client) {
	var all sync.WaitGroup
	start := now()
	for first := range producers {
		all.Go(func() {
			for i := first; i < tasks; i += producers {
				queueOne(client, 0)
			}
		})
	}
	all.Wait()
	answer(start, nil)
}

func send(client *stint.Client) {
	var late []float64
	gap := int64(1e9 / must(strconv.ParseFloat(os.Args[4], 64)))
	start := now()
	at := start
	for range tasks {
		time.Sleep(time.Duration(at + gap - now()))
		at = now()
		if job := queueOne(client, at); what == "ask" {
			must(job.Wait(ctx))
			late = append(late, float64(now()-at)/1e6)
		}
	}
	answer(start, late)
}

var seen struct {
	sync.Mutex
	n     int
	start int64
	late  []float64
}

func handle(_ context.Context, text string) (result *int, _ error) {
	at := now()
	seen.Lock()
	defer seen.Unlock()
	if what == "listen" {
		seen.late = append(seen.late, float64(at-must(strconv.ParseInt(text[:20], 10, 64)))/1e6)
	} else if what == "serve" {
		result = new(int)
	}
	if seen.n++; seen.n == 1 {
		seen.start = at
	}
	if seen.n == tasks {
		answer(seen.start, seen.late)
	}
	return result, nil
}

func main() {
	switch what {
	case "queue":
		must(exec.Command(os.Getenv("STINT"), "library", "load", "--url", url).Output())
		queue(must(stint.Open(url)))
	case "send", "ask":
		send(must(stint.Open(url)))
	default:
		fmt.Println("ready")
		must(fmt.Scanln(new(string)))
		must(0, stint.Serve(ctx, stint.Worker{Functions: []stint.Served{noop}, Concurrency: concurrency,
			URL: url, Program: os.Getenv("STINT")}))
	}
}
