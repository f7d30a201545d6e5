// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"fmt"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
)

// isChecked says that `stint check` has started this process, which then changes nothing in Redis
// (worker/PROTOCOL.md, Checks).
var isChecked = os.Getenv("STINT_CHECK") == "1"

// checkArguments answers the frame "check".
func (s *link) checkArguments(f frame) error {
	answer := object{"type": "done"}
	if err := s.functions[f.Task.Function].check(f.Task.Args, f.Task.Vars); err != nil {
		answer = failure(err)
	}
	answer["run"] = f.Run
	return s.send(answer)
}

// serveCheck serves `stint check`, and then ends the process, so that nothing behind Serve runs.
func (s *link) serveCheck(hello object, groups []string, owner string, schedules []Task) error {
	owners, tasks := object{}, []object{}
	for _, t := range schedules {
		id, ok := t.options["id"].(string)
		if !ok {
			id = strings.ReplaceAll(fmt.Sprint(t.options["function"]), "/", ".")
		}
		tasks = append(tasks, object{"id": id, "group_name": groupOf(t.options), "function": t.options["function"],
			"args": t.body.Args, "vars": t.body.Vars})
	}
	if owner != "" {
		owners[owner] = tasks
	}
	named := []string{}
	for _, name := range slices.Sorted(maps.Keys(s.functions)) {
		_, options := s.functions[name].declaration()
		named = append(named, groupOf(options))
	}
	hello["check"], hello["came_to"], hello["groups"], hello["named_groups"] = owners, true, groups, named
	conn, err := net.FileConn(os.NewFile(3, "check"))
	if err != nil {
		return err
	}
	s.conn = conn
	if err := s.serve(hello, nil); err != nil {
		return err
	}
	os.Exit(0)
	return nil
}

// fcall calls a function of Redis. During a check, Redis refuses those that write.
func (c *Client) fcall(ctx context.Context, function, key string, args ...any) (string, error) {
	if isChecked {
		return c.redis.FCallRO(ctx, "stint_"+function, []string{key}, args...).Text()
	}
	return c.redis.FCall(ctx, "stint_"+function, []string{key}, args...).Text()
}
