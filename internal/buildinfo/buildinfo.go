// Package buildinfo reads the version of coordd from the binary.
package buildinfo

import (
	"runtime/debug"

	"github.com/coordd/coordd/transport/httpapi"
)

const modulePath = "github.com/coordd/coordd"

// Read returns the build information of coordd. The version is "devel" if it has none.
func Read() httpapi.Build {
	build := httpapi.Build{Version: "devel", GoVersion: "unknown"}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return build
	}
	build.GoVersion = info.GoVersion
	for _, module := range info.Deps {
		if module.Path != modulePath {
			continue
		}
		// The version and revision of the main module are those of the embedding program.
		if module.Replace == nil {
			build.Version = module.Version
		}
		return build
	}
	if info.Main.Version != "" && info.Main.Version != "(devel)" {
		build.Version = info.Main.Version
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
