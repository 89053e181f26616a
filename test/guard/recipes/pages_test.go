package recipes

import (
	"testing"

	"github.com/coordd/coordd/internal/testkit/pages"
)

func TestDocSnippetsMatchTests(t *testing.T) {
	for _, page := range []string{"choosing", "moving"} {
		err := pages.CheckSnippets("../../../docs/"+page+".md", page+"_test.go")
		if err != nil {
			t.Error(err)
		}
	}
}
