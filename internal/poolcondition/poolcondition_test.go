package poolcondition

import (
	"slices"
	"strconv"
	"strings"
	"testing"
)

func TestSend(t *testing.T) {
	for _, test := range []struct {
		name, command string
		replies, want []string
	}{
		{"no conflict", "POOL.CREATE", []string{""}, []string{"DELETIONS 0"}},
		{"changes", "POOL.DELETE", []string{"CONFLICT 4", "CONFLICT 6", ""},
			[]string{"VERSION 0", "VERSION 4", "VERSION 6"}},
		{"a replacement", "POOL.EVICT", []string{"CONFLICT 7-0", "CONFLICT 9-0"},
			[]string{"EPOCH 0-0", "EPOCH 7-0"}},
		{"a refusal", "POOL.DELETE", []string{"POOLBUSY"}, []string{"VERSION 0"}},
		{"another error", "POOL.EVICT", []string{"ERR"}, []string{"EPOCH 0-0"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			var sent []string
			Send([]string{test.command}, func(words []string) (code, current string) {
				code, current, _ = strings.Cut(test.replies[len(sent)], " ")
				sent = append(sent, strings.Join(words[1:], " "))
				return code, current
			})
			if !slices.Equal(sent, test.want) {
				t.Errorf("sent %q, want %q", sent, test.want)
			}
		})
	}
}

// The number of deletions changes with every deleted pool, so a cleanup of other pools refuses a
// creation many times in a row.
func TestCreationOutlastsDeletionsOfOtherPools(t *testing.T) {
	deletions, created := 0, false
	Send([]string{"POOL.CREATE", "p"}, func(words []string) (code, current string) {
		deletions = min(deletions+1, 1024)
		if current = strconv.Itoa(deletions); words[len(words)-1] != current {
			return "CONFLICT", current
		}
		created = true
		return "", ""
	})
	if !created {
		t.Errorf("Send gave up after %d deletions", deletions)
	}
}
