// Package pages runs the shell commands in Markdown pages and compares their output with the output
// that the page shows.
//
// A command is a line that starts with "$ " in a code block without a language. The lines below it,
// up to the next command or the end of the block, are its expected output. Numbers, IDs, secrets
// and node roles may differ. A line "…" matches any number of lines. A command must succeed unless
// its expected output starts with "coordd: " or "(error)".
//
// The package also helps tests to write and check the pages that are generated from the code.
package pages
