package admin

import (
	"fmt"
	"strings"

	"github.com/coordd/coordd/transport/resp"
)

// environment lists the names and values of the variables in operator.env or app.env.
type environment [][2]string

// newEnvironment returns the variables with which a user reaches the cluster. The password is empty
// if only its hash is known.
func newEnvironment(endpoints []string, authority string, user resp.User) environment {
	return environment{
		{"COORDD_ENDPOINTS", strings.Join(endpoints, ",")}, {"COORDD_TLS_CA", authority},
		{"COORDD_USER", user.Name}, {"COORDD_PASSWORD", strings.Join(user.Passwords, "")},
	}
}

// text returns a file for a shell, systemd's EnvironmentFile and dotenv libraries. systemd logs and
// ignores an assignment that begins with "export", and some libraries reject a line that assigns
// nothing. So the last line is an export command to a shell, and an unused variable to the others.
func (e environment) text() string {
	var text strings.Builder
	export := "_COORDD_SHELL=1 export"
	for _, variable := range e {
		// systemd does not recognize an opening quote after a backslash sequence.
		value := strings.ReplaceAll(shellWord(variable[1]), `'\''`, `'"'"'`)
		fmt.Fprintf(&text, "%s=%s\n", variable[0], value)
		export += " " + variable[0]
	}
	return text.String() + export + "\n"
}

// shellOnlyText returns the file as releases up to 0.7 wrote it.
func (e environment) shellOnlyText() string {
	var text strings.Builder
	for _, variable := range e {
		fmt.Fprintf(&text, "export %s=%s\n", variable[0], shellWord(variable[1]))
	}
	return text.String()
}
