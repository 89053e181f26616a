//go:build integration

package main

import (
	"testing"

	"github.com/coordd/coordd/internal/testkit/plant"
	"github.com/coordd/coordd/test/rules/rule"
)

// A rule's code may still be found after a change to the types around it.
func TestRulesCompile(t *testing.T) {
	repository, err := root(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	combination, err := plant.Combine(repository, t.TempDir(), editsOf(rule.All()))
	if err == nil {
		err = combination.Check(repository)
	}
	if err != nil {
		t.Error(err)
	}
}
