// Command stored records the data that a release of coordd writes. Its tests check that this tree
// opens the data of every release with the same content.
//
// Before a release, when its code is committed, run this in the root of the repository, and commit
// the new archive in testdata:
//
//	go run ./test/stored 0.14
//
// An archive has a data directory of each log store, with a snapshot and later entries, and a
// backup if the release could write one. A JSON file beside each directory has the replies that
// the release gave before it was killed. Never replace an archive to make a test pass.
package main

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coordd/coordd/fsm"
	"github.com/coordd/coordd/internal/buildinfo"
	"github.com/coordd/coordd/internal/testkit/checkout"
	"github.com/coordd/coordd/internal/testkit/localcluster"
	"github.com/coordd/coordd/internal/testkit/releases"
)

// logStores are the values of --log-store, which every release has had.
var logStores = []string{"bolt", "wal"}

func main() {
	log.SetFlags(0)
	binary := flag.String("binary", "", "the release's `program`; by default it is built")
	flag.Parse()
	all := withUntagged(releases.All)
	i := slices.IndexFunc(all, func(r releases.Release) bool { return r.Name == flag.Arg(0) })
	if i < 0 || flag.NArg() != 1 {
		log.Fatal("usage: go run ./test/stored [-binary PROGRAM] RELEASE\n" +
			"RELEASE must be this tree's version, or be in internal/testkit/releases.")
	}
	if err := writeArchive(context.Background(), all[i], *binary); err != nil {
		log.Fatalf("record release %s: %v", flag.Arg(0), err)
	}
}

// withUntagged adds this tree's version to the releases if they lack it. Their table needs the hash
// of a release, so it cannot list the release that it is part of.
func withUntagged(tagged []releases.Release) []releases.Release {
	name := buildinfo.Version[:strings.LastIndex(buildinfo.Version, ".")]
	if tagged[len(tagged)-1].Name == name {
		return tagged
	}
	untagged := releases.Release{Name: name, Commit: "HEAD", MachineVersion: fsm.NewestVersion}
	return append(slices.Clone(tagged), untagged)
}

// archivePath returns the path of a release's archive, relative to this package.
func archivePath(release releases.Release) string {
	return filepath.Join("testdata", release.Name+".zip")
}

func writeArchive(ctx context.Context, release releases.Release, binary string) error {
	path := filepath.Join(checkout.Root(ctx), "test", "stored", archivePath(release))
	if _, err := os.Stat(path); err == nil {
		return fmt.Errorf("%s exists already", path)
	}
	work, err := os.MkdirTemp("", "coordd-stored-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if binary == "" {
		if binary, err = localcluster.BuildCommit(ctx, release.Commit, work); err != nil {
			return err
		}
	}
	data := filepath.Join(work, "data")
	if err := os.Mkdir(data, 0o700); err != nil {
		return err
	}
	for _, store := range logStores {
		if err := record(ctx, release, binary, filepath.Join(data, store), work); err != nil {
			return fmt.Errorf("%s: %w", store, err)
		}
	}
	var content bytes.Buffer
	archive := zip.NewWriter(&content)
	if err := errors.Join(archive.AddFS(os.DirFS(data)), archive.Close()); err != nil {
		return err
	}
	return os.WriteFile(path, content.Bytes(), 0o644)
}
