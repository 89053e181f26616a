// Package releases lists the releases of coordd. Every compatibility check reads this list.
package releases

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
)

// Release is a released version of coordd.
type Release struct {
	Name   string
	Commit string
	// MachineVersion is the newest one that the release knows.
	MachineVersion uint32
}

// All lists the releases, oldest first.
var All = []Release{
	{"0.1", "18a9a77", 1},
	{"0.2", "50b6563", 7},
	{"0.3", "4ddb9c23", 8},
	{"0.4", "b36d4f13", 9},
	{"0.5", "452de06b", 10},
	{"0.6", "71e7bf83", 10},
	{"0.7", "f6ac952a", 11},
	{"0.8", "4fa01a15", 12},
	{"0.9", "00b97378", 13},
	{"0.10", "4e8c09c3", 14},
	{"0.11", "f4ed23f3", 14},
	{"0.12", "d662c664", 14},
	{"0.13", "9cac87bb", 14},
	{"0.14", "1e338d2e", 15},
	{"0.15", "279cbf80", 16},
}

// Last returns the newest release.
func Last() Release { return All[len(All)-1] }

// MachineVersions returns the distinct machine versions of the releases, in ascending order.
func MachineVersions() (versions []uint32) {
	for _, release := range All {
		versions = append(versions, release.MachineVersion)
	}
	return slices.Compact(versions)
}

// Commit returns the commit of a release such as "0.5". Any other text is returned unchanged.
func Commit(name string) string {
	for _, release := range All {
		if release.Name == name {
			return release.Commit
		}
	}
	return name
}

// Extract writes the files of a release or a commit of the repository to dir, which it creates.
func Extract(ctx context.Context, repository, name, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var stderr bytes.Buffer
	archive := exec.CommandContext(ctx, "git", "-C", repository, "archive", Commit(name))
	archive.Stderr = &stderr
	tar, err := archive.Output()
	if err != nil {
		return fmt.Errorf("%s is not in this clone (git fetch --unshallow gets it): %w: %s",
			name, err, bytes.TrimSpace(stderr.Bytes()))
	}
	unpack := exec.CommandContext(ctx, "tar", "-xf", "-", "-C", dir)
	unpack.Stdin = bytes.NewReader(tar)
	if output, err := unpack.CombinedOutput(); err != nil {
		return fmt.Errorf("unpack the sources of %s: %w\n%s", name, err, output)
	}
	return nil
}
