// SPDX-License-Identifier: MIT

// Package stintotel makes OpenTelemetry spans for queueing, runs and steps, as Stint's packages for Python
// and Node.js do. It is a module of its own, so that the package stint does not depend on OpenTelemetry.
package stintotel

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"stint.invalid/stint"
	"stint.invalid/stint/internal/harness"
)

// Middleware goes into the lists of a client and of a worker. It uses the global provider. A run joins the
// trace of the code that has queued its task, and gets what the global propagator carries, such as baggage.
func Middleware() stint.Middleware { return stint.Middleware{Queue: queue, Run: run, Step: step} }

func messaging(operation, name, group string) trace.SpanStartOption {
	return trace.WithAttributes(attribute.String("messaging.system", "stint"), attribute.String("messaging.operation.type", operation),
		attribute.String("messaging.operation.name", name), attribute.String("messaging.destination.name", group))
}

func messageID(id string) attribute.KeyValue { return attribute.String("messaging.message.id", id) }

// within calls work in a new span. A pause ends the span without an error.
func within(ctx context.Context, name string, work func(context.Context) error, options ...trace.SpanStartOption) (err error) {
	ctx, span := otel.Tracer("stint").Start(ctx, name, options...)
	hasReturned := false
	defer func() {
		if !hasReturned { // A step has ended the run, or a panic passes through.
			if err = context.Cause(ctx); err == nil {
				err = errors.New("panic")
			}
		}
		if err != nil && !errors.Is(err, stint.ErrPaused) {
			span.RecordError(err)
			span.SetStatus(codes.Error, err.Error())
			span.SetAttributes(attribute.String("error.type", fmt.Sprintf("%T", err)))
		}
		span.End()
	}()
	err = work(ctx)
	hasReturned = true
	return err
}

func queue(ctx context.Context, tasks []stint.Task, next func(context.Context, []stint.Task) ([]string, error)) (ids []string, err error) {
	if len(tasks) == 0 {
		return next(ctx, tasks)
	}
	function := tasks[0].Function()
	if slices.ContainsFunc(tasks, func(t stint.Task) bool { return t.Function() != function }) {
		function = "tasks"
	}
	err = within(ctx, "queue "+function, func(ctx context.Context) error {
		headers := propagation.MapCarrier{}
		otel.GetTextMapPropagator().Inject(ctx, headers)
		propagation.TraceContext{}.Inject(ctx, headers)
		var options []stint.Option
		if parent, ok := headers["traceparent"]; ok {
			options = append(options, stint.WithTraceparent(parent))
		}
		if delete(headers, "traceparent"); len(headers) > 0 {
			options = append(options, stint.WithContext(map[string]any{harness.TraceKey: headers}))
		}
		for i, t := range tasks {
			tasks[i] = t.WithDefaults(options...)
		}
		if ids, err = next(ctx, tasks); len(tasks) > 1 {
			trace.SpanFromContext(ctx).SetAttributes(attribute.Int("messaging.batch.message_count", len(tasks)))
		} else if err == nil {
			trace.SpanFromContext(ctx).SetAttributes(messageID(ids[0]))
		}
		return err
	}, trace.WithSpanKind(trace.SpanKindProducer), messaging("send", "queue", tasks[0].Group()))
	return ids, err
}

func run(ctx context.Context, next func(context.Context) error) error {
	r := stint.RunOf(ctx)
	headers := propagation.MapCarrier{"traceparent": r.Traceparent}
	maps.Copy(headers, r.Trace)
	ctx = trace.ContextWithSpanContext(ctx, trace.SpanContext{}) // A span around Serve is no parent.
	ctx = propagation.TraceContext{}.Extract(otel.GetTextMapPropagator().Extract(ctx, headers), headers)
	return within(ctx, "run "+r.Function, next, trace.WithSpanKind(trace.SpanKindConsumer), trace.WithLinks(trace.LinkFromContext(ctx)),
		messaging("process", "run", r.Group), trace.WithAttributes(messageID(r.ID), attribute.Int("stint.attempt", r.Attempt)))
}

func step(ctx context.Context, name string, next func(context.Context) error) error {
	given, _, _ := strings.Cut(name, "#")
	return within(ctx, "step "+given, next, trace.WithAttributes(messageID(stint.RunOf(ctx).ID), attribute.String("stint.step", name)))
}
