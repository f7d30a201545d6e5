// SPDX-License-Identifier: MIT

package stint

import (
	"bytes"
	"crypto/sha256"
	"crypto/tls"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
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
