package tidy

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// markdownLink matches the target of [text](target) and stops before a title or a blank.
var markdownLink = regexp.MustCompile(`\]\(([^)\s]+)[^)]*\)`)

// checkLinks fails for a relative link in Markdown that leads to no file or folder.
// A link to a heading of a Markdown file must name one that exists.
func checkLinks(tree *Tree) ([]Finding, error) {
	known := map[string]bool{}
	anchors := map[string]map[string]bool{}
	for _, file := range tree.Files {
		if path.Ext(file.Path) == ".md" {
			anchors[file.Path] = markdownAnchors(file.Source)
		}
		for name := file.Path; name != "."; name = path.Dir(name) {
			known[name] = true
		}
	}
	var findings []Finding
	for _, file := range tree.Files {
		if path.Ext(file.Path) != ".md" {
			continue
		}
		inCode := false // where a call of a generic function looks like a link
		for number, line := range bytes.Split(file.Source, []byte("\n")) {
			if bytes.HasPrefix(line, []byte("```")) {
				inCode = !inCode
			}
			if inCode {
				continue
			}
			for _, match := range markdownLink.FindAllSubmatch(line, -1) {
				target, fragment, _ := strings.Cut(string(match[1]), "#")
				if strings.Contains(target, ":") {
					continue // another site
				}
				wanted := path.Join(file.Dir(), target)
				if target == "" {
					wanted = file.Path
				}
				if page := anchors[wanted]; page != nil && fragment != "" && !page[fragment] {
					findings = append(findings, Finding{Path: file.Path, Line: number + 1,
						Text: wanted + " has no heading #" + fragment})
				}
				if known[wanted] || wanted == "." || tree.exists(wanted) {
					continue
				}
				findings = append(findings, Finding{Path: file.Path, Line: number + 1, Text: "the link to " + target + " leads nowhere"})
			}
		}
	}
	return findings, nil
}

var (
	markdownHeading = regexp.MustCompile(`(?m)^#+ (.*)$`)
	markdownCode    = regexp.MustCompile("(?ms)^```.*?^```")
	htmlAnchor      = regexp.MustCompile(`<a id="([^"]+)"`)
	notInAnchor     = regexp.MustCompile(`[^\pL\pN _-]`)
)

// markdownAnchors returns the fragments that links to a page may name, as GitHub derives them.
func markdownAnchors(source []byte) map[string]bool {
	anchors := map[string]bool{}
	text := markdownCode.ReplaceAllString(string(source), "")
	for _, match := range markdownHeading.FindAllStringSubmatch(text, -1) {
		words := notInAnchor.ReplaceAllString(strings.ToLower(match[1]), "")
		anchors[strings.ReplaceAll(words, " ", "-")] = true
	}
	for _, match := range htmlAnchor.FindAllStringSubmatch(text, -1) {
		anchors[match[1]] = true
	}
	return anchors
}

// exists looks on disk for what a tree does not hold, such as test data.
func (t *Tree) exists(relative string) bool {
	_, err := os.Stat(filepath.Join(t.Root, filepath.FromSlash(relative)))
	return err == nil
}
