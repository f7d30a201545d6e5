// SPDX-License-Identifier: MIT

package stint

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/zstd"
)

// keyring encrypts as docs/keys.md says. A nil one stands for no key file.
type keyring struct {
	secrets map[string][]byte
	current string
}

var (
	keyLine = regexp.MustCompile(`^(unique|[1-9][0-9]{0,8}) ([0-9a-fA-F]{64})$`)
	noNonce [12]byte // No AES key is used twice.

	compressor = sync.OnceValues(func() (*zstd.Encoder, error) { return zstd.NewWriter(nil, zstd.WithSingleSegment(true)) })
	expander   = sync.OnceValues(func() (*zstd.Decoder, error) {
		return zstd.NewReader(nil, zstd.WithDecoderMaxMemory(sealBytesMax))
	})
)

func parseKeys(text string) (*keyring, bool) {
	k := &keyring{secrets: map[string][]byte{}}
	for _, line := range strings.FieldsFunc(strings.TrimPrefix(text, "\ufeff"), isLineEnd) {
		m := keyLine.FindStringSubmatch(line)
		if m == nil || k.secrets[m[1]] != nil {
			return nil, false
		}
		k.secrets[m[1]], _ = hex.DecodeString(m[2])
		if k.current == "" && m[1] != "unique" {
			k.current = m[1]
		}
	}
	return k, k.current != "" && k.secrets["unique"] != nil && len(k.secrets) <= keyringMax+1
}

func isLineEnd(c rune) bool { return c == '\r' || c == '\n' }

// keyFile follows the changes of a key file within a second.
type keyFile struct {
	path    string
	isNamed bool // An empty name is an error, so that a missing setting cannot turn encryption off.
	mu      sync.Mutex
	ring    *keyring
	read    time.Time
}

func (f *keyFile) load() (*keyring, error) {
	if f.path == "" && f.isNamed {
		return nil, errorf("INVALID", "STINT_KEY_FILE is empty: name a key file, or unset it")
	} else if f.path == "" {
		return nil, nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.read) > time.Second {
		text, err := os.ReadFile(f.path)
		if err != nil {
			return nil, fmt.Errorf("stint: the key file: %w", err)
		}
		ring, ok := parseKeys(string(text))
		if !ok {
			return nil, errorf("INVALID", "the key file %s was not written by the command stint key", f.path)
		}
		f.ring, f.read = ring, time.Now()
	}
	return f.ring, nil
}

func (k *keyring) sum(id, head string, body []byte) []byte {
	h := hmac.New(sha256.New, k.secrets[id])
	h.Write([]byte(head))
	h.Write(body)
	return h.Sum(nil)
}

func (k *keyring) cipher(id string, salt []byte) cipher.AEAD {
	block, _ := aes.NewCipher(k.sum(id, "key ", salt)) // The length is right.
	gcm, _ := cipher.NewGCM(block)
	return gcm
}

// seal takes and returns a JSON object. The function is empty except for a task's body.
func (k *keyring) seal(function, taskID string, body []byte) []byte {
	if k == nil {
		return body
	}
	if len(body) > sealPlainBytes {
		if z, err := compressor(); err == nil {
			if frame := z.EncodeAll(body, nil); len(frame) < len(body) {
				body = frame
			}
		}
	}
	salt := k.sum(k.current, "salt "+function+" "+taskID+" ", body)[:16:16]
	box := k.cipher(k.current, salt).Seal(salt, noNonce[:], body, []byte(function))
	return fmt.Appendf(nil, `{"sealed":"%s.%s"}`, k.current, base64.StdEncoding.EncodeToString(box))
}

func (k *keyring) digest(function string, body []byte) string {
	if k == nil {
		return digest(function, body)
	}
	return hex.EncodeToString(k.sum("unique", digest(function, body), nil))[:40]
}

// open decrypts the member "sealed" of what a run has left, unless it is empty.
func (f *keyFile) open(sealed string, into any) error {
	if sealed == "" {
		return nil
	}
	body, err := f.decrypt(sealed, "")
	if err == nil && json.Unmarshal(body, into) != nil {
		return errDamaged()
	}
	return err
}

func errDamaged() error { return errorf("LOCKED", "encrypted, but damaged or the key is wrong") }

// decrypt returns at least one byte, or an error.
func (f *keyFile) decrypt(sealed, context string) ([]byte, error) {
	k, err := f.load()
	id, text, _ := strings.Cut(sealed, ".")
	if err != nil {
		return nil, err
	} else if k == nil || k.secrets[id] == nil {
		return nil, errorf("LOCKED", "encrypted with key %s, which STINT_KEY_FILE lacks", id)
	}
	var body []byte
	if box, err := base64.StdEncoding.DecodeString(text); err == nil && len(box) > 16 {
		body, _ = k.cipher(id, box[:16]).Open(nil, noNonce[:], box[16:], []byte(context))
	}
	if header := (zstd.Header{}); header.Decode(body) == nil && header.HasFCS {
		if z, err := expander(); err == nil {
			if plain, err := z.DecodeAll(body, nil); err == nil {
				body = plain
			}
		}
	}
	if len(body) == 0 {
		return nil, errDamaged()
	}
	return body, nil
}
