// SPDX-License-Identifier: MIT

// asynq. Its worker polls, and so does a client that waits for a result. The
// words between the programs are described in turns.py.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hibiken/asynq"
	"golang.org/x/sys/unix"
)

const (
	poll        = time.Millisecond
	concurrency = 32
	producers   = 32
)

var (
	redis   = asynq.RedisClientOpt{Network: "unix", Addr: os.Args[1], PoolSize: 64}
	what    = os.Args[2]
	tasks   = must(strconv.Atoi(os.Args[3]))
	filling = strings.Repeat("x", 80)
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func now() int64 {
	var t unix.Timespec
	check(unix.ClockGettime(unix.CLOCK_MONOTONIC, &t))
	return t.Nano()
}

func task(stamp int64) *asynq.Task {
	return asynq.NewTask("noop", fmt.Appendf(nil, "%020d%s", stamp, filling))
}

func answer(start int64, late []float64) {
	check(json.NewEncoder(os.Stdout).Encode(map[string]any{
		"tasks": tasks, "seconds": float64(now()-start) / 1e9, "late_ms": late}))
}

func queue(client *asynq.Client) {
	var all sync.WaitGroup
	start := now()
	for first := range producers {
		all.Go(func() {
			for i := first; i < tasks; i += producers {
				must(client.Enqueue(task(0)))
			}
		})
	}
	all.Wait()
	answer(start, nil)
}

func send(client *asynq.Client) {
	var late []float64
	inspector := asynq.NewInspector(redis)
	gap := int64(1e9 / must(strconv.ParseFloat(os.Args[4], 64)))
	start := now()
	at := start
	for range tasks {
		time.Sleep(time.Duration(at + gap - now()))
		at = now()
		if what == "send" {
			must(client.Enqueue(task(at)))
			continue
		}
		info := must(client.Enqueue(task(at), asynq.Retention(time.Minute)))
		for len(must(inspector.GetTaskInfo(info.Queue, info.ID)).Result) == 0 {
			time.Sleep(poll)
		}
		late = append(late, float64(now()-at)/1e6)
	}
	answer(start, late)
}

func work() {
	var (
		lock  sync.Mutex
		n     int
		start int64
		late  []float64
		word  string
	)
	handle := func(_ context.Context, t *asynq.Task) error {
		at := now()
		if what == "serve" {
			must(t.ResultWriter().Write([]byte("1")))
		}
		lock.Lock()
		defer lock.Unlock()
		if what == "listen" {
			sent := must(strconv.ParseInt(string(t.Payload()[:20]), 10, 64))
			late = append(late, float64(at-sent)/1e6)
		}
		if n++; n == 1 {
			start = at
		}
		if n == tasks {
			answer(start, late)
		}
		return nil
	}
	server := asynq.NewServer(redis, asynq.Config{
		Concurrency: concurrency, TaskCheckInterval: poll, LogLevel: asynq.ErrorLevel})
	fmt.Println("ready")
	must(fmt.Scanln(&word))
	check(server.Run(asynq.HandlerFunc(handle)))
}

func main() {
	switch what {
	case "queue":
		queue(asynq.NewClient(redis))
	case "send", "ask":
		send(asynq.NewClient(redis))
	default:
		work()
	}
}
