package main

import (
	"context"
	"errors"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"github.com/coordd/coordd/client"
)

const scope = "github.com/coordd/coordd/client"

// lockTelemetry records each acquire as a child span of the caller's span, and counts lock events.
// Lock names appear only in spans, because as metric labels their cardinality could be too high.
func lockTelemetry(traces trace.TracerProvider, metrics metric.MeterProvider) (*client.Hooks,
	error) {
	tracer, meter := traces.Tracer(scope), metrics.Meter(scope)
	duration, err1 := meter.Float64Histogram("coordd.lock.acquire.duration", metric.WithUnit("s"),
		metric.WithDescription("Duration of lock acquires, by outcome."))
	waits, err2 := meter.Int64Counter("coordd.lock.waits",
		metric.WithDescription("Acquires that had to wait in a queue."))
	losses, err3 := meter.Int64Counter("coordd.lock.losses",
		metric.WithDescription("Lost locks and sessions, by reason."))
	reconnects, err4 := meter.Int64Counter("coordd.client.reconnects",
		metric.WithDescription("Reconnect attempts, by result."))
	return &client.Hooks{
		Acquired: func(ctx context.Context, event client.AcquireEvent) {
			duration.Record(ctx, event.Took.Seconds(),
				metric.WithAttributes(attribute.String("outcome", outcome(event.Err))))
			_, span := tracer.Start(ctx, "lock "+strings.Join(event.Names, ", "),
				trace.WithTimestamp(event.Began), trace.WithSpanKind(trace.SpanKindClient))
			span.SetAttributes(attribute.StringSlice("coordd.lock.names", event.Names),
				attribute.Int64("coordd.lock.token", int64(event.Token)))
			if event.Err != nil {
				span.SetStatus(codes.Error, event.Err.Error())
			}
			span.End(trace.WithTimestamp(event.Began.Add(event.Took)))
		},
		Waiting: func(ctx context.Context, _ client.WaitEvent) { waits.Add(ctx, 1) },
		Lost: func(event client.LossEvent) {
			losses.Add(context.Background(), 1, metric.WithAttributes(attribute.String("reason",
				string(event.Err.Reason)), attribute.Bool("session", len(event.Names) == 0)))
		},
		Reconnected: func(event client.ReconnectEvent) {
			reconnects.Add(context.Background(), 1, metric.WithAttributes(attribute.Bool("connected",
				event.To != "")))
		},
	}, errors.Join(err1, err2, err3, err4)
}

func outcome(err error) string {
	var held *client.HeldError
	switch {
	case err == nil:
		return "acquired"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return "given up"
	case errors.As(err, &held):
		return "held"
	}
	return "failed"
}
