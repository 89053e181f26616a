package datadir

// SetRetired records why the node must never run on this directory again. Only the first reason is
// kept.
func (d *Dir) SetRetired(reason string) error {
	if d.Identity().Retired != "" {
		return nil
	}
	return d.change(func(identity *Identity) error {
		identity.Retired = reason
		return nil
	})
}
