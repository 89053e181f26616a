package main

import (
	"fmt"
	"slices"
	"strings"
)

// breakKinds are the first words of the lines of breaks.txt. sdk/check-names reads the last three.
var breakKinds = []string{"go", "example", "program", "python", "node", "java"}

// parseBreaks returns the names in the text of breaks.txt, by kind.
func parseBreaks(text string) (map[string][]string, error) {
	names := map[string][]string{}
	for i, line := range strings.Split(text, "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		subject, step, _ := strings.Cut(line, " => ")
		kind, name, _ := strings.Cut(subject, " ")
		if !slices.Contains(breakKinds, kind) || name == "" || strings.TrimSpace(step) == "" {
			return nil, fmt.Errorf("line %d of breaks.txt is not KIND NAME => UPGRADE STEP", i+1)
		}
		names[kind] = append(names[kind], name)
	}
	return names, nil
}
