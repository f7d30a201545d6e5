// SPDX-License-Identifier: MIT

package stint

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
)

// referenceKey begins the member "sealed" of a reference to a large value (docs/keys.md).
const referenceKey = "999999999."

// largeResult describes a value that is stored in pieces.
type largeResult struct {
	Digest string
	Bytes  int
}

// load returns the JSON of a large value. The step is empty for the result.
func (c *Client) load(ctx context.Context, key, id, step, digest string) (text json.RawMessage, err error) {
	for k, n := 0, 1; k < n; k++ {
		var reply string
		if err := c.callAt(ctx, "piece", &key, &reply, id, step, digest, k); err != nil {
			return nil, err
		}
		count, stored, _ := strings.Cut(reply, " ")
		n, _ = strconv.Atoi(count)
		piece := []byte(stored)
		if !strings.HasPrefix(stored, "=") {
			if piece, err = c.keys.decrypt(stored, fmt.Sprintf("piece %s %d %d %s %s", digest, k, n, id, step)); err != nil {
				return nil, err
			}
		}
		if k == 0 {
			text = make([]byte, 0, min(n*len(piece), largeBytesMax))
		}
		text = append(text, piece[1:]...)
	}
	return text, nil
}

// A Blob is the handle of a value that [StepBlob] has stored, or that run.blob has stored in another
// language. It can be the argument of a task. It lasts as long as the steps of its workflow.
type Blob[T any] struct {
	Digest string // identifies the value
	Size   int    // of the value's JSON, in bytes

	task, step string
}

// StepBlob is like [Step], but returns a handle. A replay does not load the value.
func StepBlob[T any](ctx context.Context, name string, work func(context.Context) (T, error), options ...Option) (Blob[T], error) {
	rules, err := readStepOptions(options)
	if err != nil {
		return Blob[T]{}, err
	}
	_, s, err := doStep[json.RawMessage](ctx, "step", name, true, stepWork(ctx, work, true, rules))
	if err != nil {
		return Blob[T]{}, err
	}
	r := RunOf(ctx)
	if s.Large == nil {
		r.exit(failure(Permanent(fmt.Errorf("%s is a blob now, but was stored as a plain step", s.Name))))
	}
	return blobOf[T](r, s), nil
}

func blobOf[T any](r *Run, s *step) Blob[T] {
	return Blob[T]{s.Large.Digest, s.Large.Bytes, r.Group + "/" + r.ID, s.Name}
}

func (Blob[T]) isHandle() {}

// Get loads the value. It returns [ErrNotFound] if the workflow has been deleted, or no longer has this
// value for the step. Within stinttest.Call, the client may be nil.
func (b Blob[T]) Get(ctx context.Context, c *Client) (value T, err error) {
	group, id, _ := strings.Cut(b.task, "/")
	var text json.RawMessage
	if r := RunOf(ctx); r != nil && r.link.direct != nil && r.link.direct.Blobs[b.Digest] != nil {
		text = r.link.direct.Blobs[b.Digest]
	} else if text, err = c.load(ctx, c.key(group), id, b.step, b.Digest); err != nil {
		return value, err
	}
	return readResult[T](id, text)
}

// MarshalJSON writes the form in which all languages pass a handle.
func (b Blob[T]) MarshalJSON() ([]byte, error) {
	return json.Marshal(object{"$stint": []any{"blob", b.task, b.step, b.Digest, b.Size}})
}

// UnmarshalJSON reads that form.
func (b *Blob[T]) UnmarshalJSON(text []byte) error {
	var kind string
	tag := struct {
		Parts []any `json:"$stint"`
	}{[]any{&kind, &b.task, &b.step, &b.Digest, &b.Size}}
	if json.Unmarshal(text, &tag) != nil || kind != "blob" || b.step == "" || b.Digest == "" {
		return errorf("INVALID", "the value is not the handle of a blob")
	}
	return nil
}
