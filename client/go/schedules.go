// SPDX-License-Identifier: MIT

//go:build unix

package stint

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"strings"
	"time"
)

// scheduleLines returns tasks as the program stint reads schedules.
func scheduleLines(tasks ...Task) ([]byte, error) {
	var file []byte
	for _, t := range tasks {
		line := object{"id": strings.ReplaceAll(t.Function(), "/", ".")}
		maps.Copy(line, t.options)
		for _, name := range []string{"unique", "unique_for", "on_duplicate"} { // A schedule exists once by its id.
			delete(line, name)
		}
		line["args"], line["vars"], line["context"] = t.body.Args, t.body.Vars, t.body.Context // Null is absent.
		text, err := marshal(line, 2*argsBytesMax)
		if err != nil {
			return nil, errorf("INVALID", "the schedule %s: %v", line["id"], err)
		}
		file = append(append(file, text...), '\n')
	}
	return file, nil
}

// Schedule declares one schedule: it creates the task, or changes the one with that id if it differs. The
// task has a cronline or a period, and its id is the name of its function unless it has the option id.
// Schedule returns "created", "changed", "unchanged" or "restarted". It runs the program stint from
// $PATH, and needs a client from [Open].
func (c *Client) Schedule(ctx context.Context, t Task) (string, error) {
	line, err := scheduleLines(t)
	if err != nil {
		return "", err
	} else if isChecked {
		return "unchanged", nil
	} else if c.url == "" {
		return "", errorf("INVALID", "Schedule needs a client from Open, because the program stint needs a URL")
	}
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, "stint", "queue-task", "--file", "-", "--replace", "--json", "--namespace", c.namespace)
	cmd.Env, cmd.Stdin, cmd.Stderr = append(os.Environ(), "STINT_URL="+c.url), bytes.NewReader(line), &said
	out, err := cmd.Output()
	var answer struct{ Declared string }
	if err == nil {
		err = json.Unmarshal(out, &answer)
	}
	if err != nil {
		code := cmp.Or(map[int]string{-1: "UNKNOWN", 2: "INVALID", 3: "UNKNOWN"}[cmd.ProcessState.ExitCode()], "STATE")
		return "", &Error{code, cmp.Or(strings.TrimSpace(said.String()), err.Error()), cmp.Or(ctx.Err(), err)}
	}
	return answer.Declared, nil
}

// keepSchedules declares the schedules whenever it gets the worker's name. It repeats that until it
// succeeds, and returns an error only for schedules that are wrong.
func (w *Worker) keepSchedules(ctx context.Context, declare <-chan string) error {
	file, err := scheduleLines(w.Schedules...)
	if err != nil {
		return err
	}
	var name string
	var again <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil
		case name = <-declare:
		case <-again:
		}
		if again = nil; w.Owner == "" {
			continue
		}
		cmd := w.command(ctx, "schedules", "sync", "-", "--owner", w.Owner, "--keep-newer", "--allow-empty")
		for _, flag := range []string{"--namespace", "--release"} { // These two hold for both commands.
			if value := w.flag(flag); value != "" {
				cmd.Args = append(cmd.Args, flag, value)
			}
		}
		url, err := findURL(ctx, cmp.Or(w.flag("--url"), w.URL), w.Program)
		var said []byte
		if err == nil {
			cmd.Env = append(cmd.Env, "STINT_URL="+url, "STINT_WORKER="+name, "STINT_CHILD_FD=-1")
			cmd.Stdin = bytes.NewReader(file)
			said, err = cmd.CombinedOutput()
		}
		if cmd.ProcessState.ExitCode() == 2 {
			return errorf("INVALID", "Worker.Schedules: %s", bytes.TrimSpace(said))
		} else if err != nil && ctx.Err() == nil {
			w.Logger.Error("stint: the schedules are declared later", "error", err, "text", string(said))
			again = time.After(10 * time.Second)
		}
	}
}
