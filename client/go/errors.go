// SPDX-License-Identifier: MIT

package stint

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// An Error is a call that Stint has refused, or whose outcome is unknown.
// [errors.Is] compares its code with that of the errors below.
type Error struct {
	Code    string // such as INVALID
	Message string
	cause   error
}

func (e *Error) Error() string { return strings.TrimSpace("stint: " + e.Code + " " + e.Message) }
func (e *Error) Unwrap() error { return e.cause }

func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Code == e.Code && t.Message == ""
}

// The errors of calls.
var (
	ErrInvalid  error = &Error{Code: "INVALID"}  // An option or a value is wrong.
	ErrNotFound error = &Error{Code: "NOTFOUND"} // There is no such task.
	ErrExists   error = &Error{Code: "EXISTS"}   // Another task has the id or the unique key.
	ErrState    error = &Error{Code: "STATE"}    // The present state does not allow the call.
	ErrTooBig   error = &Error{Code: "TOOBIG"}   // A value is too large.
	ErrLocked   error = &Error{Code: "LOCKED"}   // The key file cannot decrypt a value.
	ErrUnknown  error = &Error{Code: "UNKNOWN"}  // Redis has not answered, but may have done it.
)

// How a task has ended, for [errors.Is] on a [TaskError]. ErrTimeout, ErrStopped,
// ErrShutdown and ErrPaused are also the [context.Cause] of a run that is cancelled.
var (
	ErrFailed   = errors.New("the task has failed")
	ErrTimeout  = errors.New("the task has timed out")
	ErrStopped  = errors.New("the task was stopped")
	ErrExpired  = errors.New("the task has expired")
	ErrShutdown = errors.New("the worker shuts down")
	ErrPaused   = errors.New("the workflow pauses")
)

var endings = map[string]error{"FAILED": ErrFailed, "TIMEOUT": ErrTimeout, "STOPPED": ErrStopped, "EXPIRED": ErrExpired}

func errorf(code, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// refusal takes an error as Redis words it: a code, a blank and a message.
func refusal(text string) *Error {
	code, message, _ := strings.Cut(text, " ")
	return &Error{Code: code, Message: message}
}

// A TaskError says that a task has ended, but did not complete.
type TaskError struct {
	ID      string
	Status  string // FAILED, TIMEOUT, STOPPED or EXPIRED
	Message string
	Class   string // the type of the error, in the task's own language
}

func (e *TaskError) Error() string {
	return fmt.Sprintf("stint: task %s is %s: %s", e.ID, e.Status, e.Message)
}
func (e *TaskError) Unwrap() error { return endings[e.Status] }

// advice is an error that says when its task should be tried again.
type advice struct {
	error
	isPermanent bool
	isFault     bool // Stint has found it, so the workflow does not give up
	after       time.Duration
	limit       string
}

func (a *advice) Unwrap() error { return a.error }

// Permanent returns an error that fails a task or a step without a retry.
// For nil it returns nil, and so do [RetryAfter] and [Hold].
func Permanent(err error) error { return advise(advice{error: err, isPermanent: true}) }

// RetryAfter returns an error that chooses the delay of the next try. A task
// without the option retry_failed is tried again for it up to 20 times in a row.
func RetryAfter(err error, delay time.Duration) error { return Hold(err, "", delay) }

// Hold is like [RetryAfter], but no task of the limit starts during the delay,
// and the run costs no attempt.
func Hold(err error, limit string, delay time.Duration) error {
	return advise(advice{error: err, after: max(delay, 0), limit: limit})
}

// fault is like Permanent, but a workflow keeps its work, so that it can go on after a fix.
func fault(err error) error { return advise(advice{error: err, isPermanent: true, isFault: true}) }

func advise(a advice) error {
	if a.error == nil {
		return nil
	}
	return &a
}
