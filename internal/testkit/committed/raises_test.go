package committed

import (
	"fmt"
	"testing"
)

func TestJudgeFollowsRaises(t *testing.T) {
	grant := func(index, token int, commands string) string {
		return fmt.Sprintf(`{"index":%d,"commands":[%s],"events":[{"type":"began","name":"%[1]d",`+
			`"token":%[3]d}]}`+"\n", index, commands, token)
	}
	const (
		raise   = `{"kind":"raise_tokens","above":100,"reply":{"status":"OK"}}`
		lower   = `{"kind":"raise_tokens","above":50,"reply":{"status":"OK"}}`
		refused = `{"kind":"raise_tokens","above":100,"reply":{"again":true}}`
		first   = `{"index":5,"commands":[` + raise + `]}` + "\n"
	)
	for name, test := range map[string]struct {
		log   string
		valid bool
	}{
		"raised":                  {grant(5, 5, raise) + grant(7, 102, ""), true},
		"ignored":                 {grant(5, 5, raise) + grant(7, 7, ""), false},
		"raised too far":          {grant(5, 5, raise) + grant(7, 103, ""), false},
		"raised within its entry": {grant(4, 4, "") + grant(5, 100, raise), false},
		"not lowered":             {grant(5, 5, raise) + grant(6, 101, lower) + grant(7, 102, ""), true},
		"lowered":                 {grant(5, 5, raise) + grant(6, 101, lower) + grant(7, 51, ""), false},
		"refused":                 {grant(5, 5, refused) + grant(7, 7, ""), true},
		"refused but raised":      {grant(5, 5, refused) + grant(7, 102, ""), false},
		"unknown base":            {first + grant(7, 900, ""), true},
		"unknown base, ignored":   {first + grant(7, 7, ""), false},
	} {
		if got := judgeText(t, test.log).Violations; (len(got) == 0) != test.valid {
			t.Errorf("%s: got the violations %q", name, got)
		}
	}
}
