// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	lookAgain  = 20 * time.Second       // without a wake-up
	pollPause  = 250 * time.Millisecond // while the inbox cannot be read
	blockedMax = 256                    // connections to one node; a waiter blocks one for each part of a group
)

// inbox wakes those who wait for tasks, with one connection for each key. A wake-up is only a hint.
type inbox struct {
	client *Client
	name   string
	redis  redis.UniversalClient // for the reads that block. Without it, the inbox polls.

	once    sync.Once
	mu      sync.Mutex
	byID    map[string]map[*waiter]bool
	readers map[string]map[*waiter]bool // by key: those who sleep there
}

type waiter struct{ wake chan struct{} }

// connect gives the inbox connections of its own, so that waits leave the application's pool alone.
func (in *inbox) connect() {
	switch theirs := in.client.redis.(type) {
	case *redis.Client:
		o := *theirs.Options()
		o.PoolSize, o.MinIdleConns, o.MaxActiveConns = blockedMax, 0, 0
		o.PushNotificationProcessor, o.MaintNotificationsConfig = nil, nil
		in.redis = redis.NewClient(&o)
	case *redis.ClusterClient:
		o := *theirs.Options()
		o.PoolSize, o.MinIdleConns, o.MaxActiveConns = blockedMax, 0, 0
		o.PushNotificationProcessor, o.MaintNotificationsConfig = nil, nil
		in.redis = redis.NewClusterClient(&o)
	default:
		return
	}
	context.AfterFunc(in.client.life, func() { in.redis.Close() })
}

func (in *inbox) init(c *Client) {
	in.client, in.name = c, fmt.Sprintf("%020d", rand.Uint64())
	in.byID, in.readers = map[string]map[*waiter]bool{}, map[string]map[*waiter]bool{}
}

// await calls look until that is done or fails. Look passes in.name to Redis, and updates *key.
// It goes on while Redis is away.
func (in *inbox) await(ctx context.Context, id string, key *string, look func() (isDone bool, err error)) error {
	w := &waiter{make(chan struct{}, 1)}
	in.mu.Lock()
	if in.byID[id] == nil {
		in.byID[id] = map[*waiter]bool{}
	}
	in.byID[id][w] = true
	in.mu.Unlock()
	defer func() {
		in.mu.Lock()
		defer in.mu.Unlock()
		if delete(in.byID[id], w); len(in.byID[id]) == 0 {
			delete(in.byID, id)
		}
	}()
	for outage := error(nil); ; {
		isDone, err := look()
		if errors.Is(err, ErrUnknown) {
			outage = err
			continue
		} else if err != nil && outage != nil {
			return fmt.Errorf("%w, after %v", err, outage)
		}
		if outage = nil; err == nil && !isDone {
			err = in.sleep(ctx, *key, w)
		}
		if err != nil || isDone {
			return err
		}
	}
}

func (in *inbox) sleep(ctx context.Context, key string, w *waiter) error {
	in.mu.Lock()
	if in.readers[key] == nil {
		in.readers[key] = map[*waiter]bool{}
		go in.read(key)
	}
	in.readers[key][w] = true
	in.mu.Unlock()
	err := in.client.sleep(ctx, lookAgain, w.wake)
	in.mu.Lock()
	delete(in.readers[key], w)
	in.mu.Unlock()
	return err
}

// read passes on the wake-ups of a key, for as long as somebody sleeps there.
func (in *inbox) read(key string) {
	in.once.Do(in.connect)
	rdb, ctx, list := in.redis, in.client.life, key+":inbox:"+in.name
	for sleepers := 1; sleepers > 0; {
		var popped []redis.Z
		first, err := &redis.ZWithKey{}, errors.ErrUnsupported
		if rdb != nil {
			first, err = rdb.BZPopMin(ctx, lookAgain, list).Result()
		}
		if err == nil {
			if sleepers > 8 { // Otherwise each wake-up would take a round trip.
				popped, err = rdb.ZPopMin(ctx, list, 100).Result()
			}
			popped = append(popped, first.Z)
		} else if err != redis.Nil {
			reloadSlots(ctx, rdb)
			time.Sleep(pollPause)
		}
		in.mu.Lock()
		for _, z := range popped {
			id, _, _ := strings.Cut(z.Member.(string), "\n")
			wake(in.byID[id])
		}
		if err != nil {
			wake(in.readers[key])
		}
		if sleepers = len(in.readers[key]); sleepers == 0 {
			delete(in.readers, key)
		}
		in.mu.Unlock()
	}
}

func wake(waiters map[*waiter]bool) {
	for w := range waiters {
		select {
		case w.wake <- struct{}{}:
		default:
		}
	}
}
