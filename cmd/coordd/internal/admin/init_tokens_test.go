package admin

import (
	"strings"
	"testing"
)

func TestOnlyNewProductionDirectoriesGetClockTokens(t *testing.T) {
	for _, test := range []struct {
		runs []string
		file string
		want bool
	}{
		{[]string{"a"}, "a/" + configFile, false},
		{[]string{"a", "b c"}, "c/" + configFile, false},
		{[]string{"a b c"}, "a/" + configFile, true},
		{[]string{"a b c d e", "--formed", "f"}, "f/" + configFile, true},
		{[]string{"--kubernetes coordd"}, valuesFile, true},
	} {
		dir := t.TempDir()
		isSet := func() bool { return strings.Contains(readTree(t, dir)[test.file], "tokens-from-clock") }
		for _, arguments := range test.runs {
			mustInit(t, dir, arguments)
		}
		if got := isSet(); got != test.want {
			t.Errorf("%q: %s has the setting: %t", test.runs, test.file, got)
		}
		// This is the file of an earlier release, or of an operator who has opted out.
		writeFile(t, dir, settingsFile, settingsTemplate)
		mustInit(t, dir, "")
		if isSet() {
			t.Errorf("%q: a later run has added the setting", test.runs)
		}
	}
}
