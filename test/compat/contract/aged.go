package contract

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strconv"
	"time"
)

// Age is the offset that Aged adds. With it, the cluster's time in ms does not fit a signed 32-bit
// integer.
const Age = 30 * 24 * time.Hour

var timestampField = regexp.MustCompile(`"(now|deadline|since|until|at|ended)_ms":([1-9][0-9]*)`)

// Aged starts a proxy for a node that adds Age to every timestamp in its responses. The caller must
// close it.
func Aged(node string) (*httptest.Server, error) {
	target, err := url.Parse(node)
	if err != nil {
		return nil, err
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(response *http.Response) error {
		body, err := io.ReadAll(response.Body)
		if err != nil {
			return err
		}
		if response.Request.URL.Path != "/openapi.json" {
			body = timestampField.ReplaceAllFunc(body, addAge)
		}
		response.Body = io.NopCloser(bytes.NewReader(body))
		response.ContentLength = int64(len(body))
		response.Header.Set("Content-Length", strconv.Itoa(len(body)))
		return nil
	}
	return httptest.NewServer(proxy), nil
}

func addAge(field []byte) []byte {
	parts := timestampField.FindSubmatch(field)
	ms, err := strconv.ParseInt(string(parts[2]), 10, 64)
	if err != nil {
		return field
	}
	return fmt.Appendf(nil, `"%s_ms":%d`, parts[1], ms+Age.Milliseconds())
}
