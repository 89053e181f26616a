package cli

import (
	"runtime/debug"

	"github.com/coordd/coordd/transport/httpapi"
)

// ReadBuild returns the build information in the binary. The version is "devel" if it has none.
func ReadBuild() httpapi.Build {
	build := httpapi.Build{Version: "devel", GoVersion: "unknown"}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return build
	}
	build.GoVersion = info.GoVersion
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
