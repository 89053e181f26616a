//go:build integration && linux

package year

import (
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/coordd/coordd/test/jepsen-lite/disk"
	"github.com/coordd/coordd/test/jepsen-lite/history"
)

// backup is a file of coordd backup, and the value that the counter had in it.
type backup struct {
	path    string
	counter int
	token   int64 // of the last lock that the operator took before it
	// restores is the number of restores and recoveries before it, which identifies its cluster.
	restores int
	// damagedSince reports that a damaged node was recovered after the backup.
	damagedSince bool
}

// backUp follows "Take a backup".
func (c *cluster) backUp() {
	path := filepath.Join(c.dir, fmt.Sprint(c.random.Uint32(), ".backup"))
	c.backup = backup{path: path, counter: c.counter, token: c.token, restores: len(c.restores)}
	c.operate("backup", c.backup.path)
	c.requireRefusal(func() string { return c.checksums(c.backup.path) },
		func() result { return c.try("backup", c.backup.path) })
}

// restore follows "Restore a backup" with the newest backup, which may be many steps old.
func (c *cluster) restore() {
	if c.backup.path == "" {
		c.backUp()
	}
	first := c.loseCluster()
	restore := func(content string, flags ...string) result {
		return c.inContainer(first, strings.NewReader(content), append([]string{
			"restore", "-", "--data-dir", dataDir, "--replace", "--grant-after", lockTTL.String(),
		}, flags...)...)
	}
	const inPlace = "--rename-existing"
	content := readFile(c.t, c.backup.path)
	volume := func() string { return c.checksums(first.path(volumeDir)) }
	c.requireRefusal(volume, func() result { return restore(content) })
	c.requireRefusal(volume, func() result { return restore(content[:len(content)-9], inPlace) })
	c.require(restore(content, append(c.tokenFloorFlags(), inPlace)...))
	c.startReplacement(first, c.backup.restores == len(c.restores))
	c.counter = c.backup.counter
	c.requireCounter()
}

// tokenFloorFlags returns the floor that the manual requires if the recovery of a damaged node has
// made tokens longer than the backup's. Only a state below machine version 14 can cause that. Every
// other restore must issue higher tokens without a floor.
func (c *cluster) tokenFloorFlags() []string {
	const firstLongToken = 1e14
	grown := c.backup.token < firstLongToken && c.token >= firstLongToken
	if !c.fromPrevious || !c.backup.damagedSince || !grown {
		return nil
	}
	c.t.Logf("  the token floor is %d", c.token)
	return []string{"--token-floor", fmt.Sprint(c.token)}
}

// recoverFromSurvivor follows "Recover from a lost majority". The survivor usually has a damaged
// file.
func (c *cluster) recoverFromSurvivor() {
	survivor := c.loseCluster()
	c.require(c.inContainer(survivor, nil, "inspect", "verify", dataDir))
	damaged := c.random.IntN(4) > 0 && c.damage(survivor)
	for _, h := range c.working() {
		before := c.checksums(h.path(volumeDir))
		c.require(c.inContainer(h, nil, "recover", dataDir, "--dry-run"))
		if after := c.checksums(h.path(volumeDir)); after != before {
			c.t.Fatalf("--dry-run changed the volume of %s from\n%s\nto\n%s", h, before, after)
		}
	}
	c.require(c.inContainer(survivor, nil, "recover", dataDir, "--data-dir", dataDir,
		"--rename-existing", "--grant-after", lockTTL.String()))
	c.startReplacement(survivor, true)
	if damaged {
		c.backup.damagedSince = true
		c.counter = min(c.counter, c.readCounter(survivor))
	}
	c.requireCounter()
}

// damage damages a file in the Raft directory of a stopped node. It spares the node's last
// snapshot, and the log if there is no snapshot, because nothing can be recovered without them.
func (c *cluster) damage(h *host) (damaged bool) {
	glob := func(pattern string) []string {
		paths, err := filepath.Glob(filepath.Join(h.path(dataDir), "raft", pattern))
		must(c.t, err)
		return slices.DeleteFunc(paths, func(path string) bool {
			info, err := os.Stat(path)
			return err != nil || info.IsDir() || strings.Contains(path, ".tmp")
		})
	}
	files, snapshots := glob("*"), len(glob("snapshots/*/state.bin"))
	switch kind := c.random.IntN(4); {
	case kind < 2 && snapshots > 0:
		files = glob("wal/*")
	case kind == 2 && snapshots > 1:
		files = glob("snapshots/*/*")
	}
	if len(files) == 0 {
		return false
	}
	path := pick(c.random, files)
	used, err := disk.Used(path)
	must(c.t, err)
	how, err := disk.Damage(path, int(c.random.Float64()*float64(used)), c.random)
	must(c.t, err)
	c.t.Logf("  %s of %s %s", strings.TrimPrefix(path, h.dir), h, how)
	return true
}

// loseCluster stops the nodes, except for one that is cut off, and returns the host on which the
// new cluster will begin. Its machine version is the newest, so it needs the current image.
func (c *cluster) loseCluster() *host {
	c.removeBootstrapExpect()
	if c.fault == empty {
		c.wipe(c.impaired)
	}
	for _, h := range c.working() {
		c.stop(h)
		h.image = c.current
	}
	return pick(c.random, c.working())
}

// startReplacement starts a new cluster on one host, and adds the other hosts. A node of the
// old cluster that was down or cut off must retire when it returns, if the new state comes from
// that cluster. A backup of an earlier cluster does not know it, so the operator stops the node.
func (c *cluster) startReplacement(first *host, retires bool) {
	others := without(c.working(), first)
	for _, h := range others {
		c.wipe(h)
	}
	c.restores = append(c.restores, history.Now())
	c.start(first)
	c.awaitReady(first)
	if old, was := c.impaired, c.fault; old != nil {
		c.endFault()
		if was == down {
			c.launch(old)
		}
		if retires {
			c.awaitExit(old, "its cluster was replaced")
		} else {
			c.awaitReady(first)
			c.stop(old)
		}
		c.wipe(old)
		old.image = c.current
		others = append(others, old)
	}
	c.start(others...)
	for _, h := range others {
		c.admit(h)
	}
	c.startApplication() // a client follows at once only a cluster restored from its own
	c.setLogPassword()   // the users in the log are those of the backup
	c.operate("cli", "DEL", "job")
}

// checksums lists the files at or below a path with their checksums.
func (c *cluster) checksums(root string) string {
	var list strings.Builder
	must(c.t, filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		fmt.Fprintf(&list, "%s %08x\n", path, crc32.ChecksumIEEE(content))
		return err
	}))
	return list.String()
}
