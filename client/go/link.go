// SPDX-License-Identifier: MIT

package stint

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"syscall"

	"stint.invalid/stint/internal/harness"
)

// A frame is what the worker sends (worker/PROTOCOL.md).
type frame struct {
	Type, Run, Reason, Worker string
	N                         int64
	Task                      *Run
	Leave, Sessions           bool

	// The answer to a step.
	Step            *step
	Steps           []*step
	Next            *string
	Result          json.RawMessage
	Error, Code     string
	Caller, Verdict string
}

var cancelCauses = map[string]error{"timeout": ErrTimeout, "stopped": ErrStopped, "shutdown": ErrShutdown}

// A link is the child of one worker.
type link struct {
	ctx       context.Context
	end       context.CancelCauseFunc
	conn      net.Conn
	functions map[string]Served
	logger    *slog.Logger
	out       chan []byte
	runs      sync.Map // a *Run for each name

	sessions   []string // the names of those that the worker declares
	middleware []Middleware
	client     func() (*Client, error) // for the children of workflows
	direct     *harness.Run            // if stinttest plays the worker
}

func newLink(ctx context.Context, conn net.Conn, functions map[string]Served, logger *slog.Logger) *link {
	s := &link{conn: conn, functions: functions, logger: logger, out: make(chan []byte, 64)}
	s.ctx, s.end = context.WithCancelCause(ctx)
	return s
}

func readFrame(r io.Reader) (f frame, err error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return f, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > largeFrameBytesMax {
		return f, fmt.Errorf("stint: the worker has sent a frame of %d bytes", size)
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(r, text); err != nil {
		return f, err
	}
	// A key may have another type in another frame, as "steps" has in a run.
	if err := json.Unmarshal(text, &f); !errors.As(err, new(*json.UnmarshalTypeError)) {
		return f, err
	}
	return f, nil
}

// send takes a frame whose values from users have passed marshal or clean.
func (s *link) send(f object) error {
	text, err := marshalAny(f, largeFrameBytesMax)
	if err == nil {
		select {
		case s.out <- text:
		case <-s.ctx.Done():
		}
	}
	return err
}

// write sends the frames that are ready in one system call. If that fails, the reader notices.
func (s *link) write() {
	w := bufio.NewWriterSize(s.conn, 64<<10)
	for {
		select {
		case <-s.ctx.Done():
			return
		case text := <-s.out:
			w.Write(binary.BigEndian.AppendUint32(w.AvailableBuffer(), uint32(len(text))))
			if w.Write(text); len(s.out) == 0 {
				w.Flush()
			}
		}
	}
}

// serve returns when the worker has said exit, or is gone. It puts the worker's name into declare
// whenever the schedules have to be declared.
func (s *link) serve(hello object, declare chan<- string) error {
	defer s.conn.Close()
	defer s.end(ErrShutdown)
	go s.write()
	err, name := s.send(hello), ""
	for in := bufio.NewReaderSize(s.conn, 64<<10); err == nil; {
		var f frame
		if f, err = readFrame(in); err != nil || f.Type == "exit" {
			break
		}
		known, _ := s.runs.Load(f.Run)
		switch r, _ := known.(*Run); {
		case f.Type == "run":
			f.Task.start(s, f)
		case f.Type == "check":
			err = s.checkArguments(f)
		case f.Type == "ping":
			err = s.send(object{"type": "pong", "n": f.N})
		case f.Type == "ready" || f.Type == "declare":
			if f.Worker != "" {
				name = f.Worker
			}
			select {
			case declare <- name:
			default:
			}
		case r == nil:
		case f.Type == "cancel":
			r.cancel(cancelCauses[f.Reason])
		case f.Type == "leave":
			r.mustLeave.Store(true)
		case f.Type == "stepped":
			r.hear(f)
		}
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return nil
	}
	return err
}
