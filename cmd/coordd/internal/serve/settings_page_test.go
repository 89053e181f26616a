package serve

import (
	"flag"
	"regexp"
	"strings"
	"testing"

	"github.com/coordd/coordd/internal/options"
	"github.com/coordd/coordd/internal/testkit/pages"
)

var rewritePages = flag.Bool("rewrite-pages", false, "write the pages in docs/reference")

const referenceDir = "../../../../docs/reference/"

var settingsIntro = strings.ReplaceAll(`# Settings

These are the settings of 'coordd serve'. Each one is a flag, an environment variable, and a key of
the TOML file that '--config' names. For example, '--data-dir /var/lib/coordd',
'COORDD_DATA_DIR=/var/lib/coordd' and 'data-dir = "/var/lib/coordd"' are the same setting. A flag
overrides the environment, and the environment overrides the file.

A duration needs a unit, such as '300ms' or '2s'. In the file, write a list as an array of strings
and a flag without a value as 'true'. 'coordd config check' validates the settings without starting
a node. Relative paths are relative to the working directory, not to the file.
[Deploy](../operations/deploy.md#change-the-cluster) shows how to change settings, and
[Secure](../operations/secure.md#users) describes the users file.
`, "'", "`")

var flagMention = regexp.MustCompile(`--[a-z][a-z-]*`)

func TestReferenceOfSettings(t *testing.T) {
	set := options.New(Command)
	declareServe(set)
	var page strings.Builder
	page.WriteString(settingsIntro)
	for _, topic := range set.Topics() {
		if topic.Title == "" {
			topic.Title = "General"
		}
		page.WriteString("\n## " + topic.Title + "\n\n" +
			pages.Header("Flag", "Environment variable", "Default", "Description"))
		for _, f := range topic.Flags {
			text := strings.ToUpper(f.Usage[:1]) + f.Usage[1:] + "."
			if !f.InFile {
				text += " The config file cannot set it."
			}
			page.WriteString(pages.Row(
				pages.Code(strings.TrimSpace("--"+f.Name+" "+f.Placeholder)), pages.Code(f.Variable),
				pages.Code(f.Default), flagMention.ReplaceAllString(pages.Text(text), "`$0`")))
		}
	}
	if err := pages.Sync(referenceDir+"settings.md", page.String(), *rewritePages); err != nil {
		t.Error(err)
	}
}
