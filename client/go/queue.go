// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

const laneCallsMax = 2 // calls of one group at once; further tasks gather meanwhile

// An entry is a task on its way to Redis.
type entry struct {
	function, group       string
	options, made, digest string // words of stint_queue, as is the body
	body, plain           []byte
	keys                  *keyring

	id          string
	isDuplicate bool
	err         error
	stopping    string // the owner of its unique key, if err is that this task is being stopped

	ctx  context.Context // of a caller that waits in a lane
	done chan struct{}
}

var lastID struct {
	sync.Mutex
	ms, count int64
	random    string
}

// makeID returns ids that ascend, in the form that docs/guides/clients.md describes.
func makeID() string {
	const digits = "0123456789abcdefghjkmnpqrstvwxyz"
	lastID.Lock()
	defer lastID.Unlock()
	if now := time.Now().UnixMilli(); now > lastID.ms || lastID.count == 1<<10-1 {
		random := make([]byte, 12)
		rand.Read(random)
		for i, b := range random {
			random[i] = digits[b%32]
		}
		lastID.ms, lastID.count, lastID.random = max(now, lastID.ms+1), -1, string(random)
	}
	lastID.count++
	id := make([]byte, 0, 26)
	for shift := 45; shift >= 0; shift -= 5 {
		id = append(id, digits[lastID.ms>>shift%32])
	}
	return string(append(append(id, 'e', digits[lastID.count/32], digits[lastID.count%32], '8'), lastID.random...))
}

func (c *Client) encode(t Task, made string) (*entry, error) {
	if t.err != nil {
		return nil, t.err
	}
	var err error
	e := &entry{group: groupOf(t.options), options: t.text, made: made}
	if e.plain, err = marshal(t.body, argsBytesMax); err != nil {
		return nil, err
	}
	if e.keys, err = c.keys.load(); err != nil {
		return nil, err
	}
	id, ok := t.options["id"].(string)
	if !ok {
		id = e.made
	}
	e.function, _ = t.options["function"].(string)
	e.body = e.keys.seal(e.function, id, e.plain)
	if t.options["unique"] == true {
		e.digest = e.keys.digest(e.function, e.plain)
	}
	return e, nil
}

// QueueAll queues any number of tasks, and returns their ids in the same order. Parents must stand
// before their children. After an error, the tasks that were not queued have an empty id.
func (c *Client) QueueAll(ctx context.Context, tasks []Task) ([]string, error) {
	return c.aroundQueue(ctx, tasks, c.queueAll)
}

func (c *Client) queueAll(ctx context.Context, tasks []Task) ([]string, error) {
	ids, entries := make([]string, len(tasks)), make([]*entry, len(tasks))
	var err error
	for i, t := range tasks {
		if entries[i], err = c.encode(t, makeID()); err != nil {
			return ids, fmt.Errorf("task %d: %w", i, err)
		}
	}
	err = c.send(ctx, slices.Clone(entries), false)
	for i, e := range entries {
		if ids[i] = e.id; e.err != nil {
			err = fmt.Errorf("task %d: %w", i, e.err)
		}
	}
	return ids, err
}

// A lane gathers the single tasks of a group while a call is under way.
type lane struct {
	sync.Mutex
	waiting []*entry
	calls   int
	key     string // for the next call
}

func (c *Client) lane(group string) *lane {
	l, ok := c.lanes.Load(group)
	if !ok {
		l, _ = c.lanes.LoadOrStore(group, &lane{key: c.key(group)})
	}
	return l.(*lane)
}

func (c *Client) queueOne(ctx context.Context, t Task) (*entry, error) {
	e, err := c.encode(t, makeID())
	if err != nil {
		return nil, err
	}
	for _, name := range []string{"depends_on", "batch", "after_batch", "durability"} {
		if t.options[name] != nil { // It may take further calls, for which others should not wait.
			return e, c.send(ctx, []*entry{e}, false)
		}
	}
	e.ctx, e.done = ctx, make(chan struct{})
	l := c.lane(e.group)
	l.Lock()
	if l.waiting = append(l.waiting, e); l.calls < laneCallsMax {
		l.calls++
		go c.drain(l)
	}
	l.Unlock()
	select {
	case <-e.done:
		return e, e.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (c *Client) drain(l *lane) {
	for {
		runtime.Gosched() // The callers that have just been answered may bring their next tasks.
		l.Lock()
		entries := l.waiting
		if l.waiting = nil; len(entries) == 0 {
			l.calls--
			l.Unlock()
			return
		}
		l.Unlock()
		entries = slices.DeleteFunc(entries, func(e *entry) bool { return e.ctx.Err() != nil })
		err := c.send(c.life, slices.Clone(entries), true)
		for _, e := range entries {
			if e.id == "" && e.err == nil {
				e.err = err
			}
			close(e.done)
		}
	}
}

type queueRequest struct {
	Cursor   string            `json:"cursor,omitempty"`
	Register bool              `json:"register,omitempty"`
	FromRun  bool              `json:"from_run,omitempty"`
	Settings map[string]string `json:"settings,omitempty"`
}

type queueAnswer struct {
	onward
	IDs        []string
	Duplicates []int
	Needs      string
	Replicas   int
	Refused    *struct {
		Index           int
		Error, Stopping string
	}
}

// send is the loop of docs/guides/clients.md. It gives each entry its id or its error, and overwrites
// the list. After a refusal it goes on only if the entries are independent.
func (c *Client) send(ctx context.Context, left []*entry, areIndependent bool) error {
	if isChecked {
		for _, e := range left {
			e.id = e.made
		}
	}
	if len(left) == 0 || isChecked {
		return nil
	}
	l, prefix := c.lane(left[0].group), strings.TrimSuffix(c.key(left[0].group), "}")
	l.Lock()
	key, home := l.key, ""
	l.Unlock()
	request, most := queueRequest{FromRun: RunOf(ctx) != nil}, chunkTasksMax
	for len(left) > 0 {
		if request.Cursor == "" {
			home = key
		}
		_, isRegistered := c.registered.Load(home)
		request.Register = !isRegistered
		var a queueAnswer
		words, n := queueWords(request, left[:min(most, len(left))])
		err := c.call(ctx, "queue", key, &a, words...)
		if e, _ := errors.AsType[*Error](err); e != nil && e.Code == "OOM" && strings.Contains(left[0].options, `"caller":`) {
			err = c.call(ctx, "queue_children", key, &a, words...)
		}
		switch {
		case err != nil:
		case a.Refused != nil:
			e := left[a.Refused.Index]
			if e.err, e.stopping = refusal(a.Refused.Error), a.Refused.Stopping; !areIndependent {
				return e.err
			}
		case a.Needs == "digest":
			for _, e := range left[:n] {
				e.digest = e.keys.digest(e.function, e.plain)
			}
		case a.Needs == "settings":
			request.Settings, err = c.settings(ctx, a.Key)
		case len(a.IDs) > 0:
			for i, id := range a.IDs {
				left[i].id, left[i].isDuplicate = id, slices.Contains(a.Duplicates, i)
			}
			if a.Key == key { // Redis has taken all that it had time for, and will take about as many again.
				most = min(len(a.IDs)*5/4+16, chunkTasksMax)
			}
			if request.Settings = nil; !isRegistered {
				c.registered.Store(home, true)
			}
			err = c.confirm(ctx, home, a.Replicas)
		}
		if err != nil {
			return err
		}
		again := slices.DeleteFunc(left[:n], func(e *entry) bool { return e.id != "" || e.err != nil })
		left = left[n-len(again):]
		copy(left, again)
		key, request.Cursor = a.Key, a.Cursor
	}
	if key == prefix+"}" || strings.HasPrefix(key, prefix+"~") {
		l.Lock()
		l.key = key
		l.Unlock()
	}
	return nil
}

// queueWords returns the arguments of a call, and how many entries they have.
func queueWords(request queueRequest, entries []*entry) ([]any, int) {
	text, _ := json.Marshal(request)
	words, size := []any{text}, 0
	for i, e := range entries {
		if size += len(e.options) + len(e.body); i > 0 && size > chunkBytesMax {
			break
		}
		words = append(words, e.options, e.made, e.body, e.digest)
	}
	return words, len(words) / 4
}

func (c *Client) nodeOf(ctx context.Context, key string) (redis.Cmdable, error) {
	if cluster, ok := c.redis.(*redis.ClusterClient); ok {
		return cluster.MasterForKey(ctx, key)
	}
	return c.redis, nil
}

// settings returns what a node is willing to tell about its durability.
func (c *Client) settings(ctx context.Context, key string) (map[string]string, error) {
	node, err := c.nodeOf(ctx, key)
	if err != nil {
		return nil, err
	}
	settings := map[string]string{"server_durability": c.serverDurability}
	for _, name := range []string{"appendonly", "appendfsync", "min-replicas-to-write"} {
		values, err := node.ConfigGet(ctx, name).Result()
		if err != nil && isPassing(err) {
			return nil, err
		}
		maps.Copy(settings, values)
	}
	for line := range strings.FieldsSeq(node.Info(ctx, "persistence").Val()) {
		name, value, _ := strings.Cut(line, ":")
		settings[name] = value
	}
	return settings, nil
}

// confirm waits until so many replicas have all that the key's node has now.
func (c *Client) confirm(ctx context.Context, key string, replicas int) error {
	if replicas == 0 {
		return nil
	}
	node, err := c.nodeOf(ctx, key)
	if err == nil {
		both := node.Pipeline()
		both.FCall(ctx, "stint_queue", []string{key}, "{}")
		count := both.Do(ctx, "WAIT", replicas, 2000) // A read times out after 3 s.
		if _, err = both.Exec(ctx); err == nil {
			if n, _ := count.Int(); n >= replicas {
				return nil
			}
		}
	}
	return &Error{"UNKNOWN", fmt.Sprintf("queued, but fewer than %d replicas have confirmed it", replicas), err}
}
