// Package buildinfo has the version of coordd, and reads from the binary how it was built.
package buildinfo

import (
	"runtime/debug"

	"github.com/coordd/coordd/transport/httpapi"
)

// Version is the release that this source is or will become. It stands here because a clone may
// have no tags. deploy/release reads it, and the Helm charts and CHANGELOG.md repeat it.
const Version = "0.16.0"

const modulePath = "github.com/coordd/coordd"

// Read returns the build information of coordd. The revision is empty if the build had no
// repository, or if coordd is a dependency of the program.
func Read() httpapi.Build {
	build := httpapi.Build{Version: Version, GoVersion: "unknown"}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return build
	}
	build.GoVersion = info.GoVersion
	if info.Main.Path != modulePath {
		return build
	}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			build.Revision = setting.Value
		case "vcs.modified":
			build.Modified = setting.Value == "true"
		}
	}
	return build
}
