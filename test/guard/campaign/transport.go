package campaign

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/credentials"
)

// transport injects a holder's faults into the SDK's HTTP requests.
type transport struct {
	base   http.RoundTripper
	holder *holder
}

// RoundTrip implements http.RoundTripper.
func (t *transport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx := request.Context()
	var body []byte
	if request.Body != nil {
		var err error
		if body, err = io.ReadAll(request.Body); err != nil {
			return nil, err
		}
		_ = request.Body.Close()
	}
	do := func(ctx context.Context) (*http.Response, error) {
		again := request.Clone(ctx)
		again.Body = io.NopCloser(bytes.NewReader(body))
		return t.base.RoundTrip(again)
	}
	discard := func(ctx context.Context) {
		if answer, err := do(ctx); err == nil {
			_, _ = io.Copy(io.Discard, answer.Body)
			_ = answer.Body.Close()
		}
	}
	switch t.holder.step(ctx) {
	case requestLost:
	case responseLost:
		discard(ctx)
	case requestLate:
		t.holder.later(func() { discard(context.WithoutCancel(ctx)) })
	default:
		return do(ctx)
	}
	t.holder.afterBreak(ctx)
	return nil, errBroken
}

// configuration returns an SDK configuration for a local fake store. It sets the endpoint and the
// credentials, so that the SDK looks up neither.
func configuration(endpoint string, base http.RoundTripper, h *holder) aws.Config {
	client := &http.Client{Transport: base}
	if h != nil {
		client.Transport = &transport{base, h}
	}
	return aws.Config{
		Region: "us-east-1", BaseEndpoint: aws.String(endpoint), HTTPClient: client,
		Credentials: credentials.NewStaticCredentialsProvider("local", "local", ""),
		Retryer: func() aws.Retryer { // the standard retryer with a short backoff
			return retry.AddWithMaxBackoffDelay(retry.NewStandard(), 5*time.Millisecond)
		},
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
	}
}
