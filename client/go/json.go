// SPDX-License-Identifier: MIT

package stint

import (
	"bytes"
	"crypto/sha1"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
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
	parts := object{"args": []any{}, "vars": object{}}
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	_ = d.Decode(&parts) // marshal has written it
	sum := sha1.Sum([]byte(canonical([]any{function, parts["args"], parts["vars"]})))
	return hex.EncodeToString(sum[:])
}

func canonical(value any) string {
	var items []string
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			items = append(items, canonical(item))
		}
		return "[" + strings.Join(items, ",") + "]"
	case object:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			items = append(items, canonical(name)+":"+canonical(v[name]))
		}
		return "{" + strings.Join(items, ",") + "}"
	case string:
		return `"` + escapes.Replace(v) + `"`
	case json.Number:
		return canonicalNumber(v)
	case nil:
		return "null"
	}
	return fmt.Sprint(value)
}

var escapes = func() *strings.Replacer {
	pairs := []string{`"`, `\"`, `\`, `\\`, "\b", `\b`, "\f", `\f`, "\n", `\n`, "\r", `\r`, "\t", `\t`}
	for c := range rune(' ') {
		pairs = append(pairs, string(c), fmt.Sprintf(`\u%04X`, c))
	}
	return strings.NewReplacer(pairs...)
}()

func canonicalNumber(n json.Number) string {
	if i, err := n.Int64(); err == nil {
		return strconv.FormatInt(i, 10)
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
