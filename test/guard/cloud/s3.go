package cloud

import (
	"crypto/md5"
	"fmt"
	"io"
	"net/http"
	"sync"
)

// S3 stores objects and supports conditional writes.
type S3 struct {
	// IgnoresConditions imitates stores that accept If-Match without enforcing it.
	IgnoresConditions bool

	// ConflictEvery rejects every nth conditional write with 409. Zero disables that.
	ConflictEvery int

	mu      sync.Mutex
	objects map[string][]byte
	writes  int
}

// ServeHTTP implements http.Handler.
func (s *S3) ServeHTTP(writer http.ResponseWriter, request *http.Request) {
	body, err := io.ReadAll(request.Body)
	if err != nil {
		return // the client disconnected
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	object, found := s.objects[request.URL.Path]
	switch request.Method {
	case http.MethodGet:
		if !found {
			refuse(writer, http.StatusNotFound, "NoSuchKey")
			return
		}
		writer.Header().Set("ETag", etag(object))
		_, _ = writer.Write(object)
	case http.MethodPut:
		if status, code := s.condition(request.Header, object, found); status != 0 {
			refuse(writer, status, code)
			return
		}
		if s.objects == nil {
			s.objects = map[string][]byte{}
		}
		s.objects[request.URL.Path] = body
		writer.Header().Set("ETag", etag(body))
	case http.MethodDelete:
		delete(s.objects, request.URL.Path)
		writer.WriteHeader(http.StatusNoContent)
	default:
		refuse(writer, http.StatusMethodNotAllowed, "MethodNotAllowed")
	}
}

// condition returns the error for a conditional write, or status 0 if it may proceed.
func (s *S3) condition(header http.Header, object []byte, found bool) (status int, code string) {
	match, none := header.Get("If-Match"), header.Get("If-None-Match")
	if s.IgnoresConditions || match == "" && none == "" {
		return 0, ""
	}
	s.writes++
	switch {
	case s.ConflictEvery > 0 && s.writes%s.ConflictEvery == 0:
		return http.StatusConflict, "ConditionalRequestConflict"
	case match != "" && !found:
		return http.StatusNotFound, "NoSuchKey"
	case match != "" && match != etag(object), none != "" && found:
		return http.StatusPreconditionFailed, "PreconditionFailed"
	}
	return 0, ""
}

func etag(object []byte) string { return fmt.Sprintf(`"%x"`, md5.Sum(object)) }

func refuse(writer http.ResponseWriter, status int, code string) {
	writer.Header().Set("Content-Type", "application/xml")
	writer.WriteHeader(status)
	fmt.Fprintf(
		writer,
		`<?xml version="1.0" encoding="UTF-8"?><Error><Code>%s</Code><Message>refused</Message></Error>`,
		code,
	)
}
