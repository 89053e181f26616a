package console

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"path"
	"regexp"
	"strings"
	"testing"
)

func get(t *testing.T, url string, header ...string) *httptest.ResponseRecorder {
	t.Helper()
	request := httptest.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	for i := 0; i+1 < len(header); i += 2 {
		request.Header.Set(header[i], header[i+1])
	}
	recorder := httptest.NewRecorder()
	Handler().ServeHTTP(recorder, request)
	return recorder
}

// eachAsset calls visit with the URL path and content of each file.
func eachAsset(t *testing.T, visit func(served, content string)) {
	t.Helper()
	seen := 0
	err := fs.WalkDir(embedded, "assets", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := embedded.ReadFile(name)
		served := Folder + strings.TrimPrefix(name, "assets/")
		if path.Base(name) == "index.html" {
			served = "/"
		}
		seen++
		visit(served, string(content))
		return err
	})
	if err != nil || seen < 10 {
		t.Fatalf("%d files: %v", seen, err)
	}
}

func TestEveryFileIsServedSafely(t *testing.T) {
	eachAsset(t, func(served, content string) {
		response := get(t, served)
		if response.Code != http.StatusOK || response.Body.String() != content {
			t.Errorf("%s: %d, %d bytes", served, response.Code, response.Body.Len())
		}
		for name, want := range map[string]string{
			"Content-Security-Policy": "default-src 'none'", "X-Content-Type-Options": "nosniff",
			"X-Frame-Options": "DENY", "Cache-Control": "no-cache", "Referrer-Policy": "no-referrer",
			"Content-Type": types[path.Ext("index.html")],
		} {
			if name == "Content-Type" && served != "/" {
				want = types[path.Ext(served)]
			}
			if got := response.Header().Get(name); want == "" || !strings.Contains(got, want) {
				t.Errorf("%s has the header %s: %q, want %q", served, name, got, want)
			}
		}
		if strings.Contains(response.Header().Get("Content-Security-Policy"), "unsafe") {
			t.Errorf("the policy of %s allows unsafe sources", served)
		}
		etag := response.Header().Get("ETag")
		if again := get(t, served, "If-None-Match", etag); again.Code != http.StatusNotModified {
			t.Errorf("%s with a matching ETag: got status %d, want 304", served, again.Code)
		}
	})
	for _, missing := range []string{Folder, Folder + "index.html", Folder + "..%2fconsole.go"} {
		if response := get(t, missing); response.Code != http.StatusNotFound {
			t.Errorf("%s: %d", missing, response.Code)
		}
	}
}

var (
	otherHosts = regexp.MustCompile(`(https?:)?//[a-z0-9-]+\.[a-z0-9.-]+[^ '"]*`)
	references = regexp.MustCompile(`(?:from |import\()'(\.[^']+)'|(?:src|href)="(console/[^"]+)"`)
	unsafe     = regexp.MustCompile(
		`innerHTML|outerHTML|insertAdjacentHTML|document\.write|eval\(|\bstyle="|\son[a-z]+="|<style`)
)

// The page works without internet access and reveals its use to no third party.
func TestFilesNameNoOtherHost(t *testing.T) {
	eachAsset(t, func(served, content string) {
		for _, found := range otherHosts.FindAllString(content, -1) {
			if found != "http://www.w3.org/2000/svg" { // an XML namespace
				t.Errorf("%s names %s", served, found)
			}
		}
		if found := unsafe.FindString(content); found != "" {
			t.Errorf("%s contains %q, which the policy forbids or which parses text as HTML", served, found)
		}
		for _, match := range references.FindAllStringSubmatch(content, -1) {
			target := "/" + match[2]
			if match[1] != "" {
				target = path.Join(path.Dir(served), match[1])
			}
			if response := get(t, target); response.Code != http.StatusOK {
				t.Errorf("%s refers to %s, which does not exist", served, target)
			}
		}
	})
}
