// SPDX-License-Identifier: MIT

//go:build unix

package stint

import (
	"cmp"
	"context"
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
	"sync"
	"syscall"
	"time"
)

// A Worker says what [Serve] serves. Only Functions is required.
type Worker struct {
	Functions   []Served
	Groups      []string // Default: the groups of the functions.
	Concurrency int      // how many tasks run at once. Default: 10.

	// Limits has the settings of limits by their names. Of what live workers declare, the newest is in
	// force. What an operator sets stays, until a declaration comes that Redis has not seen before.
	Limits map[string]Limit
	// Sessions are those that the functions load or store. Limits may give them further settings.
	Sessions []AnySession
	// Schedules are all schedules of the application Owner: those that it had besides are removed. Each
	// has a cronline or a period. Its id is the name of its function, unless it has the option id.
	// With nil, the worker leaves the schedules alone. An empty list removes them all.
	// Of the lists that live workers declare, the newest is in force.
	Schedules []Task
	Owner     string

	Middleware []Middleware // wraps runs and steps, and the queueing of children
	Client     *Client      // queues the children of workflows. Default: one for URL, with this Middleware.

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
	for _, s := range w.Sessions {
		if err := s.settings().declare(limits); err != nil {
			return nil, nil, err
		}
	}
	if len(w.Groups) == 0 {
		w.Groups = slices.Compact(slices.Sorted(slices.Values(groups)))
	}
	if len(functions) == 0 || len(w.Schedules) > 0 && w.Owner == "" {
		return nil, nil, errorf("INVALID", "a worker needs functions, and its schedules need an Owner")
	}
	return object{"type": "hello", "protocol": 1, "name": "Go", "concurrent": true, "large": true, "limits": limits,
		"functions": slices.Sorted(maps.Keys(functions)), "settings": settings, "sessions": len(w.Sessions) > 0}, functions, nil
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
	if w.Schedules == nil {
		w.Owner = ""
	}
	s := newLink(context.WithoutCancel(ctx), nil, functions, w.Logger)
	s.middleware, s.client = w.Middleware, sync.OnceValues(func() (*Client, error) { return w.open(s.ctx) })
	for _, one := range w.Sessions {
		s.sessions = append(s.sessions, one.settings().name)
	}
	if isChecked {
		return s.serveCheck(hello, w.Groups, w.Owner, w.Schedules)
	}
	if ownRedis.Err() != nil && w.missesOwnRedis() {
		return errNoURL
	}
	serving, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	defer context.AfterFunc(ownRedis, func() {
		if w.missesOwnRedis() {
			stop(errNoURL)
		}
	})()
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
	s.conn = conn
	err = s.serve(hello, declare)
	wasStopped := serving.Err() != nil
	_ = cmd.Wait() // Its error would be that of the context.
	if status := cmd.ProcessState; !status.Success() && !(wasStopped && !status.Exited()) {
		err = errors.Join(fmt.Errorf("stint: the worker has ended with %v, and says why on stderr", status), err)
	}
	if stop(nil); context.Cause(serving) == errNoURL {
		err = errNoURL
	}
	return errors.Join(<-declared, err)
}

var errNoURL = errorf("INVALID", "this program has a Redis of its own for NewClient, but the worker would serve "+
	"the embedded one: set Worker.URL or STINT_URL")

// missesOwnRedis says whether the worker serves the embedded Redis, while NewClient has got another one.
func (w *Worker) missesOwnRedis() bool {
	if cmp.Or(w.flag("--url"), w.flag("--config"), w.URL, os.Getenv("STINT_URL")) != "" {
		return false
	}
	embedded, _ := findURL(context.Background(), "", w.Program)
	return embedded == "" || embedded != context.Cause(ownRedis).Error()
}

// flag returns the last value that Flags has for a name.
func (w *Worker) flag(name string) (value string) {
	for i, flag := range w.Flags {
		if text, ok := strings.CutPrefix(flag, name+"="); ok {
			value = text
		} else if flag == name && i+1 < len(w.Flags) {
			value = w.Flags[i+1]
		}
	}
	return value
}

// open returns the client for children, which lasts as long as ctx.
func (w *Worker) open(ctx context.Context) (*Client, error) {
	if w.Client != nil {
		return w.Client, nil
	}
	url, err := findURL(ctx, cmp.Or(w.flag("--url"), w.URL), w.Program)
	if err != nil {
		return nil, err
	}
	c, err := Open(url)
	if err == nil {
		c.namespace, c.Middleware = cmp.Or(w.flag("--namespace"), c.namespace), w.Middleware
		context.AfterFunc(ctx, func() { c.Close() })
	}
	return c, err
}
