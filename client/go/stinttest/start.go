// SPDX-License-Identifier: MIT

//go:build unix

package stinttest

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"stint.invalid/stint"
)

// Start starts a private Redis with these workers, and returns a client for it. All ends with the test.
// It needs the programs stint and redis-server. Time is real there, so sleeps and retries take as long as
// they say.
func Start(t testing.TB, workers ...stint.Worker) *stint.Client {
	t.Helper()
	home, err := os.MkdirTemp("", "stint") // The path of t.TempDir may be too long for a socket.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(home) })
	run := func(args ...string) string {
		t.Helper()
		var said strings.Builder
		cmd := exec.Command(cmp.Or(append(workers, stint.Worker{})[0].Program, "stint"), args...)
		cmd.Env = slices.DeleteFunc(os.Environ(), func(setting string) bool { return strings.HasPrefix(setting, "STINT_URL=") })
		cmd.Env, cmd.Stderr = append(cmd.Env, "STINT_HOME="+home), &said
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("stint %s: %v: %s", args[0], err, &said)
		}
		return strings.TrimSpace(string(out))
	}
	url := run("embedded", "start")
	t.Cleanup(func() { run("embedded", "stop") })
	run("library", "load", "--url", url)
	client, err := stint.Open(url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	for _, w := range workers {
		ctx, stop := context.WithCancel(context.Background())
		done := make(chan struct{})
		w.URL, w.Client, w.Flags = url, nil, slices.Concat([]string{"--shutdown", "1"}, w.Flags)
		go func() {
			defer close(done)
			if err := stint.Serve(ctx, w); err != nil {
				t.Errorf("the worker: %v", err)
				client.Close() // The test would wait in vain.
			}
		}()
		t.Cleanup(func() { stop(); <-done })
	}
	return client
}
