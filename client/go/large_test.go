// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

func TestLargeValues(t *testing.T) {
	for _, keys := range []string{"", "../../tests/vectors/seal.keys"} {
		t.Run(keys, func(t *testing.T) {
			if keys != "" {
				t.Setenv("STINT_KEY_FILE", must(filepath.Abs(keys)))
			}
			c, group := must(Open("")), "g"+rand.Text()[:8] // begin would forbid Setenv.
			defer c.Close()
			f, text := fixture{t, t.Context(), c, group, WithGroup(group)}, strings.Repeat("é\"😀", 100_000)
			write := func(context.Context) (string, error) { return text, nil }
			size := Define("size", func(ctx context.Context, b Blob[string]) (int, error) {
				value, err := b.Get(ctx, c)
				return len(value), err
			}, f.in)
			keep := Define("keep", func(ctx context.Context, _ int) (Blob[string], error) {
				return StepBlob(ctx, "keep", write)
			}, f.in)
			replay := Define("replay", func(ctx context.Context, _ int) (string, error) {
				value := must(Step(ctx, "write", write))
				return value, Sleep(ctx, "rest", 50*time.Millisecond)
			}, f.in)
			f.serve(Worker{}, size, keep, replay)
			equal(t, must(call(f, replay, 0)) == text, true)

			job := must(keep.Queue(t.Context(), c, 0))
			blob := must(job.Wait(t.Context()))
			equal(t, must(call(f, size, blob)), len(text))
			f.stint("delete-task", job.ID)
			_, err := blob.Get(t.Context(), c)
			is(t, err, ErrNotFound)
		})
	}
}

// It is not parallel, because it changes the memory of the Redis that all tests share.
func TestAStepThatIsTooLargeForThisRedis(t *testing.T) {
	c, group := must(Open("")), "g"+rand.Text()[:8]
	defer c.Close()
	server, isSingle := c.redis.(*redis.Client)
	if !isSingle {
		t.Skip("CONFIG SET would reach only one node")
	}
	must(server.ConfigSet(t.Context(), "maxmemory", "32mb").Result())
	defer server.ConfigSet(t.Context(), "maxmemory", "0")
	f := fixture{t, t.Context(), c, group, WithGroup(group)}
	write := func(context.Context) (string, error) { return strings.Repeat("x", 4200<<10), nil }
	child := Define("child", func(ctx context.Context, _ int) (string, error) { return write(ctx) }, f.in)
	flow := Define("flow", func(ctx context.Context, _ int) (refused []bool, _ error) {
		note := func(_ any, err error) {
			failed, ok := errors.AsType[*StepError](err)
			refused = append(refused, ok && strings.HasSuffix(failed.Message, "more memory"))
		}
		must(Step(ctx, "first", write))
		note(Step(ctx, "step", write))
		note(StepBlob(ctx, "blob", write))
		note(Call(ctx, "call", child, 0))
		return refused, Sleep(ctx, "rest", 10*time.Millisecond)
	}, f.in)
	defer f.serve(Worker{}, child, flow)()
	equal(t, must(call(f, flow, 0)), []bool{true, true, true})
}
