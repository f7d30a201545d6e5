// SPDX-License-Identifier: MIT

package stintotel

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/propagation"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"stint.invalid/stint"
	"stint.invalid/stint/stinttest"
)

func TestOneTraceWithItsBaggage(t *testing.T) {
	spans := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(sdk.NewTracerProvider(sdk.WithSpanProcessor(spans)))
	otel.SetTextMapPropagator(propagation.Baggage{})
	child := stint.Define("child", func(ctx context.Context, _ int) (string, error) {
		return baggage.FromContext(ctx).Member("tenant").Value(), nil
	})
	flow := stint.Define("flow", func(ctx context.Context, _ int) (string, error) {
		_, _ = stint.Step(ctx, "broken", func(context.Context) (int, error) { return 0, errors.New("no") })
		return stint.Call(ctx, "child", child, 0)
	})
	all := []stint.Middleware{Middleware()}
	client := stinttest.Start(t, stint.Worker{Functions: []stint.Served{flow, child}, Middleware: all})
	client.Middleware = all
	bag, _ := baggage.Parse("tenant=acme")
	ctx, cancel := context.WithTimeout(baggage.ContextWithBaggage(t.Context(), bag), time.Minute)
	defer cancel()
	job, err := flow.Queue(ctx, client, 0)
	if err != nil {
		t.Fatal(err)
	}
	if tenant, err := job.Wait(ctx); tenant != "acme" {
		t.Errorf("got %q, %v", tenant, err)
	}
	var got []string
	for _, span := range spans.Ended() {
		got = append(got, span.Name()+" "+span.Status().Code.String())
		if span.SpanContext().TraceID() != spans.Ended()[0].SpanContext().TraceID() {
			t.Errorf("%s has another trace", span.Name())
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, []string{"queue child Unset", "queue flow Unset", "run child Unset", "run flow Unset", "run flow Unset", "step broken Error"}) {
		t.Error(got)
	}
}
