// SPDX-License-Identifier: MIT

//go:build unix

package stinttest_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"stint.invalid/stint"
	"stint.invalid/stint/stinttest"
)

var (
	client  *stint.Client
	refunds = make(chan string, 10)
)

func respond(history []string) string { return fmt.Sprint(len(history)) }

func refund(data string) error {
	refunds <- data
	return nil
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// The recipe of guides begins.

var chats = stint.NewSession[[]string]("chat", 30*24*time.Hour)

var onMessage = stint.Define("on_message", func(ctx context.Context, text string) (string, error) {
	history, err := chats.Load(ctx)
	if err != nil {
		return "", err
	}
	reply := respond(append(history, text))
	return reply, chats.Store(ctx, append(history, text, reply))
}, stint.WithRetryFailed(3), stint.WithRetryDelay(2*time.Second))

// The recipe ends.

// The recipe of reference begins.

type Payment struct{ Workflow, Data, Gone string }

var payments = stint.NewSession[Payment]("payment", 30*24*time.Hour)

var meet = stint.Define("meet", func(ctx context.Context, news Payment) (any, error) {
	old, err := payments.Load(ctx)
	known := Payment{cmp.Or(old.Workflow, news.Workflow), cmp.Or(old.Data, news.Data), cmp.Or(old.Gone, news.Gone)}
	if err != nil || known == old { // It has come twice.
		return nil, err
	} else if known.Data != "" && known.Gone != "" {
		err = refund(known.Data)
	} else if known.Data != "" && known.Workflow != "" {
		err = client.Job("", known.Workflow).SignalOnce(ctx, "paid", known.Data, "paid")
		if errors.Is(err, stint.ErrState) || errors.Is(err, stint.ErrNotFound) { // Gone follows.
			err = nil
		}
	}
	return nil, cmp.Or(err, payments.Store(ctx, known))
}, stint.WithRetryFailed(10))

// The recipe ends.

func TestTheManualHasTheRecipes(t *testing.T) {
	for _, folder := range []string{"guides", "reference"} {
		_, recipe, _ := strings.Cut(string(must(os.ReadFile("session_test.go"))), "// The recipe of "+folder+" begins.\n\n")
		recipe, _, _ = strings.Cut(recipe, "\n// The recipe ends.")
		if page := must(os.ReadFile("../../../docs/" + folder + "/sessions.md")); recipe == "" || !strings.Contains(string(page), recipe) {
			t.Error("the page has another recipe:", folder)
		}
	}
}

func TestCallHasSessions(t *testing.T) {
	run := stinttest.Run{Sessions: map[string]any{"chat/42": []string{"a", "1"}}}
	must(stinttest.Call(t, &run, onMessage, "b", stint.WithLimits("chat/42")))
	if text := string(run.Sessions["chat/42"].(json.RawMessage)); text != `["a","1","b","3"]` {
		t.Fatal(text)
	}
}

func TestSessionsOnAWorker(t *testing.T) {
	ctx := t.Context()
	wait := stint.Define("wait", func(ctx context.Context, _ struct{}) (string, error) {
		return stint.WaitFor[string](ctx, "paid", stint.Forever)
	})
	client = stinttest.Start(t, stint.Worker{Functions: []stint.Served{onMessage, meet, wait}, Sessions: []stint.AnySession{chats, payments}})
	client.Timeout = time.Minute
	must(onMessage.Queue(ctx, client, "a", stint.WithLimits("chat/ü b")))
	must(must(onMessage.Queue(ctx, client, "b", stint.WithLimits("chat/ü b"))).Wait(ctx))
	if got := must(chats.Get(ctx, client, "ü b")); !slices.Equal(got, []string{"a", "1", "b", "3"}) || must(chats.Get(ctx, client, "7")) != nil {
		t.Fatal(got)
	}
	// w tells the workflow, h is the webhook, s stops the workflow, and g is its undo.
	for _, events := range []string{"wh", "hw", "hhw", "whh", "wsgh", "wshg", "wshgh", "shwg"} {
		job := must(wait.Queue(ctx, client, struct{}{}))
		for _, event := range events {
			if news, ok := map[rune]Payment{'w': {Workflow: job.ID}, 'h': {Data: events}, 'g': {Gone: "yes"}}[event]; ok {
				must(must(meet.Queue(ctx, client, news, stint.WithLimits("payment/"+events))).Wait(ctx))
			} else {
				must(0, job.Act(ctx, stint.Stop))
			}
		}
		got, err := job.Wait(ctx)
		if err != nil && len(refunds) > 0 {
			got = <-refunds
		}
		if got != events || len(refunds) > 0 {
			t.Fatal(events, got, err, len(refunds))
		}
	}
}
