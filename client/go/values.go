// SPDX-License-Identifier: MIT

package stint

// This file makes up for the places where encoding/json and the other languages disagree.

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const exactMax = 1 << 53 // Up to here, a float64 holds every integer.

// unmarshal returns the zero value for no JSON. It reads bytes in both alphabets of base64, and gives an
// interface an int64 for an integer that is too large for a float64.
func unmarshal[T any](text json.RawMessage) (value T, err error) {
	err = unmarshalInto(text, &value)
	return value, err
}

func unmarshalInto(text json.RawMessage, into any) error {
	if len(text) == 0 {
		return nil
	}
	err := decode(text, into)
	if errors.As(err, new(base64.CorruptInputError)) {
		value := reflect.ValueOf(into).Elem()
		value.SetZero()
		err = decode(withStandardBytes(text, value.Type()), into)
	}
	if err != nil {
		return &Error{Code: "INVALID", Message: err.Error(), cause: err}
	}
	return nil
}

func decode(text []byte, into any) error {
	if !hasLongNumber(text) {
		// For these, v2 is much faster. It gives the same value, or refuses what v1 lets pass.
		switch into.(type) {
		case *any, *[]any, *map[string]any:
			if reflect.ValueOf(into).Elem().IsNil() && jsonv2.Unmarshal(text, into) == nil {
				return nil
			}
		}
		return json.Unmarshal(text, into)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	err := d.Decode(into)
	walk(reflect.ValueOf(into), 0, func(v reflect.Value) bool {
		if v.Kind() != reflect.Interface || !v.CanSet() {
			return false
		}
		n, ok := v.Interface().(json.Number)
		if i, wrong := n.Int64(); ok && wrong == nil && (i > exactMax || i < -exactMax) {
			v.Set(reflect.ValueOf(i))
		} else if x, _ := n.Float64(); ok {
			v.Set(reflect.ValueOf(x))
		}
		return ok
	})
	return err
}

// hasLongNumber says whether the text has as many digits in a row as exactMax, other than behind a point.
func hasLongNumber(text []byte) bool {
	n := 0
	for _, c := range text {
		if n++; c == '.' {
			n = 16 // so that it does not become that
		} else if c < '0' || c > '9' {
			n = 0
		} else if n == 16 {
			return true
		}
	}
	return false
}

// walk calls visit for v and for all that JSON sees in it. Both return true if they have changed something.
func walk(v reflect.Value, depth int, visit func(reflect.Value) bool) (hasChanged bool) {
	if depth > 4*jsonDepthMax {
		return false
	} else if visit(v) {
		return true
	}
	enter := func(inner reflect.Value) { hasChanged = walk(inner, depth+1, visit) || hasChanged }
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		enter(v.Elem())
	case reflect.Struct:
		for i := range v.NumField() {
			if f := v.Type().Field(i); (f.IsExported() || f.Anonymous && f.Type.Kind() != reflect.Map) && f.Tag.Get("json") != "-" {
				enter(v.Field(i))
			}
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			enter(v.Index(i))
		}
	case reflect.Map:
		for key, member := range v.Seq2() {
			own := reflect.New(member.Type()).Elem()
			if own.Set(member); walk(own, depth+1, visit) {
				v.SetMapIndex(key, own)
			}
		}
	}
	return hasChanged
}

// largeFloats returns the floats in a value that encoding/json writes like integers, by that text.
func largeFloats(value any) map[string]string {
	forms := map[string]string{}
	walk(reflect.ValueOf(value), 0, func(v reflect.Value) bool {
		if v.CanFloat() && math.Abs(v.Float()) > exactMax {
			bits := v.Type().Bits()
			forms[strconv.FormatFloat(v.Float(), 'f', -1, bits)] = strconv.FormatFloat(v.Float(), 'e', -1, bits)
		}
		return false
	})
	return forms
}

// withStandardBytes turns base64url into base64 wherever the type has a []byte.
func withStandardBytes(text json.RawMessage, t reflect.Type) json.RawMessage {
	var (
		items   []json.RawMessage
		members map[string]json.RawMessage
	)
	switch kind := t.Kind(); {
	case reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()),
		reflect.PointerTo(t).Implements(reflect.TypeFor[interface{ UnmarshalText([]byte) error }]()):
	case kind == reflect.Pointer:
		return withStandardBytes(text, t.Elem())
	case kind == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return []byte(strings.NewReplacer("-", "+", "_", "/").Replace(string(text)))
	case (kind == reflect.Slice || kind == reflect.Array) && json.Unmarshal(text, &items) == nil:
		for i, item := range items {
			items[i] = withStandardBytes(item, t.Elem())
		}
		text, _ = json.Marshal(items)
	case (kind == reflect.Map || kind == reflect.Struct) && json.Unmarshal(text, &members) == nil:
		for name, member := range members {
			if its := memberType(t, name); its != nil {
				members[name] = withStandardBytes(member, its)
			}
		}
		text, _ = json.Marshal(members)
	}
	return text
}

// memberType returns the type that takes a member of an object, or nil.
func memberType(t reflect.Type, name string) (alike reflect.Type) {
	if t.Kind() == reflect.Map {
		return t.Elem()
	}
	for _, f := range reflect.VisibleFields(t) {
		tag, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		if its := cmp.Or(tag, f.Name); f.IsExported() && its == name {
			return f.Type
		} else if f.IsExported() && alike == nil && strings.EqualFold(its, name) {
			alike = f.Type
		}
	}
	return alike
}

// checkNames fails if a named argument fits no field of A. It does not look into the values.
func checkNames[A any](function string, vars json.RawMessage) error {
	names, _ := unmarshal[map[string]json.RawMessage](vars)
	empty := object{}
	for name := range names {
		empty[name] = nil
	}
	text, _ := json.Marshal(empty)
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if name, ok := strings.CutPrefix(fmt.Sprint(d.Decode(new(A))), "json: unknown field "); ok {
		return errorf("INVALID", "%s has no field for the named argument %s", function, name)
	}
	return nil
}

// A Duration travels as ISO 8601, such as "PT1M30S", which Python reads as a timedelta. A plain
// [time.Duration] travels as a number of nanoseconds, which only Go understands.
type Duration time.Duration

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText writes days, hours, minutes and seconds.
func (d Duration) MarshalText() ([]byte, error) {
	sign, ns := "", uint64(d)
	if d < 0 {
		sign, ns = "-", -ns
	}
	s := ns / 1e9
	part := func(n uint64, unit string) string {
		if n == 0 {
			return ""
		}
		return fmt.Sprint(n, unit)
	}
	clock := part(s/3600%24, "H") + part(s/60%60, "M")
	if ns%60e9 != 0 || ns == 0 {
		clock += strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%d.%09d", s%60, ns%1e9), "0"), ".") + "S"
	}
	return []byte(strings.TrimSuffix(sign+"P"+part(s/86400, "D")+"T"+clock, "T")), nil
}

var durationForm = regexp.MustCompile(`^([-+]?)P(?:(\d+)Y)?(?:(\d+)W)?(?:(\d+)D)?(?:T(\d+H)?(\d+M)?(\d+(?:\.\d+)?S)?)?$`)

// UnmarshalText takes a year for 365 days, as Python does. It refuses months.
func (d *Duration) UnmarshalText(text []byte) error {
	m := durationForm.FindStringSubmatch(string(text))
	if m == nil || strings.Join(m[2:], "") == "" {
		return fmt.Errorf("%.40q is no duration of ISO 8601", text)
	}
	hours := 0.0
	for i, each := range []float64{365 * 24, 7 * 24, 24} {
		n, _ := strconv.ParseFloat(m[2+i], 64)
		hours += n * each
	}
	sum, err := time.ParseDuration(fmt.Sprintf("%s%.0fh%s", m[1], hours, strings.ToLower(m[5]+m[6]+m[7])))
	if err != nil {
		return fmt.Errorf("the duration %.40s is too long", text)
	}
	*d = Duration(sum)
	return nil
}
