package campaign

import (
	"path/filepath"
	"testing"

	"github.com/coordd/coordd/internal/testkit/plant"
)

// A change to a rule's code must also update its omission.
func TestOmissionsMatchSource(t *testing.T) {
	for _, one := range Omissions {
		if _, err := plant.Changed(filepath.Join("..", "..", ".."), one.Edits); err != nil {
			t.Errorf("%s: %v", one.Rule, err)
		}
	}
}
