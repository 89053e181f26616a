package command

import "github.com/coordd/coordd/fsm/internal/versions"

const (
	kindRaiseTokens Kind = 7
	kindTokenInfo   Kind = 8
)

// RaiseTokens makes the tokens of all later entries exceed Above. It changes neither the tokens of
// its own entry nor those of current holders, and never lowers tokens. The reply is OK, or an error
// if Above exceeds 2^52 by more than a million.
type RaiseTokens struct {
	Above Token `inspect:"above"`
}

// Kind implements Op.
func (RaiseTokens) Kind() Kind { return kindRaiseTokens }

// ReadOnly implements Op.
func (RaiseTokens) ReadOnly() bool { return false }

func (o *RaiseTokens) code(c *coder) { c.token(&o.Above) }

// TokenInfo reads what an operator needs for RaiseTokens. The reply is a map of cluster_id,
// cluster_name, now_unix_ms and last_token, which all new tokens will exceed.
type TokenInfo struct{}

// Kind implements Op.
func (TokenInfo) Kind() Kind { return kindTokenInfo }

// ReadOnly implements Op.
func (TokenInfo) ReadOnly() bool { return true }

func (*TokenInfo) code(*coder) {}

func init() {
	introduce[RaiseTokens](versions.Retries, "raise_tokens", nowhere, keeps, point, noEvents)
	introduce[TokenInfo](versions.Retries, "token_info", nowhere, keeps, point, noEvents)
}
