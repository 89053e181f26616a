package redisacl

import "testing"

func TestS39_MayWriteFindsEveryWriter(t *testing.T) {
	writes := []string{"set", "hset", "function|load"}
	categories := map[string][]string{"write": writes, "read": {"get"}, "hash": {"hset", "hget"}}
	for rules, want := range map[string]bool{
		"~* +@all":                      true,
		"~lock:job -@all +set":          true,
		"~cron:* -@all +set":            true,
		"~*:job -@all +@hash":           true,
		"%W~l[aeo]c?:1* +@all":          true,
		"~cache:* +@all (~lock:* +set)": true,
		"~* -@all +set|lock:job":        true,
		"~* +@all -@write":              false,
		"~* -@all +@read +eval":         false,
		"~* -@all +function":            false,
		"%R~* +@all":                    false,
		"~cache:* ~lock ~locks:* +@all": false,
		"~lock:* +get (~cache:* +set)":  false,
	} {
		users, err := Parse([]string{"user u on " + rules}, 0, func(name string) ([]string, error) {
			return categories[name], nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := users["u"].MayWrite(writes, []string{"lock:", "cron:"}); got != want {
			t.Errorf("%s: MayWrite = %t, want %t", rules, got, want)
		}
	}
}
