package recipes

import (
	"testing"

	"github.com/coordd/coordd/internal/testkit/pages"
)

func TestDocSnippetsMatchTests(t *testing.T) {
	for page, test := range map[string]string{"choosing": "choosing", "coming-from": "moving"} {
		err := pages.CheckSnippets("../../../docs/"+page+".md", test+"_test.go")
		if err != nil {
			t.Error(err)
		}
	}
}
