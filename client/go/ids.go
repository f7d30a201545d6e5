// SPDX-License-Identifier: MIT

package stint

import (
	"fmt"
	"regexp"
	"strings"
)

var (
	plainKey  = regexp.MustCompile(`^[!-~]{1,128}$`)
	encodable = regexp.MustCompile(`[^0-9a-zA-Z_.:@-]+`)

	// For each bit of a hash slot, the bits of an id's last four characters that change it alone.
	slotPatterns = [...]uint16{0x0158, 0x0aad, 0x27b3, 0x11c4, 0x31fb, 0x22aa, 0x0881, 0x27b7, 0x1104, 0x22c0, 0x0048, 0x088d, 0x23f3, 0x022e}
)

// IDFor returns your own id with an ending that puts it into the part of a key. In a group with parts,
// a task needs such an id if it has a limit with that key (docs/guides/outgrowing.md).
func IDFor(id, key string) string {
	if key, _, _ = strings.Cut(key, "@"); !plainKey.MatchString(key) { // It is hashed as it is stored.
		key = "\x7f" + encodable.ReplaceAllStringFunc(key, func(text string) string {
			return "%" + strings.ReplaceAll(fmt.Sprintf("% X", text), " ", "%")
		})
	}
	differ, bits := crc16(id+"-0000")^crc16(key), uint16(0)
	for i, pattern := range slotPatterns {
		bits ^= differ >> i & 1 * pattern
	}
	const digits = "01234567pqrstuvw"
	return id + string([]byte{'-', digits[bits>>12], digits[bits>>8&15], digits[bits>>4&15], digits[bits&15]})
}

func crc16(text string) (crc uint16) {
	for _, c := range []byte(text) {
		crc ^= uint16(c) << 8
		for range 8 {
			crc = crc<<1 ^ crc>>15*0x1021
		}
	}
	return crc
}
