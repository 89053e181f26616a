package admin

import (
	"regexp"
	"strings"
	"testing"

	"github.com/coordd/coordd/transport/resp"
)

// Some dotenv libraries, such as godotenv, reject a file that has any other line.
func TestEachLineOfEnvironmentIsAnAssignment(t *testing.T) {
	assignment := regexp.MustCompile(`^\w+=`)
	text := newEnvironment([]string{"a:7379"}, "/ca.pem", resp.User{Name: "app"}).text()
	for line := range strings.Lines(text) {
		if !assignment.MatchString(line) {
			t.Errorf("%q is not an assignment", line)
		}
	}
}
