package poolhttp

import (
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/coordd/coordd/client"
)

// The headers. A request has the first two; a refusal has all but the key.
const (
	HeaderIncarnation = "Coordd-Pool-Incarnation" // the pool for which the key was looked up
	HeaderKey         = "Coordd-Pool-Key"
	HeaderPool        = "Coordd-Pool"
	HeaderVersion     = "Coordd-Pool-Version" // of the refusing worker's table
	HeaderPartition   = "Coordd-Pool-Partition"
	HeaderWorker      = "Coordd-Pool-Worker"  // who refuses
	HeaderOwner       = "Coordd-Pool-Owner"   // who owns the key instead, as far as the refusing worker knows; absent: nobody, or itself but not at this moment
	HeaderAddress     = "Coordd-Pool-Address" // of the owner
	HeaderToken       = "Coordd-Pool-Token"   // of the owner
)

// HeaderParked has the value "1" in a refusal if an operator has parked the key's partition. A
// retry is useless until the partition is resumed.
const HeaderParked = "Coordd-Pool-Parked"

// HeaderOutcome has the value "unknown" in the 503 with which [Guard] answers a cancelled request.
// The request may have run, so repeat it only if that is safe.
const HeaderOutcome = "Coordd-Pool-Outcome"

// headerEscapedKey replaces HeaderKey for a key that HTTP would change or reject. A worker that
// reads only HeaderKey then finds no key, instead of serving a different one.
const headerEscapedKey = "Coordd-Pool-Key-Escaped"

// setKey writes the header that KeyHeader reads, and removes any that the caller has sent.
func setKey(header http.Header, key string) {
	header.Del(HeaderKey)
	header.Del(headerEscapedKey)
	isControl := func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }
	if key == "" || key != strings.Trim(key, " \t") || strings.ContainsFunc(key, isControl) {
		header.Set(headerEscapedKey, url.PathEscape(key))
	} else {
		header.Set(HeaderKey, key)
	}
}

// refuse answers that the worker does not serve a key.
func refuse(w http.ResponseWriter, refusal *client.NotOwnerError) {
	header := w.Header()
	set := func(name, value string) {
		if value != "" {
			header.Set(name, value)
		}
	}
	set(HeaderPool, refusal.Pool)
	set(HeaderIncarnation, refusal.Incarnation)
	set(HeaderWorker, refusal.Worker)
	if refusal.Asked == "" {
		set(HeaderPartition, strconv.Itoa(refusal.Partition))
		set(HeaderVersion, strconv.FormatInt(refusal.Version, 10))
		set(HeaderOwner, refusal.Owner)
		set(HeaderAddress, refusal.Address)
		if refusal.Parked {
			set(HeaderParked, "1")
		}
		if refusal.Token != 0 {
			set(HeaderToken, strconv.FormatUint(refusal.Token, 10))
		}
	}
	http.Error(w, refusal.Error(), http.StatusMisdirectedRequest)
}

// refusalOf reads such an answer; nil when the answer is another one.
func refusalOf(answer *http.Response, asked string) *client.NotOwnerError {
	if answer.StatusCode != http.StatusMisdirectedRequest || answer.Header.Get(HeaderPool) == "" {
		return nil
	}
	h := answer.Header
	refusal := &client.NotOwnerError{Pool: h.Get(HeaderPool), Incarnation: h.Get(HeaderIncarnation), Worker: h.Get(HeaderWorker), Owner: h.Get(HeaderOwner), Address: h.Get(HeaderAddress)}
	if refusal.Incarnation != asked {
		refusal.Asked = asked
	}
	// What is not a number is of a worker that speaks otherwise; then the router looks without a hint.
	refusal.Partition, _ = strconv.Atoi(h.Get(HeaderPartition))
	refusal.Version, _ = strconv.ParseInt(h.Get(HeaderVersion), 10, 64)
	refusal.Token, _ = strconv.ParseUint(h.Get(HeaderToken), 10, 64)
	refusal.Parked = h.Get(HeaderParked) == "1"
	return refusal
}
