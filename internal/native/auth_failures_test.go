package native

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/coordd/coordd/transport/transporttest"
)

func TestMissingDefaultUserIsLoggedDespiteOtherFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for user, want := range map[string]int{"app": 1, DefaultUser: 0} {
			var log strings.Builder
			s := newService(t, transporttest.NewFrozenNode(), userWith(user))
			s.logger = slog.New(slog.NewTextHandler(&log, nil))
			for _, name := range []string{"other", DefaultUser, DefaultUser} {
				s.Refused(name, "client")
			}
			if strings.Count(log.String(), "user default:PASSWORD") != want || s.WrongPasswords() != 3 {
				t.Errorf("with the user %s, the log has:\n%s", user, &log)
			}
		}
	})
}
