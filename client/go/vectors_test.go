// SPDX-License-Identifier: MIT

package stint

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const vectorKeys = "../../tests/vectors/seal.keys"

func vectors[V any](t *testing.T, name string) []V {
	t.Helper()
	return must(unmarshal[[]V](must(os.ReadFile("../../tests/vectors/" + name))))
}

func TestDigests(t *testing.T) {
	keys := must((&keyFile{path: vectorKeys}).load())
	for _, v := range vectors[struct{ Function, Body, Digest, Keyed string }](t, "digests.json") {
		equal(t, digest(v.Function, []byte(v.Body)), v.Digest)
		equal(t, keys.digest(v.Function, []byte(v.Body)), v.Keyed)
	}
}

func TestSeal(t *testing.T) {
	file, n := &keyFile{path: vectorKeys}, 0
	for _, v := range vectors[struct {
		Name, Text, Sealed, Context string
		File, Error                 *string
		Opens                       object
		Task                        struct {
			Function, ID string
			Args, Vars   json.RawMessage
		}
	}](t, "seal.json") {
		switch {
		case v.File != nil:
			_, ok := parseKeys(*v.File)
			equal(t, ok, v.Error == nil)
		case v.Text != "":
			body := must(marshal(struct {
				Args json.RawMessage `json:"args,omitempty"`
				Vars json.RawMessage `json:"vars,omitempty"`
			}{v.Task.Args, v.Task.Vars}, argsBytesMax))
			sealed := must(file.load()).seal(v.Task.Function, v.Task.ID, body)
			if !strings.Contains(v.Name, "context") && !strings.Contains(v.Text, string(sealed[:len(sealed)-1])) {
				t.Errorf("%s: %s", v.Name, sealed)
			}
		case v.Opens != nil && v.Context == "":
			var got object
			if err := file.open(v.Sealed, &got); v.Opens["locked"] != nil {
				is(t, err, ErrLocked)
			} else {
				equal(t, got, v.Opens)
			}
		default:
			continue
		}
		n++
	}
	equal(t, n > 10, true)
	_, err := (&keyFile{isNamed: true}).load()
	is(t, err, ErrInvalid)
}

func TestStepKeys(t *testing.T) {
	for _, v := range vectors[struct {
		Task      *Run
		Name, Key string
	}](t, "step_keys.json") {
		ctx := context.WithValue(context.WithValue(t.Context(), runKey{}, v.Task), stepKey{}, v.Name)
		equal(t, StepKey(ctx), v.Key)
	}
}

func TestFrames(t *testing.T) {
	for _, v := range vectors[struct {
		Hex, Rest, Error string
		Frames           []struct{ Type string }
	}](t, "frames.json") {
		in := bytes.NewReader(must(hex.DecodeString(v.Hex)))
		for _, wanted := range v.Frames {
			equal(t, must(readFrame(in)).Type, wanted.Type)
		}
		if _, err := readFrame(in); v.Error == "" && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) ||
			v.Error == "length" && err == nil {
			t.Errorf("%s: %v", v.Hex, err)
		}
	}
}

func TestURLs(t *testing.T) {
	n := 0
	for _, v := range vectors[struct {
		URL, Path, User, Password, Master, Error string
		Nodes                                    []string
		DB                                       int
		Env                                      object
	}](t, "urls.json") {
		o, _, err := parseURL(v.URL)
		if err != nil {
			equal(t, strings.Contains(err.Error(), "secret"), false)
		} else if v.Error == "" && v.Env == nil {
			for i, address := range o.Addrs {
				o.Addrs[i] = strings.NewReplacer("[", "", "]", "").Replace(address)
			}
			if v.Path != "" {
				v.Nodes = []string{v.Path}
			}
			equal(t, []any{o.Addrs, o.DB, o.Username, o.Password, o.MasterName}, []any{v.Nodes, v.DB, v.User, v.Password, v.Master})
			n++
		}
	}
	equal(t, n > 10, true)
	for _, url := range []string{"http://h", "redis://", "redis://h/x", "redis://h?ssl=true", "redis://h?tls_ca=/a", "redis://a,b"} {
		_, err := Open(url)
		is(t, err, ErrInvalid)
	}
}

func TestIDFor(t *testing.T) {
	for _, key := range []string{"acme", "acme@hook", "ü x/", "a/b", strings.Repeat("k/", 100)} {
		equal(t, IDFor("order-1", key), fixture{T: t}.stint("id-for", "order-1", key))
	}
}

func TestBytesInBothAlphabets(t *testing.T) {
	type inner struct{ Data *[]byte }
	type outer struct {
		inner
		Name  string
		Files map[string][][]byte `json:"all"`
	}
	data := []byte{0xfb, 0xff, 0xbf}
	equal(t, must(unmarshal[outer]([]byte(`{"data": "-_-_", "name": "-_-_", "all": {"a": ["-_-_", "+/+/"]}}`))),
		outer{inner{&data}, "-_-_", map[string][][]byte{"a": {data, data}}})
}

func TestValuesWithoutATypeAreReadLeniently(t *testing.T) {
	equal(t, must(unmarshal[any]([]byte(`[1, {"a": null}]`))), any([]any{1.0, object{"a": nil}}))
	equal(t, must(unmarshal[object]([]byte(`{"a": 1, "a": "\ud800"}`))), object{"a": "\ufffd"})
}

func TestDurations(t *testing.T) {
	for _, d := range []Duration{1, -1, 60e9, math.MaxInt64, math.MinInt64} {
		equal(t, must(unmarshal[Duration](must(marshal(d, 100)))), d)
	}
	for _, text := range []string{`30`, `"P"`, `"PT"`, `"P1M"`, `"P300Y"`, `"30s"`} {
		_, err := unmarshal[Duration]([]byte(text))
		is(t, err, ErrInvalid)
	}
}

func TestIDsAscend(t *testing.T) {
	ids := make([]string, 5000)
	for i := range ids {
		ids[i] = makeID()[:22]
	}
	equal(t, slices.IsSorted(ids), true)
	equal(t, len(slices.Compact(ids)), len(ids))
	equal(t, regexp.MustCompile(`^0.{9}e..8[0-9a-hjkmnp-tv-z]{12}$`).MatchString(makeID()), true)
}

func TestValuesThatOtherLanguagesCannotRead(t *testing.T) {
	for _, value := range []any{"a\x00", uint64(math.MaxUint64), math.NaN(), func() {},
		json.RawMessage(strings.Repeat("[", 65) + strings.Repeat("]", 65))} {
		_, err := marshal(value, 1000)
		is(t, err, ErrInvalid)
	}
	must(marshal([]any{`\u0000`, "99999999999999999999 [\"", int64(math.MinInt64), 1e300}, 1000))
}

func FuzzParsers(f *testing.F) {
	f.Add(`{"args":[1.5,"\u0000",-12345678901234567890]}`)
	f.Add("rediss+sentinel://u:p@a,[::1]:1/m/2?tls_name=x")
	f.Add("-P1Y2DT3H4M5.6S")
	f.Add(`{"a":["-_-_"]}`)
	f.Fuzz(func(t *testing.T, text string) {
		if !strings.Contains(text, "_file") && !strings.Contains(text, "tls_c") { // These read files.
			_, _, _ = parseURL(text)
		}
		parseKeys(text)
		_, _ = unmarshal[map[string][][]byte]([]byte(text))
		_, _ = unmarshal[Args]([]byte(text))
		if d := new(Duration); d.UnmarshalText([]byte(text)) == nil {
			equal(t, must(unmarshal[Duration](must(marshal(d, 100)))), *d)
		}
		if body, err := marshal(json.RawMessage(text), 1000); err == nil && body[0] == '{' {
			digest("f", body)
		}
	})
}
