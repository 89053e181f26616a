package campaign

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/s3guard"
)

// bucket is a resource of S3 objects, guarded by s3guard.Update.
type bucket struct {
	endpoint string
	base     http.RoundTripper
}

// Object implements s3guard.Store for one object of a bucket.
type Object struct {
	Client      *s3.Client
	Bucket, Key string
}

// Read implements s3guard.Store.
func (o Object) Read(ctx context.Context) (etag string, body []byte, err error) {
	got, err := o.Client.GetObject(ctx, &s3.GetObjectInput{Bucket: &o.Bucket, Key: &o.Key})
	var absent *types.NoSuchKey
	if errors.As(err, &absent) {
		return "", nil, s3guard.ErrAbsent
	}
	if err != nil {
		return "", nil, err
	}
	defer got.Body.Close()
	body, err = io.ReadAll(got.Body)
	return aws.ToString(got.ETag), body, err
}

// Write implements s3guard.Store.
func (o Object) Write(ctx context.Context, put s3guard.Put) error {
	input := &s3.PutObjectInput{Bucket: &o.Bucket, Key: &o.Key, Body: bytes.NewReader(put.Body)}
	if put.IfMatch != "" {
		input.IfMatch = &put.IfMatch
	} else {
		input.IfNoneMatch = &put.IfNoneMatch
	}
	_, err := o.Client.PutObject(ctx, input)
	return err
}

func (b *bucket) object(h *holder, lock string) Object {
	client := s3.NewFromConfig(
		configuration(b.endpoint, b.base, h),
		func(o *s3.Options) { o.UsePathStyle = true },
	)
	return Object{Client: client, Bucket: "guarded", Key: lock}
}

func (b *bucket) prepare(context.Context, string) error { return nil }

func (b *bucket) hold(ctx context.Context, h *holder, lock string) []writeResult {
	fence, err := guard.New(lock, h.token)
	if err != nil {
		return nil
	}
	object := b.object(h, lock)
	var all []writeResult
	for _, write := range []string{h.name + "1", h.name + "2"} {
		err := s3guard.Update(ctx, object, fence, func(content []byte) ([]byte, error) {
			return fmt.Appendf(
				content,
				"%d/%s/%d ",
				h.token,
				write,
				strings.Count(string(content), " "),
			), nil
		})
		all = append(all, writeResult{write: write, outcome: outcomeOf(err)})
	}
	return all
}

// outcomeOf maps a guard's error to the outcome of the write.
func outcomeOf(err error) outcome {
	var unknownErr *guard.UnknownError
	switch {
	case err == nil:
		return done
	case errors.As(err, &unknownErr):
		return unknown
	case errors.Is(err, guard.ErrStale):
		return refused
	}
	return failed
}

func (b *bucket) entries(ctx context.Context, lock string) ([]entry, error) {
	etag, body, err := b.object(nil, lock).Read(ctx)
	if errors.Is(err, s3guard.ErrAbsent) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	object, err := s3guard.Open(etag, body)
	if err != nil {
		return nil, err
	}
	return parseEntries(string(object.Content))
}
