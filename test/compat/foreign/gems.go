package foreign

import "os/exec"

const uniqueJobs = "sidekiq-unique-jobs"

// MissingGem says how to install the client's library if that is a gem which Debian lacks and Ruby
// does not find in the tested version. Otherwise it returns "".
func (c Client) MissingGem() string {
	if c.Package != uniqueJobs {
		return ""
	}
	version := unlisted[uniqueJobs]
	check := `require "sidekiq-unique-jobs"; exit(SidekiqUniqueJobs::VERSION == ARGV[0])`
	if exec.Command("ruby", "-e", check, version).Run() == nil {
		return ""
	}
	return "not installed (gem install " + uniqueJobs + " --version " + version + ")"
}
