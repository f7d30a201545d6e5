// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"strings"
	"testing"
	"time"
)

// The test changes maxmemory, so it has a Redis of its own.
func TestFullRedisAndFullJournal(t *testing.T) {
	t.Setenv("STINT_HOME", t.TempDir())
	f := fixture{T: t, ctx: t.Context(), group: "main", in: WithGroup("main")}
	t.Setenv("STINT_URL", f.stint("embedded", "start"))
	t.Cleanup(func() { f.stint("embedded", "stop") })
	f.c = must(Open(""))
	defer f.c.Close()

	text := strings.Repeat("x", 200<<10)
	write := func(context.Context) (string, error) { return text, nil }
	child := Define("child", func(ctx context.Context, _ int) (string, error) { return write(ctx) }, f.in)
	flow := Define("flow", func(ctx context.Context, n int) (bool, error) {
		isWhole := true
		for range n { // The last ones become large values.
			isWhole = must(Step(ctx, "page", write)) == text && isWhole
		}
		must(Step(ctx, "fill", func(ctx context.Context) (string, error) {
			return f.c.redis.ConfigSet(ctx, "maxmemory", "12mb").Result()
		}))
		isWhole = must(Call(ctx, "child", child, 0)) == text && isWhole
		return isWhole, Sleep(ctx, "rest", time.Millisecond)
	}, f.in)
	f.serve(Worker{}, flow, child)
	equal(t, must(call(f, flow, 86)), true)
}
