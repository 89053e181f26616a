package plant

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// Edit replaces code that occurs exactly once in a declaration.
type Edit struct {
	Package string // its folder, relative to the repository
	In      string // a function (Run), a method (Node.Run), a type, a constant or a variable
	Old     string // any sequence of tokens; comments, spaces and line ends count for nothing
	New     string
	Import  string // a package that New needs and the file may lack
	Declare string // a declaration that New needs, put at the end of the file
}

// Changed gives the changed text of each file, by its name in the repository. Code that is not
// found exactly once is an error: a change to that code must update the bug.
func Changed(repository string, edits []Edit) (map[string]string, error) {
	files := map[string]string{}
	for _, edit := range edits {
		sources, err := read(repository, edit.Package, files)
		if err != nil {
			return nil, err
		}
		found, err := sources.find(edit.In, tokensOf(edit.Old))
		if err != nil {
			return nil, fmt.Errorf(
				"%s, %s: %w; plant the bug anew: %q",
				edit.Package,
				edit.In,
				err,
				edit.Old,
			)
		}
		text := found.source.text
		text = text[:found.start] + found.renamed(edit.New) + text[found.end:]
		if edit.Import != "" && !strings.Contains(text, strconv.Quote(edit.Import)+"\n") {
			clause := found.source.clause
			text = text[:clause] + "\n\nimport " + strconv.Quote(edit.Import) + "\n" + text[clause:]
		}
		if edit.Declare != "" {
			text += "\n" + edit.Declare + "\n"
		}
		files[found.source.name] = text
	}
	return files, nil
}

// Write writes the changed files into the folder, which is made, and says which file of the
// repository each of them is to replace.
func Write(repository, folder string, edits []Edit) (map[string]string, error) {
	files, err := Changed(repository, edits)
	if err != nil {
		return nil, err
	}
	return writeFiles(repository, folder, files)
}

func writeFiles(repository, folder string, files map[string]string) (map[string]string, error) {
	replace := map[string]string{}
	for name, text := range files {
		path := filepath.Join(folder, "planted", name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return nil, err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return nil, err
		}
		replace[filepath.Join(repository, name)] = path
	}
	return replace, nil
}

// Overlay is Write with a file for the flag -overlay of the go command, which it returns. The
// repository must be an absolute path.
func Overlay(repository, folder string, edits []Edit) (string, error) {
	replace, err := Write(repository, folder, edits)
	if err != nil {
		return "", err
	}
	return writeOverlay(folder, replace)
}

func writeOverlay(folder string, replace map[string]string) (string, error) {
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	path := filepath.Join(folder, "overlay.json")
	return path, os.WriteFile(path, overlay, 0o644)
}
