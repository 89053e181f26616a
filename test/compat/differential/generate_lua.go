package differential

import "github.com/coordd/coordd/internal/testkit/luagen"

// luaProgram makes an EVAL of a random program.
func (g *generator) luaProgram() Command {
	return Command{Args: []string{"EVAL", g.luaText(nil), "2", g.key(), g.key(), g.element()}}
}

func (g *generator) luaText(used map[string]int) string {
	return luagen.Program(g.rand, used) + " -- " + keyPrefix
}
