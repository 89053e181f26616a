package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestPublicTestsLeaveOutWhatDependsOnInternals(t *testing.T) {
	folder := t.TempDir()
	for name, source := range map[string]string{
		"inside":   `package p; func shared() {}; func Hook() {}`,
		"hooked":   `package p_test; import "m/p"; func hooked() { p.Hook() }`,
		"helper":   `package p_test; import "m/internal/x"; func helper() { x.F() }`,
		"direct":   `package p_test; func direct() { helper() }`,
		"a_second": `package p_test; func second() { direct() }`,
		"public":   `package p_test; import "m/p"; func shared() { helper := p.F; helper() }`,
	} {
		err := os.WriteFile(filepath.Join(folder, name+"_test.go"), []byte(source), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	got, err := publicTests(folder)
	if err != nil || !slices.Equal(got, []string{filepath.Join(folder, "public_test.go")}) {
		t.Errorf("got %v, %v", got, err)
	}
}
