// SPDX-License-Identifier: MIT

// These tests need the program stint on $PATH, and a Redis in $STINT_URL that has its functions.
// tests/system/clients/test_go.sh runs them on a single Redis, and with encryption on a cluster.
package stint

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

type none = struct{}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func equal(t *testing.T, got, wanted any) {
	t.Helper()
	if !reflect.DeepEqual(got, wanted) {
		t.Errorf("got %.300v, wanted %.300v", fmt.Sprintf("%#v", got), fmt.Sprintf("%#v", wanted))
	}
}

func is(t *testing.T, err, wanted error) {
	t.Helper()
	if !errors.Is(err, wanted) {
		t.Errorf("got the error %v, wanted %v", err, wanted)
	}
}

// A fixture has a client and a group of its own.
type fixture struct {
	*testing.T
	ctx   context.Context
	c     *Client
	group string
	in    Option
}

func begin(t *testing.T) fixture {
	t.Parallel()
	c, group := must(Open("")), "g"+rand.Text()[:8]
	c.Timeout = time.Minute
	t.Cleanup(func() { c.Close() })
	return fixture{t, t.Context(), c, group, WithGroup(group)}
}

// serve returns a function that ends the worker.
func (f fixture) serve(w Worker, functions ...Served) func() {
	ctx, stop := context.WithCancel(f.ctx)
	done := make(chan none)
	w.Functions, w.Flags = functions, append(w.Flags, "--heartbeat", "10", "--log-level", "error")
	go func() { must(0, Serve(ctx, w)); close(done) }()
	end := sync.OnceFunc(func() { stop(); <-done })
	f.Cleanup(end)
	return end
}

func (f fixture) stint(args ...string) string {
	var said strings.Builder
	cmd := exec.Command("stint", args...)
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		f.Fatalf("stint %v: %s", args, &said)
	}
	return strings.TrimSpace(string(out))
}

func until(isThere func() bool) {
	for !isThere() {
		time.Sleep(20 * time.Millisecond)
	}
}

func call[A, R any](f fixture, function *Function[A, R], arg A, options ...Option) (R, error) {
	return must(function.Queue(f.ctx, f.c, arg, options...)).Wait(f.ctx)
}

func echo[T any](_ context.Context, value T) (T, error) { return value, nil }

func TestArgumentsAndResults(t *testing.T) {
	type size struct{ Width int64 }
	f := begin(t)
	one, all, large := Define("one", echo[size], f.in), Define("all", echo[Args], f.in), Define("large", echo[[]size], f.in)
	f.serve(Worker{}, one, all, large)
	equal(t, must(call(f, one, size{1<<53 + 1})), size{1<<53 + 1})
	mixed := Args{"ü<", true, 7.0, 0.30000000000000004, int64(1<<53 + 1), 1e19, float64(1 << 60), object{"n": []any{int64(-1 << 62)}}}
	equal(t, must(call(f, all, mixed)), mixed)
	_, err := must(Remote[Vars, size]("one", f.in).Queue(f.ctx, f.c, Vars{"width": 3, "dry_run": true})).Wait(f.ctx)
	equal(t, strings.Contains(fmt.Sprint(err), `no field for the named argument "dry_run"`), true)
	equal(t, must(must(Remote[Args, size]("one", f.in).Queue(f.ctx, f.c, Args{Vars{"width": 3, "old": 1}})).Wait(f.ctx)), size{3})
	equal(t, must(call(f, large, make([]size, 7000))), make([]size, 7000))
	equal(t, must(must(Remote[Vars, size]("one", f.in).Queue(f.ctx, f.c, Vars{"width": 3})).Wait(f.ctx)), size{3})
	equal(t, f.stint("queue-task", "one", "--group", f.group, "--args", `[{"width": 4}]`, "--wait"), `{"Width":4}`)
	for _, wrong := range []Args{{"text"}, {size{}, size{}}} {
		_, err := must(Remote[Args, size]("one", f.in).Queue(f.ctx, f.c, wrong, WithRetryFailed(-1))).Wait(f.ctx)
		is(t, err, ErrFailed)
	}
}

func TestManyCallersInParts(t *testing.T) {
	f := begin(t)
	f.stint("group", f.group, "--parts", "3")
	same := Define("same", echo[int], f.in)
	f.serve(Worker{}, same)
	var callers sync.WaitGroup
	for i := range 200 {
		callers.Go(func() {
			options := [][]Option{nil, {WithID(fmt.Sprint(i))}, {WithUnique(true)}, {WithPriority(101)}}[i%4]
			if job, err := same.Queue(f.ctx, f.c, i, options...); i%4 == 3 {
				is(t, err, ErrInvalid)
			} else {
				equal(t, must(must(job, err).Wait(f.ctx)), i)
			}
		})
	}
	callers.Wait()
}

func TestQueueAll(t *testing.T) {
	f := begin(t)
	f.stint("group", f.group, "--parts", "2")
	same, other := Define("same", echo[int], f.in), WithGroup(f.group+"b")
	var tasks []Task
	for i := range 600 {
		tasks = append(tasks, same.Task(i, WithBatch(f.group)))
	}
	tasks = append(tasks, same.Task(600, WithID("parent"), other), same.Task(601, WithDependsOn(f.group+"b/parent")),
		same.Task(602, WithAfterBatch(f.group)))
	ids := must(f.c.QueueAll(f.ctx, tasks))
	must(0, f.c.CloseBatch(f.ctx, f.group))
	is(t, f.c.CloseBatch(f.ctx, f.group+"b"), ErrNotFound)
	f.serve(Worker{Groups: []string{f.group, f.group + "b"}}, same)
	for i, result := range must(Results[int](f.ctx, f.c, f.group, ids[:600])) {
		equal(t, result, i)
	}
	before, err := Results[int](f.ctx, f.c, f.group, []string{ids[7], "nowhere", ids[8]})
	equal(t, before, []int{7})
	is(t, err, ErrNotFound)
	for _, i := range []int{602, 601, 599, 300, 0} {
		equal(t, must(same.Job(f.c, ids[i]).Wait(f.ctx)), i)
	}
	ids, err = f.c.QueueAll(f.ctx, []Task{same.Task(1, other), same.Task(1, WithID("parent"), other)})
	is(t, err, ErrExists)
	equal(t, ids, []string{"", ""})
}

func TestResultsStopAtTheFirstTaskWithoutOne(t *testing.T) {
	f := begin(t)
	same := Define("same", echo[int], f.in)
	ids := must(f.c.QueueAll(f.ctx, []Task{same.Task(0), same.Task(1)}))
	must(0, f.c.Job(f.group, ids[0]).Act(f.ctx, Stop))
	ctx, cancel := context.WithTimeout(f.ctx, 30*time.Second)
	defer cancel()
	_, err := Results[int](ctx, f.c, f.group, []string{ids[0], "nowhere", ids[1]})
	is(t, err, ErrStopped)
	_, err = Results[int](ctx, f.c, f.group, []string{"nowhere", ids[0], ids[1]})
	is(t, err, ErrNotFound)
	equal(t, ctx.Err(), nil) // It has not waited for the task behind the missing one.
}

func TestLostResult(t *testing.T) {
	f := begin(t)
	same := Define("same", echo[json.RawMessage], f.in)
	f.serve(Worker{}, same)
	for _, v := range vectors[struct {
		Result json.RawMessage
		Lost   string
	}](t, "results.json") {
		if _, err := call(f, same, v.Result); v.Lost == "" {
			must(0, err)
		} else {
			is(t, err, ErrInvalid)
			equal(t, strings.HasSuffix(fmt.Sprint(err), v.Lost), true)
		}
	}
}

func TestMarkedResult(t *testing.T) {
	text := json.RawMessage(`{"n": 1, "client": {"apiKey": "(not stored)"}}`)
	equal(t, must(readResult[struct{ N int }]("id", text)).N, 1)
	_, err := readResult[struct{ Client struct{ APIKey string } }]("id", text)
	is(t, err, ErrInvalid)
	_, err = readResult[struct{ AuthToken string }]("id", json.RawMessage(`{"authToken":"(not stored)"}`))
	is(t, err, ErrInvalid)
}

func TestOptions(t *testing.T) {
	f := begin(t)
	later := Remote[Args, any]("later", f.in, WithStartIn(time.Hour))
	first := must(later.Queue(f.ctx, f.c, Args{1.5, "a"}, WithUnique(true), WithTags("x"), WithContext(object{"a": 1})))
	equal(t, f.stint("queue-task", "later", "--group", f.group, "--unique", "--args", `[1.5, "a"]`), first.ID)
	second := must(later.Queue(f.ctx, f.c, Args{1.5, "a"}, WithUnique(true)))
	equal(t, []any{first.IsDuplicate, second.IsDuplicate, second.ID}, []any{false, true, first.ID})
	s := must(first.Status(f.ctx))
	equal(t, []any{s.Status, s.Tags, s.Locked != ""}, []any{"QUEUED", []string{"x"}, os.Getenv("STINT_KEY_FILE") != ""})
	equal(t, strings.Contains(f.stint("task-status", f.group+"/"+first.ID, "--json"), `"context":{"a":1}`), true)

	_, err := later.Queue(f.ctx, f.c, nil, WithDurability("3"))
	is(t, err, ErrInvalid)
	_, err = later.Queue(f.ctx, f.c, nil, WithCronline("@daily"), WithTimezone("Mars/Phobos"))
	is(t, err, ErrInvalid)
	_, err = later.Queue(f.ctx, f.c, nil, WithDurability("replicas=1"))
	is(t, err, ErrUnknown)
	_, err = later.Job(f.c, "nobody").Wait(f.ctx)
	is(t, err, ErrNotFound)
	short, cancel := context.WithTimeout(f.ctx, 50*time.Millisecond)
	defer cancel()
	_, err = first.Wait(short)
	is(t, err, context.DeadlineExceeded)
}

func TestSearchAndActions(t *testing.T) {
	f := begin(t)
	f.stint("group", f.group, "--parts", "2")
	idle := Remote[int, any]("idle", f.in)
	tasks := make([]Task, 100)
	for i := range tasks {
		tasks[i] = idle.Task(i, WithTags(fmt.Sprint("t", i%2)))
	}
	job := idle.Job(f.c, must(f.c.QueueAll(f.ctx, tasks))[0])
	equal(t, must(f.c.Act(f.ctx, Stop, Filter{Group: f.group, Tag: "t0"})).Done, 50)
	_, err := job.Wait(f.ctx)
	is(t, err, ErrStopped)
	is(t, job.Act(f.ctx, Requeue), nil)
	is(t, job.Act(f.ctx, SetPriority(0)), nil)
	is(t, job.Act(f.ctx, Resume), ErrState)
	found := map[string]bool{}
	for s, err := range f.c.Find(f.ctx, Filter{Group: f.group, Status: []string{"QUEUED"}}) {
		found[must(s, err).ID] = true
	}
	equal(t, len(found), 51)
	_, err = f.c.Act(f.ctx, Delete, Filter{Group: f.group})
	is(t, err, ErrInvalid)
}

func TestStatusOfATaskWithManyValues(t *testing.T) {
	f := begin(t)
	job := must(Remote[[]string, any]("idle", f.in).Queue(f.ctx, f.c, make([]string, 300_000), WithTags("x")))
	all := []Status{must(job.Status(f.ctx))}
	for s, err := range f.c.Find(f.ctx, Filter{Group: f.group}) {
		all = append(all, must(s, err))
	}
	for _, s := range []Status{all[0], all[1]} {
		equal(t, []any{s.ID, s.Status, s.Tags, len(s.Args) > 900_000}, []any{job.ID, "QUEUED", []string{"x"}, s.Locked == ""})
	}
}

func TestMiddleware(t *testing.T) {
	f := begin(t)
	refusal := errors.New("no")
	all := []Middleware{{Queue: func(ctx context.Context, tasks []Task, next queueFunc) ([]string, error) {
		if tasks[0].Function() == "refused" {
			return nil, refusal
		}
		tasks[0] = tasks[0].WithDefaults(WithContext(object{"tenant": "acme", "own": "theirs"}))
		return next(ctx, tasks)
	}}, {Run: func(ctx context.Context, next func(context.Context) error) error {
		return fmt.Errorf("%s %s %w", RunOf(ctx).Context["tenant"], RunOf(ctx).Context["own"], next(ctx))
	}}}
	fail := Define("fail", func(context.Context, int) (any, error) { return nil, refusal }, f.in)
	f.c.Middleware = all
	f.serve(Worker{Middleware: all}, fail)
	_, err := call(f, fail, 0, WithContext(object{"own": "mine"}))
	equal(t, err.(*TaskError).Message, `"acme" "mine" no`)
	_, err = f.c.QueueAll(f.ctx, []Task{Remote[int, any]("refused").Task(0)})
	is(t, err, refusal)
}

func TestFailures(t *testing.T) {
	f := begin(t)
	fail := Define("fail", func(ctx context.Context, how string) (any, error) {
		err := fmt.Errorf("attempt %d: %w", RunOf(ctx).Attempt, os.ErrDeadlineExceeded)
		switch how {
		case "panic":
			panic("a\x00b")
		case "permanent":
			return nil, Permanent(err)
		case "unfit":
			return uint64(1 << 63), nil
		case "absurd": // None of this may end the worker.
			must(0, Emit(ctx, slices.Repeat([]float64{0.1}, valueBytesMax/4-1)))
			is(t, Emit(ctx, strings.Repeat("x", valueBytesMax)), ErrTooBig)
			Spend(ctx, "no \x00limit", 1<<62)
			Progress(ctx, math.Inf(1), strings.Repeat("ü", 40001)[1:])
			fmt.Fprint(Output(ctx), strings.Repeat("\x00ü", 2e6))
			return nil, Hold(errors.New(strings.Repeat("é", 3e6)), "no limit", Forever)
		case "name":
			return nil, Sleep(ctx, "a#\x00", 0)
		case "soon":
			return nil, RetryAfter(err, 0)
		}
		return nil, err
	}, f.in, WithRetryFailed(1), WithRetryDelay(0))
	f.serve(Worker{}, fail)
	for how, wanted := range map[string]string{"plain": "attempt 2", "panic": "panic: a", "permanent": "attempt 1", "unfit": "int64", "name": "name"} {
		job := must(Remote[string, any]("fail", f.in).Queue(f.ctx, f.c, how))
		_, err := job.Wait(f.ctx)
		if e, ok := errors.AsType[*TaskError](err); !ok || e.Status != "FAILED" || !strings.Contains(e.Message, wanted) {
			t.Errorf("%s: %v", how, err)
		}
		shown := f.stint("task-status", f.group+"/"+job.ID, "--json", "--output")
		equal(t, strings.Contains(shown, "stint_test.go"), how == "panic")
	}
	_, err := call(f, fail, "absurd", WithRetryFailed(0))
	is(t, err, ErrFailed)
	_, err = call(f, fail, "soon", WithRetryDelay(time.Hour))
	is(t, err, ErrFailed)
}

func TestCancels(t *testing.T) {
	f := begin(t)
	began, causes := make(chan none, 1), make(chan error, 1)
	hang := Define("hang", func(ctx context.Context, _ none) (none, error) {
		Progress(ctx, 40, "begun")
		began <- none{}
		<-ctx.Done()
		causes <- context.Cause(ctx)
		return none{}, ctx.Err()
	}, f.in, WithTimeout(time.Hour))
	end := f.serve(Worker{Flags: []string{"--shutdown", "0.1"}}, hang)
	_, err := call(f, hang, none{}, WithTimeout(100*time.Millisecond))
	<-began
	is(t, err, ErrTimeout)
	is(t, <-causes, ErrTimeout)

	job := must(hang.Queue(f.ctx, f.c, none{}))
	<-began
	until(func() bool {
		return strings.Contains(f.stint("task-status", f.group+"/"+job.ID, "--json"), `"percent":40`)
	})
	is(t, job.Act(f.ctx, Stop), nil)
	is(t, <-causes, ErrStopped)

	job = must(hang.Queue(f.ctx, f.c, none{}))
	<-began
	end()
	is(t, <-causes, ErrShutdown)
	equal(t, must(job.Status(f.ctx)).Status, "QUEUED")
}

func TestIgnoredTimeouts(t *testing.T) {
	f := begin(t)
	release := make(chan none)
	block := func(context.Context) (none, error) { <-release; return none{}, nil }
	deaf := Define("deaf", func(ctx context.Context, _ none) (none, error) { return block(ctx) }, f.in)
	flow := Define("flow", func(ctx context.Context, _ none) (none, error) { return Step(ctx, "deaf", block) }, f.in)
	f.serve(Worker{Concurrency: 3, Flags: []string{"--grace", "0.1"}}, deaf, flow)
	shows := func(parts ...string) func() bool {
		return func() bool {
			return slices.ContainsFunc(strings.Split(f.stint("workers", "--json"), "\n"), func(line string) bool {
				return strings.Contains(line, `"`+f.group+`"`) &&
					!slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
			})
		}
	}
	for _, function := range []*Function[none, none]{deaf, flow} {
		_, err := call(f, function, none{}, WithTimeout(time.Second))
		is(t, err, ErrTimeout)
	}
	until(shows(`"running":2`, "2 functions have not returned", "the oldest is deaf"))
	close(release)
	until(shows(`"running":0`, `"troubles":[]`))
}

func TestDeclarations(t *testing.T) {
	f := begin(t)
	var runs atomic.Int32
	ticks := make(chan string, 100)
	tick := Define("tick", func(_ context.Context, text string) (none, error) { ticks <- text; return none{}, nil }, f.in)
	ask := Define("ask", func(ctx context.Context, _ none) (int, error) {
		if runs.Add(1) == 1 {
			return 0, Hold(errors.New("too many requests"), "llm", 50*time.Millisecond)
		}
		Spend(ctx, "llm", 700)
		return RunOf(ctx).Attempt, nil
	}, f.in, WithLimits("llm"), WithCosts(map[string]int{"llm": 10}), WithUnique(true))
	w := Worker{Owner: f.group, Limits: map[string]Limit{"llm": {Rate: 9000, Per: time.Hour}},
		Schedules: []Task{tick.Task("a", WithID(f.group), WithPeriod(time.Hour))}}
	f.serve(w, tick, ask)
	equal(t, <-ticks, "a")
	other := Define("other", echo[int], f.in)
	end := f.serve(Worker{Owner: f.group}, other)
	must(call(f, other, 1))
	own := tick.Task("c", WithID(f.group+"c"), WithCronline("0 0 29 2 *"))
	equal(t, []string{must(f.c.Schedule(f.ctx, own)), must(f.c.Schedule(f.ctx, own))}, []string{"created", "unchanged"})
	_, err := f.c.Schedule(f.ctx, tick.Task("c", WithCronline("never")))
	is(t, err, ErrInvalid)
	end()
	equal(t, must(tick.Job(f.c, f.group).Status(f.ctx)).Status, "QUEUED")
	plain := Remote[none, int]("ask", f.in)
	job := must(plain.Queue(f.ctx, f.c, none{}, WithDisabled(true)))
	equal(t, must(plain.Queue(f.ctx, f.c, none{})).ID, job.ID)
	is(t, job.Act(f.ctx, Enable), nil)
	equal(t, must(job.Wait(f.ctx)), 1)
	if shown := f.stint("limit", "llm", "--group", f.group, "--json"); !strings.Contains(shown, `"tasks_started":710`) {
		t.Error(shown)
	}

	yearly := must(tick.Queue(f.ctx, f.c, "b", WithCronline("0 0 29 2 *")))
	until(func() bool { return must(yearly.Status(f.ctx)).NextRunTime.Format("01-02 15:04") == "02-29 00:00" })
	equal(t, len(ticks), 0)

	w.Functions, w.Schedules = []Served{tick}, []Task{tick.Task("a", WithCronline("never"))}
	is(t, Serve(f.ctx, w), ErrInvalid)
	equal(t, Serve(f.ctx, Worker{Functions: w.Functions, Flags: []string{"--nonsense"}}) != nil, true)
}

func TestWorkflow(t *testing.T) {
	f := begin(t)
	var mu sync.Mutex
	var did []string
	work := func(name string, failures int) func(context.Context) (string, error) {
		return func(ctx context.Context) (string, error) {
			mu.Lock()
			defer mu.Unlock()
			if did = append(did, name); strings.Count(strings.Join(did, " "), name) > failures {
				return name, nil
			} else if name == "asks" {
				return "", RetryAfter(errors.New("later"), 20*time.Millisecond)
			}
			panic(name)
		}
	}
	order := Define("order", func(ctx context.Context, _ none) ([]any, error) {
		first := must(Step(ctx, "step", work("flaky", 1)))
		second := must(Step(ctx, "step", work("asks", 1)))
		_, broken := Step(ctx, "broken", work("broken", 9))
		must(0, Sleep(ctx, "nap", 20*time.Millisecond))
		_, late := WaitFor[int](ctx, "late", time.Millisecond)
		approval, err := WaitFor[int](ctx, "approval", Forever)
		next := must(WaitFor[int](ctx, "approval", Forever))
		return []any{first, second, broken.Error(), late == ErrNoSignal, approval, next}, err
	}, f.in, WithRetryFailed(1), WithRetryDelay(0))
	nested := Define("nested", func(ctx context.Context, _ none) (none, error) {
		return Step(ctx, "outer", func(ctx context.Context) (none, error) { return none{}, Sleep(ctx, "inner", 0) })
	}, f.in, WithRetryFailed(-1))
	slow := Define("slow", func(ctx context.Context, _ none) (none, error) {
		return Step(ctx, "slow", func(ctx context.Context) (none, error) { <-ctx.Done(); return none{}, ctx.Err() })
	}, f.in)
	f.serve(Worker{}, order, nested, slow)
	job := must(order.Queue(f.ctx, f.c, none{}))
	until(func() bool { return strings.Contains(must(job.Status(f.ctx)).Reason, "signal") })
	is(t, job.SignalOnce(f.ctx, "approval", 5, ""), ErrInvalid)
	is(t, job.SignalOnce(f.ctx, "approval", 7, "first"), nil)
	is(t, job.SignalOnce(f.ctx, "approval", 8, "first"), nil)
	is(t, job.Signal(f.ctx, "approval", 9), nil)
	equal(t, must(job.Wait(f.ctx)), []any{"flaky", "asks", "panic: broken", true, 7.0, 9.0})
	mu.Lock()
	equal(t, did, []string{"flaky", "flaky", "asks", "asks", "broken", "broken"})
	mu.Unlock()
	_, err := call(f, nested, none{})
	is(t, err, ErrFailed)
	_, err = call(f, slow, none{}, WithTimeout(500*time.Millisecond))
	is(t, err, ErrTimeout)
}

func TestStream(t *testing.T) {
	f := begin(t)
	heard := make(chan none)
	talk := Define("talk", func(ctx context.Context, _ none) (none, error) {
		if must(0, Emit(ctx, "a")); RunOf(ctx).Attempt == 1 {
			<-heard
			return none{}, errors.New("again")
		}
		must(Step(ctx, "s", func(ctx context.Context) (none, error) { return none{}, Emit(ctx, "b") }))
		must(Step(ctx, "t", func(context.Context) (none, error) { return none{}, Emit(ctx, "outer") }))
		must(0, Sleep(ctx, "nap", 10*time.Millisecond))
		return none{}, Emit(ctx, "c")
	}, f.in, WithRetryFailed(1), WithRetryDelay(0))
	f.serve(Worker{}, talk)
	job := must(talk.Queue(f.ctx, f.c, none{}))
	var all []string
	var ids []int64
	for e, err := range Follow[string](f.ctx, job, 0) {
		if must(e, err); len(all) == 0 {
			close(heard)
		}
		all, ids = append(all, fmt.Sprint(e.Value, e.Step, e.HasValue())), append(ids, e.ID)
	}
	equal(t, all, []string{"atrue", "false", "atrue", "bstrue", "outerttrue", "ctrue"})
	for e, err := range Follow[string](f.ctx, job, ids[4]) {
		equal(t, must(e, err).Value, "c")
	}
	stopped := must(talk.Queue(f.ctx, f.c, none{}, WithStartIn(time.Hour)))
	must(0, stopped.Act(f.ctx, Stop))
	var failure *TaskError
	for _, err := range Follow[string](f.ctx, stopped, 0) {
		errors.As(err, &failure)
	}
	equal(t, failure.Status, "STOPPED")
}

func TestAnEmptyURLIsRefused(t *testing.T) {
	t.Setenv("STINT_URL", "")
	if _, err := findURL(context.Background(), "", "stint"); err == nil || !strings.Contains(err.Error(), "STINT_URL is empty") {
		t.Errorf("got %v", err)
	}
}
