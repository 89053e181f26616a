package options

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestHelpListsUngroupedFlagsFirstAndGroupsInOrder(t *testing.T) {
	set := New(Command{Name: "try"})
	for _, name := range []string{"a", "new", "cert", "key"} {
		set.String(name, "", strings.Repeat("word ", 50))
	}
	set.Group("TLS", "key FILE", "cert")
	var help strings.Builder
	set.WriteHelp(&help)
	got := regexp.MustCompile(`(?m)^(\w+:|  -.*)$`).FindAllString(help.String(), -1)
	want := []string{
		"Usage:", "Flags:", "  -a VALUE", "  --new VALUE", "TLS:", "  --key FILE", "  --cert VALUE",
	}
	if !slices.Equal(got, want) {
		t.Errorf("help has the lines %q, want %q", got, want)
	}
	for line := range strings.Lines(help.String()) {
		if len(line) > helpColumns+1 {
			t.Errorf("this line is not wrapped: %s", line)
		}
	}
}
