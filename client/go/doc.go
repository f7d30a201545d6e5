// SPDX-License-Identifier: MIT

// Package stint queues and runs the tasks of Stint, a task queue on Redis.
//
// [Define] makes a function a task, and [Remote] names one of another service.
// A [Client] queues them, and [Serve] runs them. [Step] and [Call] make a function a workflow.
// The package stinttest tests them, and the module stintotel traces them.
//
// The package knows no rule of the queue. It calls the public functions in
// Redis (docs/guides/clients.md), and speaks the child protocol to the program
// stint (worker/PROTOCOL.md).
package stint
