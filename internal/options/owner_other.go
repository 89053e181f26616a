//go:build !unix

package options

import "io/fs"

func ownedByRoot(fs.FileInfo) bool { return false }
