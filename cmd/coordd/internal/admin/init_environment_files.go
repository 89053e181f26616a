package admin

import (
	"cmp"
	"slices"
)

// existingEnvironment parses operator.env or app.env. The syntax is empty if there is no such file.
func (f *folder) existingEnvironment(name string) (environment, envSyntax) {
	text, found := f.read(name)
	if !found {
		return nil, ""
	}
	if decoded, err := f.readText(name); err == nil { // otherwise the file counts as edited
		text = decoded
	}
	return parseEnvironment(text)
}

// generateEnvironment brings operator.env or app.env up to date. The file keeps its syntax, unless
// this run has --env-syntax. former is what earlier releases would have written, and still works.
// Its first element is current without the Redis URL.
func (f *folder) generateEnvironment(name string, current environment, former []environment) {
	existing, syntax := f.existingEnvironment(name)
	wanted := cmp.Or(f.envSyntax, syntax, f.record.EnvSyntax, envDefault)
	o := output{name: name, content: current.text(wanted), source: usersFile}
	onlyURLChanges := f.recordWithoutURL(name, current, former[0]) ||
		slices.Equal(existing.withoutRedisURL(), former[0])
	if wanted == syntax {
		if slices.Equal(existing, current) {
			f.record.Written[name] = digest(o.content)
			return
		}
		if f.keepFormer && slices.Equal(existing, former[0]) {
			return
		}
		o.former = current.texts()
		for _, e := range former {
			o.former = append(o.former, e.texts()...)
		}
	}
	// Another syntax is not an edit that writing the file could lose.
	isWritten := func(text string) bool { return digest(text) == f.record.Written[name] }
	switch {
	case slices.ContainsFunc(existing.texts(), isWritten), slices.Equal(existing, current),
		slices.Equal(existing, former[0]):
		f.put(name, o.content)
	case onlyURLChanges && wanted == syntax:
		// Release 0.10 wrote no URL, so it kept this edited file. The digest makes generate keep it.
		f.record.Written[name] = digest(o.content)
		if !slices.Equal(existing.redisURL(), current.redisURL()) {
			f.warnf("%s in %s is missing or differs from the cluster's settings; correct it, or "+
				"delete the file and run this command again", redisURLVariable, f.path(name))
		}
	}
	f.generate(o)
}

// recordWithoutURL records the other variables of a file that has or had the Redis URL. It reports
// whether they are those of the previous run.
func (f *folder) recordWithoutURL(name string, current, others environment) (unchanged bool) {
	key, value := name+" without "+redisURLVariable, digest(others.text(envPlain))
	previous, recorded := f.record.Written[key]
	if recorded || current.hasRedisURL() {
		f.record.Written[key] = value
	}
	return previous == value
}

// loadOperatorCommand returns the shell command that exports the variables of operator.env.
func (f *folder) loadOperatorCommand() string {
	source := f.path(operatorFile)
	if source == operatorFile { // a shell would look it up in PATH
		source = "./" + source
	}
	if _, syntax := f.existingEnvironment(operatorFile); syntax == envPlain {
		return "set -a && . " + shellWord(source) + " && set +a"
	}
	return ". " + shellWord(source)
}
