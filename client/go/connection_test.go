// SPDX-License-Identifier: MIT

package stint

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"
)

// proxy leads to the embedded Redis. It closes the connection in place of a reply for which drops is true.
func (f fixture) proxy(l net.Listener, drops func(reply []byte) bool) string {
	f.Cleanup(func() { l.Close() })
	path := strings.TrimPrefix(f.stint("embedded", "url"), "unix://")
	go func() {
		for near, err := l.Accept(); err == nil; near, err = l.Accept() {
			far := must(net.Dial("unix", path))
			go func() { io.Copy(far, near); far.Close() }()
			go func() {
				defer near.Close()
				reply := make([]byte, 1<<16)
				for n, err := far.Read(reply); err == nil && !drops(reply[:n]); n, err = far.Read(reply) {
					near.Write(reply[:n])
				}
			}()
		}
	}()
	return l.Addr().String()
}

func TestLostReplies(t *testing.T) {
	f := begin(t)
	var ids, wakeups atomic.Int32
	c := must(Open("redis://" + f.proxy(must(net.Listen("tcp", "127.0.0.1:0")), func(reply []byte) bool {
		return bytes.Contains(reply, []byte(`"ids":["`)) && ids.Add(1) < 3 ||
			bytes.Contains(reply, []byte(":inbox:")) && wakeups.Add(1) == 1
	})))
	defer c.Close()
	c.Timeout = f.c.Timeout
	job := must(Remote[int, any]("once", f.in).Queue(f.ctx, c, 1))
	n := 0
	for s, err := range c.Find(f.ctx, Filter{Group: f.group}) {
		equal(t, must(s, err).ID, job.ID)
		n++
	}
	equal(t, []any{n, ids.Load()}, []any{1, int32(3)})
	go func() {
		until(func() bool {
			c.inbox.mu.Lock()
			defer c.inbox.mu.Unlock()
			return len(c.inbox.readers) > 0
		})
		must(0, job.Act(f.ctx, Stop))
	}()
	_, err := job.Wait(f.ctx)
	is(t, err, ErrStopped)
}

// The certificate of httptest is for example.com and 127.0.0.1, but not for 127.0.0.2.
func TestTLSToAnAnnouncedAddress(t *testing.T) {
	server := httptest.NewTLSServer(nil)
	server.Close()
	l := must(tls.Listen("tcp", "127.0.0.2:0", server.TLS))
	defer l.Close()
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go func() { io.Copy(io.Discard, conn); conn.Close() }()
		}
	}()
	trusting := &tls.Config{RootCAs: x509.NewCertPool()}
	trusting.RootCAs.AddCert(server.Certificate())
	for i, c := range []struct {
		config *tls.Config
		first  string
	}{{trusting, "example.com:1"}, {trusting, "other.invalid:1"}, {trusting, "127.0.0.1:1"}, {&tls.Config{}, "example.com:1"}} {
		conn, err := tlsDialer(c.config, c.first)(t.Context(), "tcp", l.Addr().String())
		if equal(t, err == nil, i == 0); err == nil {
			conn.Close()
		}
	}
}

type reloading struct {
	*redis.Client
	reloads atomic.Int32
}

func (r *reloading) ReloadState(context.Context) { r.reloads.Add(1) }

func TestADeadNodeReloadsTheSlots(t *testing.T) {
	rdb := &reloading{Client: redis.NewClient(&redis.Options{Addr: t.TempDir() + "/none", MaxRetries: -1, DialerRetries: 1})}
	defer rdb.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() { until(func() bool { return rdb.reloads.Load() > 0 }); cancel() }()
	_, err := newClient(rdb, "").Job("", "a").Status(ctx)
	is(t, err, context.Canceled)
}

func TestYourOwnRedis(t *testing.T) {
	f := begin(t)
	options, _, _ := parseURL(f.c.url)
	options.PoolSize, options.ClientName = 1, f.group
	rdb := redis.NewUniversalClient(options)
	defer rdb.Close()
	c := NewClient(rdb, "")
	job, done := must(Remote[int, any]("idle", f.in).Queue(f.ctx, c, 1)), make(chan error)
	go func() { _, err := job.Wait(f.ctx); done <- err }()
	until(func() bool {
		return regexp.MustCompile("name=" + f.group + " .*cmd=bzpopmin").MatchString(clientsOf(f, c))
	})
	equal(t, must(job.Status(f.ctx)).Status, "QUEUED")
	c.Close()
	is(t, <-done, redis.ErrClosed)
	equal(t, rdb.PoolStats().Timeouts, uint32(0))
}

// clientsOf lists the connections of the node with the fixture's group, through the pool of c.
func clientsOf(f fixture, c *Client) string {
	return must(must(c.nodeOf(f.ctx, c.key(f.group))).ClientList(f.ctx).Result())
}

// NewClient changes the whole process, so this test runs in one of its own.
func TestServeBesideYourOwnRedisNeedsAURL(t *testing.T) {
	if os.Getenv("ALONE") == "" {
		cmd := exec.Command(os.Args[0], "-test.run", t.Name())
		cmd.Env = append(slices.DeleteFunc(os.Environ(), func(s string) bool { return strings.HasPrefix(s, "STINT_URL=") }), "ALONE=1")
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s", out)
		}
		return
	}
	w, done := Worker{Functions: []Served{Define("f", echo[int], WithGroup("alone"))}}, make(chan error)
	go func() { done <- Serve(t.Context(), w) }()
	NewClient(redis.NewClient(&redis.Options{Addr: t.TempDir() + "/other"}), "")
	is(t, <-done, errNoURL)
	equal(t, Serve(t.Context(), w), errNoURL)
}

func TestTLS(t *testing.T) {
	f := begin(t)
	server := httptest.NewTLSServer(nil) // It has a certificate for 127.0.0.1.
	server.Close()
	address := f.proxy(must(tls.Listen("tcp", "127.0.0.1:0", server.TLS)), func([]byte) bool { return false })
	ca, raw := t.TempDir()+"/ca.pem", server.Certificate().Raw
	must(0, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw}), 0o600))
	for query, wanted := range map[string]error{
		"db=0":                                  ErrUnknown,
		"tls_ca=" + ca:                          ErrNotFound,
		"tls_name=other.invalid&tls_ca=" + ca:   ErrUnknown,
		"tls_verify=none":                       ErrNotFound,
		"tls_verify=none&tls_fingerprint=00:11": ErrUnknown,
		fmt.Sprintf("tls_fingerprint=%X", sha256.Sum256(raw)): ErrNotFound,
	} {
		c := must(Open("rediss://" + address + "?" + query))
		if c.Timeout = f.c.Timeout; wanted == ErrUnknown {
			c.Timeout = 0
		}
		_, err := c.Job(f.group, "nobody").Status(f.ctx)
		is(t, err, wanted)
		c.Close()
	}
}
