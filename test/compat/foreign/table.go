package foreign

import (
	"cmp"
	"fmt"
	"strings"
)

// String names the library and how it is used.
func (c Client) String() string { return strings.TrimSpace(c.Library + " " + c.What) }

// Table returns a Markdown table of the clients' libraries, with the tested versions and usages.
// Idioms have no row.
func (w *Workshop) Table(clients []Client) (string, error) {
	var libraries []string
	usages := map[string][]string{}
	for _, client := range clients {
		if client.Library == "" {
			continue
		}
		version, err := w.Version(client)
		if err != nil {
			return "", err
		}
		library := fmt.Sprintf("| %s | %s %s |", client.Language, client.Library, version)
		if usages[library] == nil {
			libraries = append(libraries, library)
		}
		usages[library] = append(usages[library], cmp.Or(client.What, "its lock"))
	}
	var table strings.Builder
	table.WriteString("| language | library | tested |\n| --- | --- | --- |\n")
	for _, library := range libraries {
		fmt.Fprintf(&table, "%s %s |\n", library, strings.Join(usages[library], ", "))
	}
	return table.String(), nil
}
