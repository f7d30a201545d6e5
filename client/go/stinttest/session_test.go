// SPDX-License-Identifier: MIT

//go:build unix

package stinttest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"stint.invalid/stint"
)

var client *stint.Client

const idle = 100 * time.Millisecond

func respond(_ context.Context, history []string) (string, error) {
	return "re " + history[len(history)-1], nil
}

// The recipe begins.

type Message struct{ Key, Text, From string }

// send returns false if the task has ended.
func send(ctx context.Context, id, name string, data any) (bool, error) {
	err := client.Job("", id).Signal(ctx, name, data)
	if errors.Is(err, stint.ErrState) || errors.Is(err, stint.ErrNotFound) {
		return false, nil
	}
	return true, err
}

var chat = stint.Define("chat", func(ctx context.Context, key string) ([]string, error) {
	var history []string
	for last := ""; ; {
		m, err := stint.WaitFor[Message](ctx, "message", idle)
		if errors.Is(err, stint.ErrNoSignal) {
			return history, nil
		} else if err != nil {
			return nil, err
		} else if m.From == last { // A step that runs again sends its signal again.
			continue
		}
		last, history = m.From, append(history, m.Text)
		reply, err := stint.Step(ctx, "respond", func(ctx context.Context) (string, error) { return respond(ctx, history) })
		if err == nil {
			_, err = stint.Step(ctx, "reply", func(ctx context.Context) (bool, error) { return send(ctx, m.From, "reply", reply) })
		}
		if err != nil {
			return nil, err
		}
		history = append(history, reply)
	}
}, stint.WithRetryFailed(3))

var tell = stint.Define("tell", func(ctx context.Context, m Message) (string, error) {
	m.From = stint.RunOf(ctx).ID
	for range 3 {
		id, err := stint.Step(ctx, "start", func(ctx context.Context) (string, error) {
			job, err := chat.Queue(ctx, client, m.Key, stint.WithUniqueKey("chat/"+m.Key))
			if err != nil {
				return "", err
			}
			_, err = send(ctx, job.ID, "message", m)
			return job.ID, err
		})
		for wait := time.Second; err == nil && wait > 0; wait = min(2*wait, time.Minute) {
			wait, err = stint.Step(ctx, "look", func(ctx context.Context) (time.Duration, error) {
				s, err := chat.Job(client, id).Status(ctx)
				if errors.Is(err, stint.ErrNotFound) {
					return 0, nil
				} else if s.Status == "QUEUED" || s.Status == "ASSIGNED" || s.Status == "RUNNING" {
					return wait, nil
				}
				return 0, err
			})
			if reply, err := stint.WaitFor[string](ctx, "reply", wait); !errors.Is(err, stint.ErrNoSignal) {
				return reply, err
			}
		}
		if err != nil {
			return "", err
		}
	}
	return "", stint.Permanent(errors.New("three sessions have ended without a reply"))
}, stint.WithRetryFailed(5))

// The recipe ends.

func TestTheGuideHasTheSession(t *testing.T) {
	source, _ := os.ReadFile("session_test.go")
	_, recipe, _ := strings.Cut(string(source), "// The recipe begins.\n\n")
	recipe, _, _ = strings.Cut(recipe, "\n// The recipe ends.")
	page, err := os.ReadFile("../../../docs/guides/sessions.md")
	if err != nil || recipe == "" || !strings.Contains(string(page), recipe) {
		t.Fatal("the guide has another recipe", err)
	}
}

func TestASessionAnswersEachMessage(t *testing.T) {
	client = Start(t, stint.Worker{Functions: []stint.Served{chat, tell}, Limits: map[string]stint.Limit{"chat": {Running: 1}}})
	client.Timeout = time.Minute
	for i := range 8 {
		text := fmt.Sprint(i)
		job, err := tell.Queue(t.Context(), client, Message{Key: "a", Text: text}, stint.WithLimits("chat/a"))
		if err != nil {
			t.Fatal(err)
		}
		if reply, err := job.Wait(t.Context()); reply != "re "+text {
			t.Fatal(reply, err)
		}
		time.Sleep(idle * time.Duration(i) / 5) // The next one comes before, at or after the session's end.
	}
}
