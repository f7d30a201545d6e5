// SPDX-License-Identifier: MIT

//go:build unix

package stint

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// A Worker says what [Serve] serves. Only Functions is required.
type Worker struct {
	Functions   []Served
	Groups      []string // Default: the groups of the functions.
	Concurrency int      // how many tasks run at once. Default: 10.

	// Limits has the settings of limits by their names. What an operator sets afterwards stays,
	// until the declaration changes.
	Limits map[string]Limit
	// Schedules are all schedules of the application Owner: those that it had besides are removed. Each
	// has a cronline or a period. Its id is the name of its function, unless it has the option id.
	Schedules []Task
	Owner     string

	URL     string       // as for [Open], but the worker starts the embedded Redis
	Program string       // Default: stint, from $PATH.
	Flags   []string     // further arguments of `stint worker`, such as "--shutdown", "60"
	Logger  *slog.Logger // for [Logger], and for errors outside of runs. Default: slog.Default().
}

// A Limit restricts the tasks that name it (docs/guides/limits.md). A zero field sets nothing.
type Limit struct {
	Running, Rate, Burst, Waiting, Weight int
	Per                                   time.Duration // the period of Rate
}

func (w *Worker) hello() (hello object, functions map[string]Served, err error) {
	functions, settings, limits, groups := map[string]Served{}, object{}, object{}, []string{}
	for _, f := range w.Functions {
		name, options := f.declaration()
		if functions[name] != nil {
			return nil, nil, errorf("INVALID", "two functions have the name %s", name)
		} else if options["cronline"] != nil {
			return nil, nil, errorf("INVALID", "%s has a cronline, which belongs to a task in Worker.Schedules", name)
		}
		own := maps.Clone(options)
		maps.DeleteFunc(own, func(name string, _ any) bool { return !slices.Contains(declaredOptions, name) })
		functions[name], settings[name], groups = f, own, append(groups, groupOf(options))
	}
	for name, l := range w.Limits {
		own := map[string]float64{"running": float64(l.Running), "rate": float64(l.Rate), "per": l.Per.Seconds(),
			"burst": float64(l.Burst), "waiting": float64(l.Waiting), "weight": float64(l.Weight)}
		maps.DeleteFunc(own, func(_ string, value float64) bool { return value == 0 })
		limits[name] = own
	}
	if len(w.Groups) == 0 {
		w.Groups = slices.Compact(slices.Sorted(slices.Values(groups)))
	}
	if len(functions) == 0 || len(w.Schedules) > 0 && w.Owner == "" {
		return nil, nil, errorf("INVALID", "a worker needs functions, and its schedules need an Owner")
	}
	return object{"type": "hello", "protocol": 1, "name": "Go", "concurrent": true, "large": true, "limits": limits,
		"functions": slices.Sorted(maps.Keys(functions)), "settings": settings}, functions, nil
}

// command leaves the URL out of the arguments, where ps would show its password.
func (w *Worker) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, w.Program, args...)
	if cmd.Env = os.Environ(); w.URL != "" {
		cmd.Env = append(cmd.Env, "STINT_URL="+w.URL)
	}
	return cmd
}

// start starts the program stint, and returns the socket to it. When ctx ends, it gets SIGTERM.
func (w *Worker) start(ctx context.Context) (*exec.Cmd, net.Conn, error) {
	syscall.ForkLock.RLock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fds[0])
		syscall.CloseOnExec(fds[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, nil, err
	}
	ours, theirs := os.NewFile(uintptr(fds[0]), "worker"), os.NewFile(uintptr(fds[1]), "child")
	defer ours.Close()
	defer theirs.Close()
	conn, err := net.FileConn(ours)
	if err != nil {
		return nil, nil, err
	}
	cmd := w.command(ctx, append([]string{"worker", "--attach", "3", "--log-level", "warn", "--group", strings.Join(w.Groups, ","),
		"--concurrency", strconv.Itoa(cmp.Or(w.Concurrency, 10))}, w.Flags...)...)
	cmd.Env = append(cmd.Env, "STINT_SETSID=1") // Ctrl-C is for the application.
	cmd.ExtraFiles, cmd.Stdout, cmd.Stderr = []*os.File{theirs}, os.Stdout, os.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	if err := cmd.Start(); err != nil {
		conn.Close()
		return nil, nil, fmt.Errorf("stint: Serve needs the program stint: %w", err)
	}
	return cmd, conn, nil
}

// Serve runs tasks, each on a goroutine, until the context ends or an operator ends the worker. It then
// takes no more tasks, gives the runs 30 s before it cancels them, and returns nil. The contexts of the
// runs have the values of ctx. The program stint runs beside this one, and talks to Redis.
func Serve(ctx context.Context, w Worker) error {
	w.Program, w.Logger = cmp.Or(w.Program, "stint"), cmp.Or(w.Logger, slog.Default())
	hello, functions, err := w.hello()
	if err != nil || ctx.Err() != nil {
		return err
	}
	if isChecked {
		return newSession(ctx, nil, functions, w.Logger).serveCheck(hello, w.Groups, w.Owner, w.Schedules)
	}
	serving, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	cmd, conn, err := w.start(serving)
	if err != nil {
		return err
	}
	declare, declared := make(chan string, 1), make(chan error, 1)
	go func() {
		err := w.keepSchedules(serving, declare)
		stop(err)
		declared <- err
	}()
	err = newSession(context.WithoutCancel(ctx), conn, functions, w.Logger).serve(hello, declare)
	wasStopped := serving.Err() != nil
	_ = cmd.Wait() // Its error would be that of the context.
	if status := cmd.ProcessState; !status.Success() && !(wasStopped && !status.Exited()) {
		err = errors.Join(fmt.Errorf("stint: the worker has ended with %v, and says why on stderr", status), err)
	}
	stop(nil)
	return errors.Join(<-declared, err)
}

// keepSchedules declares the schedules whenever it gets the worker's name. It repeats that until it
// succeeds, and returns an error only for schedules that are wrong.
func (w *Worker) keepSchedules(ctx context.Context, declare <-chan string) error {
	var file bytes.Buffer
	for _, t := range w.Schedules {
		line := object{"id": strings.ReplaceAll(fmt.Sprint(t.options["function"]), "/", ".")}
		maps.Copy(line, t.options)
		for _, name := range []string{"unique", "unique_for", "on_duplicate"} { // A schedule exists once by its id.
			delete(line, name)
		}
		line["args"], line["vars"], line["context"] = t.body.Args, t.body.Vars, t.body.Context // Null is absent.
		if err := json.NewEncoder(&file).Encode(line); err != nil {
			return errorf("INVALID", "the schedule %s: %v", line["id"], err)
		}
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
		for i, flag := range w.Flags { // These two hold for both commands.
			if name, _, hasValue := strings.Cut(flag, "="); name == "--namespace" || name == "--release" {
				cmd.Args = append(cmd.Args, flag)
				if !hasValue && i+1 < len(w.Flags) {
					cmd.Args = append(cmd.Args, w.Flags[i+1])
				}
			}
		}
		url, err := findURL(ctx, w.URL, w.Program)
		var said []byte
		if err == nil {
			cmd.Env = append(cmd.Env, "STINT_URL="+url, "STINT_WORKER="+name, "STINT_CHILD_FD=-1")
			cmd.Stdin = bytes.NewReader(file.Bytes())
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
