// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A Session is one value for each key of a limit (docs/guides/sessions.md). The value travels as JSON.
type Session[T any] struct{ sessionSettings }

type sessionSettings struct {
	name, group string
	ttl         time.Duration
	err         error
}

// AnySession is what [NewSession] returns, whatever its type.
type AnySession interface{ settings() sessionSettings }

func (s sessionSettings) settings() sessionSettings { return s }

// NewSession returns a session, for the Sessions of a [Worker]. It is a limit that runs one task of each
// key at a time. Queue the tasks with the limit NAME/KEY. A value stays for ttl after its last store, and
// while its key has unfinished tasks. The ttl may be [Forever]. The only option is [WithGroup].
func NewSession[T any](name string, ttl time.Duration, options ...Option) *Session[T] {
	s := sessionSettings{name: name, group: "main", ttl: ttl}
	if ttl < time.Millisecond {
		s.err = errorf("INVALID", "the session %s needs a ttl above 0, or Forever", name)
	}
	for _, o := range options {
		if o.name == "group_name" {
			s.group = o.value.(string)
		} else {
			s.err = errorf("INVALID", "a session cannot have the option %s", o.name)
		}
	}
	return &Session[T]{s}
}

// declare adds the session to the limits of a hello.
func (s sessionSettings) declare(limits object) error {
	own := object{"group": s.group, "session": s.ttl.Seconds()}
	if s.ttl == Forever {
		own["session"] = "forever"
	}
	given, _ := limits[s.name].(map[string]float64)
	for name, value := range given {
		if own[name] = value; name == "running" && value != 1 {
			return errorf("INVALID", "%s is a session, so its running is always 1", s.name)
		}
	}
	limits[s.name] = own
	return s.err
}

// sessionN is the number of each frame that loads a session. Those of the journal stay below.
const sessionN = 1e15

// runSessions is the part of a run that its sessions use. A store stays here until the run completes,
// so a replay has to come to it again.
type runSessions struct {
	isKnown        bool // The worker has sessions.
	mu             sync.Mutex
	loaded, stored map[string]json.RawMessage
	answer         atomic.Pointer[chan frame] // while one loads
}

// failSession ends the run, whatever its function does with the error. That is no failure of a step,
// which would let a workflow undo its work.
func (r *Run) failSession(err error, isUnrun bool) error {
	answer := failure(err)
	if answer["unrun"] = isUnrun; r.ending.CompareAndSwap(nil, &answer) {
		if step := r.working.Load(); step != nil {
			_ = r.send(object{"type": "step", "n": 0, "op": "abandon", "name": *step})
		}
		r.cancel(err)
	}
	return err
}

func (s sessionSettings) runOf(ctx context.Context) (*Run, error) {
	switch r := RunOf(ctx); {
	case r == nil:
		return nil, errorf("STATE", "the session %s is used outside of a run", s.name)
	case r.link.direct == nil && !slices.Contains(r.link.sessions, s.name):
		return nil, r.failSession(fault(errorf("INVALID", "the session %s is missing in Worker.Sessions", s.name)), false)
	case !r.sessions.isKnown:
		return nil, r.failSession(errorf("STATE", "the session %s needs a worker of 0.6", s.name), true)
	default:
		return r, nil
	}
}

func (r *Run) loadSession(name string) (json.RawMessage, error) {
	own := &r.sessions
	own.mu.Lock()
	defer own.mu.Unlock()
	if text, ok := own.stored[name]; ok {
		return text, nil
	} else if text, ok := own.loaded[name]; ok {
		return text, nil
	}
	answers := make(chan frame, 1)
	own.answer.Store(&answers)
	_ = r.send(object{"type": "step", "n": int64(sessionN), "op": "session", "name": name})
	select {
	case <-r.ctx.Done():
		return nil, context.Cause(r.ctx)
	case f := <-answers:
		if f.Code == "INVALID" || f.Code == "STATE" {
			return nil, r.failSession(fault(errors.New(f.Error)), false)
		} else if f.Code != "" {
			return nil, r.failSession(errors.New(f.Error), false)
		} else if own.loaded == nil {
			own.loaded = map[string]json.RawMessage{}
		}
		own.loaded[name] = f.Result
		return f.Result, nil
	}
}

// Load returns what the last completed task of the run's key has stored, or else the zero value. Each
// replay and each retry gets the same. After [Session.Store], it returns that value.
func (s *Session[T]) Load(ctx context.Context) (value T, err error) {
	r, err := s.runOf(ctx)
	if err != nil {
		return value, err
	}
	text, err := r.loadSession(s.name)
	if err != nil {
		return value, err
	}
	if value, err = unmarshal[T](text); err != nil {
		err = r.failSession(fault(errorf("INVALID", "the value of the session %s: %v", s.name, err)), false)
	}
	return value, err
}

// Store replaces the value of the run's key, if and when the task completes. Call it outside of steps.
// The value has up to 1 MiB of JSON. A nil pointer, slice or map deletes it.
func (s *Session[T]) Store(ctx context.Context, value T) error {
	r, err := s.runOf(ctx)
	if err != nil {
		return err
	} else if r.working.Load() != nil {
		return r.failSession(fault(errorf("STATE", "the session %s cannot be stored within a step, because a replay "+
			"skips the step. Return the value, and store it then", s.name)), false)
	}
	text, err := marshal(value, sessionBytesMax)
	if e, ok := errors.AsType[*Error](err); ok {
		err = errorf(e.Code, "the value of the session %s: %s", s.name, e.Message)
	}
	if err != nil {
		return r.failSession(fault(err), false)
	}
	r.sessions.mu.Lock()
	defer r.sessions.mu.Unlock()
	if r.sessions.stored == nil {
		r.sessions.stored = map[string]json.RawMessage{}
	}
	r.sessions.stored[s.name] = text
	return nil
}

// endSessions sends the stores if the run completes, and returns its last frame.
func (r *Run) endSessions(last object) object {
	r.sessions.mu.Lock()
	defer r.sessions.mu.Unlock()
	if r.sessions.stored == nil {
		return last
	}
	for _, name := range slices.Sorted(maps.Keys(r.sessions.stored)) {
		if last["start_over"] != nil {
			return failure(fault(errorf("STATE", "the session %s is stored before StartOver, which would lose the "+
				"value. Store it in the run that returns", name)))
		} else if last["type"] == "done" {
			_ = r.send(object{"type": "store", "name": name, "value": r.sessions.stored[name]})
		}
	}
	return last
}

// Get returns the value of a key to any program, or else the zero value. It waits for no task.
func (s *Session[T]) Get(ctx context.Context, c *Client, key string) (value T, err error) {
	var stored outcome
	at := c.key(s.group)
	if err = c.callAt(ctx, "show_session", &at, &stored, s.name+"/"+key); err == nil {
		err = c.keys.open(stored.Sealed, &stored)
	}
	if err != nil {
		return value, err
	}
	return unmarshal[T](stored.Result)
}
