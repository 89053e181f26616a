package redisacl

import "testing"

func TestOnlyMonitors(t *testing.T) {
	for rules, want := range map[string]bool{
		"-@all +ping +info":                         true,
		"~* &* -@all +command|docs +client|setname": true,
		"-@all +@fast -get":                         true,
		"-@all +@fast":                              false,
		"+@all":                                     false,
		"+@all -@fast":                              false,
		"-@all +ping +acl|setuser":                  false,
		"-@all +ping +client":                       false,
		"-@all +ping (~lock:* -@all +set)":          false,
	} {
		users, err := Parse([]string{"user u on nopass " + rules}, 0, func(string) ([]string, error) {
			return []string{"ping", "get"}, nil
		})
		if got := users["u"].OnlyMonitors(); got != want || err != nil {
			t.Errorf("%s: got %t, %v", rules, got, err)
		}
	}
}
