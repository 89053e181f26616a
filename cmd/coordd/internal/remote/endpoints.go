package remote

import (
	"cmp"
	"errors"
	"net"
	"net/url"
	"strings"

	"github.com/coordd/coordd/internal/options"
)

// defaultURLPort is the port of a URL without one, as in every Redis client.
const defaultURLPort = "6379"

// endpointsValue is the value of --endpoints: addresses, or Redis URLs. A URL also sets the other
// flags of the connection, unless those are given. Errors never quote a URL, which may have a
// password.
type endpointsValue struct {
	*options.List
	flags *Flags
	login *url.Userinfo // of the first URL that has one
}

// Set implements flag.Value.
func (e *endpointsValue) Set(text string) error {
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		if strings.Contains(part, "://") {
			var err error
			if part, err = e.useURL(part); err != nil {
				return err
			}
		} else if strings.Contains(part, "@") { // it would be printed as a host name
			return errors.New("credentials need a URL of the form redis://USER:PASSWORD@HOST:PORT; " +
				"percent-encode special characters in the password")
		}
		if err := e.List.Set(part); err != nil {
			return err
		}
	}
	return nil
}

func (e *endpointsValue) useURL(text string) (address string, err error) {
	parsed, err := url.Parse(text)
	switch {
	case err != nil || parsed.Hostname() == "" || parsed.Fragment != "":
		return "", errors.New("this is not a URL of the form redis://USER:PASSWORD@HOST:PORT; " +
			"percent-encode special characters in the password")
	case parsed.Scheme != "redis" && parsed.Scheme != "rediss":
		return "", errors.New("a URL must begin with redis://, or with rediss:// for TLS")
	case parsed.RawQuery != "" || parsed.Path != "" && parsed.Path != "/" && parsed.Path != "/0":
		return "", errors.New("the URL must have no options, and no database other than 0; use flags " +
			"for those, and percent-encode special characters in the password")
	case parsed.User != nil && e.login != nil && parsed.User.String() != e.login.String():
		return "", errors.New("all URLs must have the same user and password")
	}
	f := e.flags
	e.login, f.useTLS = cmp.Or(e.login, parsed.User), f.useTLS || parsed.Scheme == "rediss"
	if password, has := parsed.User.Password(); has {
		f.user.Value = cmp.Or(f.user.Value, parsed.User.Username())
		f.Password.Value = cmp.Or(f.Password.Value, password)
	} else {
		f.userOrPassword = cmp.Or(f.userOrPassword, parsed.User.Username())
	}
	return net.JoinHostPort(parsed.Hostname(), cmp.Or(parsed.Port(), defaultURLPort)), nil
}
