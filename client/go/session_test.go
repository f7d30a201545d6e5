// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

func TestSessionsInAGroupWithParts(t *testing.T) {
	f := begin(t)
	counts, undeclared := NewSession[int](f.group, Forever, f.in), NewSession[int]("undeclared", Forever)
	add := Define("add", func(ctx context.Context, n int) (none, error) {
		return none{}, counts.Store(ctx, must(counts.Load(ctx))+n)
	}, f.in)
	ignores := Define("ignores", func(ctx context.Context, _ none) (none, error) {
		_ = undeclared.Store(ctx, 1)
		return none{}, nil
	}, f.in)
	f.stint("group", f.group, "--parts", "3")
	f.serve(Worker{Sessions: []AnySession{counts}}, add, ignores)
	for key := range 6 {
		limit := WithLimits(fmt.Sprint(f.group, "/", key))
		must(add.Queue(f.ctx, f.c, 10, limit))
		must(call(f, add, key, limit))
		equal(t, must(counts.Get(f.ctx, f.c, fmt.Sprint(key))), 10+key)
	}
	_, err := call(f, ignores, none{})
	equal(t, strings.Contains(fmt.Sprint(err), "missing in Worker.Sessions"), true)
	for _, w := range []Worker{
		{Sessions: []AnySession{NewSession[int]("a", 0)}},
		{Sessions: []AnySession{NewSession[int]("a", Forever, WithPriority(1))}},
		{Sessions: []AnySession{undeclared}, Limits: map[string]Limit{"undeclared": {Running: 2}}},
	} {
		w.Functions = []Served{add}
		is(t, Serve(f.ctx, w), ErrInvalid)
	}
}
