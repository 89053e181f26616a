//go:build unix

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// fakeAWS launches at most $QUOTA nodes. Like the real command, it describes the whole region if it
// gets no instance IDs.
const fakeAWS = `case "$*" in
*describe-vpcs*) echo vpc-1 172.31.0.0/16 ;;
*describe-subnets*) echo $SUBNETS ;;
*run-instances*t3.micro*) echo i-own ;;
*run-instances*)
  read -r count <count
  [ "$count" -lt "$QUOTA" ] || exit 254
  echo $((count + 1)) >count; echo "i-$count" ;;
*"describe-instances --instance-ids --query"*) echo other-1 other-2 other-3 ;;
*describe-instances*) for word; do case $word in i-*) echo "host-$word" ;; esac; done ;;
*) echo value ;;
esac`

// runEC2Steps pastes all steps into one shell, which goes on after errors. Every program that could
// reach a machine is a stand-in, and PATH has no other directory. It returns their calls.
func runEC2Steps(t *testing.T, subnets string, quota int) (calls string) {
	t.Helper()
	bash, err := exec.LookPath("bash")
	if err != nil {
		t.Skip(err)
	}
	page, err := os.ReadFile(root + "/docs/operations/aws-disks.md")
	section, _, _ := strings.Cut(string(page), "\n## EKS")
	var steps string
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```")
	for _, block := range blocks.FindAllStringSubmatch(section, -1) {
		steps += block[1]
	}
	dir := t.TempDir()
	write := func(name, content string) {
		path := filepath.Join(dir, name)
		err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700),
			os.WriteFile(path, []byte(content), 0o700))
	}
	const record = "#!/bin/sh\necho \"${0##*/} $*\" >>calls\n"
	for _, name := range strings.Fields(
		"bin/ssh bin/scp bin/ssh-add bin/sudo bin/coordd deploy/release deploy/install") {
		write(name, record)
	}
	write("bin/aws", record+fakeAWS)
	write("count", "0\n")
	write(".ssh/coordd.pem", "")
	write("cluster/operator.env", "")
	write("dist/hosts", "earlier-1 earlier-2 earlier-3")
	for _, name := range []string{"cat", "rm"} {
		path, missing := exec.LookPath(name)
		err = errors.Join(err, missing, os.Symlink(path, filepath.Join(dir, "bin", name)))
	}
	if err != nil {
		t.Fatal(err)
	}
	shell := exec.CommandContext(t.Context(), bash, "--norc", "-c", steps)
	shell.Dir, shell.Env = dir, []string{
		"PATH=" + dir + "/bin", "HOME=" + dir, "SUBNETS=" + subnets, fmt.Sprint("QUOTA=", quota),
	}
	output, status := shell.CombinedOutput()
	recorded, err := os.ReadFile(filepath.Join(dir, "calls"))
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("the steps end with %v:\n%s", status, output)
	return string(recorded)
}

func TestEC2StepsContactNoMachineWithoutThreeNodes(t *testing.T) {
	contact := regexp.MustCompile(`(?m)^(ssh|scp|sudo|coordd|install|aws ec2 describe-instances) .*`)
	for _, c := range []struct {
		subnets string
		quota   int
	}{{"a b c", 0}, {"a b c", 1}, {"a b c", 2}, {"a b", 3}, {"", 3}} {
		if calls := contact.FindAllString(runEC2Steps(t, c.subnets, c.quota), -1); calls != nil {
			t.Errorf("%+v: the steps went on with %q", c, calls)
		}
	}
}

func TestEC2StepsInstallTheThreeLaunchedNodes(t *testing.T) {
	calls := runEC2Steps(t, "a b c", 3)
	for _, want := range []string{
		"ssh -A ec2-user@host-i-own", "ssh host-i-0 ", "ssh host-i-1 ", "ssh host-i-2 ",
		" host-i-0 host-i-1 host-i-2\ninstall", "coordd lock",
	} {
		if !strings.Contains(calls, want) {
			t.Errorf("want %q in:\n%s", want, calls)
		}
	}
}
