// SPDX-License-Identifier: MIT

package stint

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
)

// A Client queues tasks, waits for them, and changes them. Goroutines may share it.
// It encrypts if $STINT_KEY_FILE names a key file.
type Client struct {
	// Timeout is how long a call is repeated while Redis is away. It is 10 s, unless
	// you set it before the first call.
	Timeout time.Duration
	// Middleware wraps the queueing. Set it before the first call.
	Middleware []Middleware

	url              string // if Open has made the client
	redis            redis.UniversalClient
	namespace        string
	serverDurability string
	keys             keyFile
	inbox            inbox
	lanes            sync.Map // a *lane for each group
	registered       sync.Map // the keys under which a task has been queued
	life             context.Context
	end              context.CancelFunc
}

// Open returns a client for the Redis at a URL. The empty URL stands for
// $STINT_URL, or else for the embedded Redis. The first call connects.
func Open(url string) (*Client, error) {
	url, err := findURL(context.Background(), url, "stint")
	if err != nil {
		return nil, err
	}
	options, own, err := parseURL(url)
	if err != nil {
		return nil, &Error{Code: "INVALID", Message: "the URL of Redis: " + err.Error(), cause: err}
	}
	c := newClient(redis.NewUniversalClient(options), own["namespace"])
	c.url, c.serverDurability = url, own["server_durability"]
	return c, nil
}

// ownRedis ends with the first call of NewClient. Its cause is the address of that Redis.
var ownRedis, noteOwnRedis = context.WithCancelCause(context.Background())

// NewClient returns a client that uses your connections, which Close leaves open. For waiting, it opens
// further ones with the same options. The empty namespace stands for "stint".
func NewClient(rdb redis.UniversalClient, namespace string) *Client {
	address := ""
	if single, ok := rdb.(*redis.Client); ok {
		address = single.Options().Network + "://" + single.Options().Addr
	}
	noteOwnRedis(errors.New(address))
	return newClient(rdb, namespace)
}

func newClient(rdb redis.UniversalClient, namespace string) *Client {
	c := &Client{
		Timeout: 10 * time.Second, redis: rdb, namespace: cmp.Or(namespace, "stint"),
		serverDurability: os.Getenv("STINT_SERVER_DURABILITY"),
	}
	c.keys.path, c.keys.isNamed = os.LookupEnv("STINT_KEY_FILE")
	c.life, c.end = context.WithCancel(context.Background())
	c.inbox.init(c)
	return c
}

// Close ends the calls that wait.
func (c *Client) Close() error {
	c.end()
	if c.url != "" {
		return c.redis.Close()
	}
	return nil
}

func (c *Client) key(group string) string {
	return "{" + c.namespace + ":" + cmp.Or(group, "main") + "}"
}

// isPassing says whether the same call may succeed later.
func isPassing(err error) bool {
	reply, ok := errors.AsType[redis.Error](err)
	if !ok {
		return !errors.Is(err, redis.ErrClosed)
	}
	switch e := refusal(reply.Error()); e.Code {
	case "TRYAGAIN", "LOADING", "READONLY", "CLUSTERDOWN", "MASTERDOWN", "NOREPLICAS", "BUSY", "MOVED", "ASK":
		return true
	default:
		return strings.HasPrefix(e.Message, "Function not found")
	}
}

// call calls a public function, and reads its JSON into answer. A *string gets the reply as it is.
func (c *Client) call(ctx context.Context, function, key string, answer any, args ...any) error {
	until := time.Now().Add(c.Timeout)
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 500*time.Millisecond) {
		text, err := c.fcall(ctx, function, key, args...)
		switch raw, isRaw := answer.(*string); {
		case err == nil && isRaw:
			*raw = text
			return nil
		case err == nil:
			return json.Unmarshal([]byte(text), answer)
		case ctx.Err() != nil:
			return ctx.Err()
		case errors.Is(err, redis.ErrClosed):
			return err
		case !isPassing(err):
			return refusal(err.Error())
		case time.Now().After(until) && strings.Contains(err.Error(), "Function not found"):
			return &Error{"UNKNOWN", "Redis lacks stint_" + function + ": start a worker, or run `stint library load`", err}
		case time.Now().After(until):
			return &Error{"UNKNOWN", "Redis has not answered: " + err.Error(), err}
		}
		reloadSlots(ctx, c.redis)
		if err := c.sleep(ctx, pause, nil); err != nil {
			return err
		}
	}
}

// reloadSlots makes the client of a cluster look for new primaries. By itself, go-redis may call a dead
// node for a minute.
func reloadSlots(ctx context.Context, rdb redis.UniversalClient) {
	if cluster, ok := rdb.(interface{ ReloadState(context.Context) }); ok {
		cluster.ReloadState(ctx)
	}
}

// callAt is like call, but moves *key to the key that Redis names.
func (c *Client) callAt(ctx context.Context, function string, key *string, answer any, args ...any) (err error) {
	for range 4 {
		var e *Error
		if err = c.call(ctx, function, *key, answer, args...); !errors.As(err, &e) || e.Code != "KEY" {
			break
		}
		*key, _, _ = strings.Cut(e.Message, " ")
	}
	return err
}

func (c *Client) sleep(ctx context.Context, longest time.Duration, wake <-chan struct{}) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-c.life.Done():
		return redis.ErrClosed
	case <-wake:
	case <-time.After(longest):
	}
	return nil
}

// onward is the part of an answer that says how to go on.
type onward struct {
	Key    string `json:"key"`
	Cursor string `json:"cursor"`
}
