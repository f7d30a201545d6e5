// SPDX-License-Identifier: MIT

package stint

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

type object = map[string]any

// marshal returns JSON of at most so many bytes that every language can read.
func marshal(value any, most int) (json.RawMessage, error) {
	text, err := marshalAny(value, most)
	if err != nil {
		return nil, err
	}
	return portable(text, value)
}

func marshalAny(value any, most int) (json.RawMessage, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(value); err != nil {
		return nil, &Error{Code: "INVALID", Message: err.Error(), cause: err}
	}
	if b.Len()-1 > most {
		return nil, errorf("TOOBIG", "the JSON has more than %d bytes", most)
	}
	return b.Bytes()[:b.Len()-1], nil
}

// portable takes the JSON of a value, and fails for what a worker would refuse in it. It gives large
// floats an exponent, because other languages would take them for integers.
func portable(text []byte, value any) ([]byte, error) {
	var floats map[string]string
	var changed []byte // stands for text[:copied]
	depth, copied, inString := 0, 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case c == '\\':
			if i++; bytes.HasPrefix(text[i:], []byte("u0000")) {
				return nil, errorf("INVALID", "a string has a NUL character")
			}
		case inString:
		case c == '[' || c == '{':
			if depth++; depth > jsonDepthMax {
				return nil, errorf("INVALID", "a value is nested too deeply")
			}
		case c == ']' || c == '}':
			depth--
		case c == '-' || c >= '0' && c <= '9':
			number := text[i : len(text)-len(bytes.TrimLeft(text[i:], "0123456789+-.eE"))]
			if i += len(number) - 1; len(number) < 16 || bytes.ContainsAny(number, ".eE") {
				continue
			} else if floats == nil {
				floats = largeFloats(value)
			}
			if form, ok := floats[string(number)]; ok {
				changed, copied = append(append(changed, text[copied:i+1-len(number)]...), form...), i+1
			} else if _, err := strconv.ParseInt(string(number), 10, 64); err != nil {
				return nil, errorf("INVALID", "the integer %s does not fit into an int64", number)
			}
		}
	}
	if changed != nil {
		text = append(changed, text[copied:]...)
	}
	return text, nil
}

// digest returns the default unique key of a task (docs/keys.md). Redis cannot
// compute it, because it neither reads nor decrypts a body.
func digest(function string, body []byte) string {
	parts := map[string][]byte{"args": []byte("[]"), "vars": []byte("{}")}
	text, members, _ := appendMembers(make([]byte, 0, len(body)+1), nil, body)
	for _, m := range members {
		parts[string(m.name)] = text[m.value:m.end]
	}
	sum := sha1.Sum(slices.Concat([]byte(`["`+escapes.Replace(function)+`",`), parts["args"], []byte(","), parts["vars"], []byte("]")))
	return hex.EncodeToString(sum[:])
}

// A member of an object has its name, and its positions in the canonical text.
type member struct {
	name              []byte
	begin, value, end int
}

// appendCanonical appends the canonical form of the value with which valid JSON begins. It returns what follows.
func appendCanonical(to, text []byte) (_, rest []byte) {
	switch text = skip(text); text[0] {
	case '"':
		to, _, text = appendString(to, text)
		return to, text
	case '[':
		to, text = append(to, '['), skip(text[1:])
		for text[0] != ']' {
			to, text = appendCanonical(to, text)
			if text = skip(text); text[0] == ',' {
				to, text = append(to, ','), text[1:]
			}
		}
		return append(to, ']'), text[1:]
	case '{':
		begin := len(to)
		to, members, text := appendMembers(to, make([]member, 0, 16), text)
		slices.SortStableFunc(members, func(a, b member) int { return bytes.Compare(a.name, b.name) })
		end := len(to)
		for i, m := range members {
			if i+1 == len(members) || !bytes.Equal(m.name, members[i+1].name) { // Of two, the last counts.
				to = append(append(to, ','), to[m.begin:m.end]...)
			}
		}
		sorted := to[min(end+1, len(to)):]
		return append(append(append(to[:begin], '{'), sorted...), '}'), text
	}
	n := 1
	for n < len(text) && text[n] > ' ' && text[n] != ',' && text[n] != ']' && text[n] != '}' {
		n++
	}
	if word := text[:n]; word[0] > '9' || word[0] != '-' && n < 16 && !bytes.ContainsAny(word, ".eE") {
		return append(to, word...), text[n:]
	}
	return append(to, canonicalNumber(json.Number(text[:n]))...), text[n:]
}

// appendMembers appends the members of an object as they come, without commas.
func appendMembers(to []byte, members []member, text []byte) ([]byte, []member, []byte) {
	for text = skip(text); text[0] != '}'; text = skip(text) {
		if text = skip(text[1:]); text[0] == '}' {
			break
		}
		m := member{begin: len(to)}
		to, m.name, text = appendString(to, text)
		m.value = len(to) + 1
		to, text = appendCanonical(append(to, ':'), skip(text)[1:])
		m.end = len(to)
		members = append(members, m)
	}
	return to, members, text[1:]
}

// appendString also returns the string's own bytes.
func appendString(to, text []byte) (_, own, rest []byte) {
	n, hasEscape := 1, false
	for ; text[n] != '"'; n++ {
		if text[n] == '\\' {
			n, hasEscape = n+1, true
		}
	}
	if !hasEscape && utf8.Valid(text[:n]) {
		return append(to, text[:n+1]...), text[1:n], text[n+1:]
	}
	var s string
	_ = json.Unmarshal(text[:n+1], &s)
	return append(to, `"`+escapes.Replace(s)+`"`...), []byte(s), text[n+1:]
}

func skip(text []byte) []byte {
	for text[0] <= ' ' {
		text = text[1:]
	}
	return text
}

var escapes = func() *strings.Replacer {
	pairs := []string{`"`, `\"`, `\`, `\\`, "\b", `\b`, "\f", `\f`, "\n", `\n`, "\r", `\r`, "\t", `\t`}
	for c := range rune(' ') {
		pairs = append(pairs, string(c), fmt.Sprintf(`\u%04X`, c))
	}
	return strings.NewReplacer(pairs...)
}()

func canonicalNumber(n json.Number) string {
	if !strings.ContainsAny(string(n), ".eE") { // An error would be slow.
		if i, err := n.Int64(); err == nil {
			return strconv.FormatInt(i, 10)
		}
	}
	x, _ := n.Float64()
	switch size := math.Abs(x); {
	case x == math.Trunc(x) && size < 1<<53:
		return strconv.FormatInt(int64(x), 10)
	case size < 1e-4 || size >= 1e16:
		return strings.NewReplacer("e+", "e", "e-0", "e-").Replace(strconv.FormatFloat(x, 'e', -1, 64))
	case x == math.Trunc(x):
		return strconv.FormatFloat(x, 'f', 1, 64)
	}
	return strconv.FormatFloat(x, 'f', -1, 64)
}
