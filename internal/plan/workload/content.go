package workload

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"

	"felix/internal/plan/levels"
	"felix/internal/small/quantity"
)

// MaxPayloadPool is the limit of Case.PayloadPool.
const MaxPayloadPool = 1 << 30

// StampPlaceholder marks the places in a PayloadFile at which a message has its stamp, as TextStampBytes letters and digits.
const (
	StampPlaceholder = "{stamp}"
	TextStampBytes   = 64
)

// PayloadFile is a file whose bytes every message carries, except for those that its stamp replaces. The content identifies it:
// copies in two places give the same Case.Key. The zero value means no file.
type PayloadFile struct {
	SHA256 string `json:"sha256"`         // SHA-256 of the content, in hex
	Bytes  int    `json:"bytes"`          // the size of a message that is made of it
	Path   string `json:"path,omitempty"` // the absolute path that the file had when the case was made
}

const digestPrefix = "sha256:"

// pinnedPath matches PATH@sha256:DIGEST, the file at PATH provided that it has this content.
var pinnedPath = regexp.MustCompile(`(?s)^(.+)@` + digestPrefix + `([0-9a-f]{12,64})$`)

// String returns the start of the digest, or "" if there is no file.
func (f PayloadFile) String() string {
	if f.SHA256 == "" {
		return ""
	}
	return fmt.Sprintf("%s%.12s", digestPrefix, f.SHA256)
}

// Arg returns the text from which Set finds the same content in any directory, or fails.
func (f PayloadFile) Arg() string { return f.Path + "@" + f.String() }

// Type returns the format, for the flag's help.
func (f PayloadFile) Type() string { return "FILE" }

// Set reads the file at a path, which may be pinned as Arg does it.
func (f *PayloadFile) Set(path string) error {
	var digest string
	if match := pinnedPath.FindStringSubmatch(path); match != nil {
		path, digest = match[1], match[2]
	}
	absolute, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	content, digest, err := readPayload(path, digest)
	if err != nil {
		return err
	}
	*f = PayloadFile{SHA256: digest, Bytes: messageBytesOf(content), Path: absolute}
	return nil
}

// Read returns the content, or nil if there is no file. It fails if the file has changed since Set.
func (f PayloadFile) Read() ([]byte, error) {
	if f.SHA256 == "" {
		return nil, nil
	}
	content, _, err := readPayload(f.Path, f.SHA256)
	return content, err
}

func messageBytesOf(file []byte) int {
	return len(file) + bytes.Count(file, []byte(StampPlaceholder))*(TextStampBytes-len(StampPlaceholder))
}

// IsPayloadOf reports whether message is the file that has the given SHA256, with textStamp for each StampPlaceholder.
func IsPayloadOf(digest string, message, textStamp []byte) bool {
	return digestOf(bytes.ReplaceAll(message, textStamp, []byte(StampPlaceholder))) == digest
}

func digestOf(file []byte) string {
	sum := sha256.Sum256(file)
	return hex.EncodeToString(sum[:])
}

// readPayload returns the content of a payload file and its digest, which must begin with wantDigest.
func readPayload(path, wantDigest string) (content []byte, digest string, err error) {
	// A pipe would block, and could not be read again for the next trial.
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return nil, "", errors.New("want a regular file")
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, "", err
	}
	defer func() { _ = file.Close() }() // only read
	if content, err = io.ReadAll(io.LimitReader(file, MaxPayload+1)); err != nil {
		return nil, "", err
	}
	digest = digestOf(content)
	switch {
	case digest[:min(len(digest), len(wantDigest))] != wantDigest:
		return nil, "", fmt.Errorf("%s has changed since the case was made: put the old content back", path)
	case messageBytesOf(content) < StampBytes || messageBytesOf(content) > MaxPayload:
		return nil, "", fmt.Errorf("want a file of %d to %d bytes: it is a whole message, with room for the stamp; %s counts as %d",
			StampBytes, MaxPayload, StampPlaceholder, TextStampBytes)
	}
	return content, digest, nil
}

// RandomShare is the share of a message's body that is random, as a decimal number from 0 to 1. The rest is zeros. The zero
// value stands for 1.
type RandomShare string

// String returns the text that Set can parse.
func (r RandomShare) String() string {
	return cmp.Or(string(r), "1")
}

// Share returns the number.
func (r RandomShare) Share() float64 {
	share, _ := strconv.ParseFloat(r.String(), 64) // Resolve has checked it
	return share
}

// Set parses a share, such as 0.5 or 50%.
func (r *RandomShare) Set(s string) error {
	share, err := quantity.ParseShare(s)
	if err != nil || share < 0 || share > 1 {
		return levels.Want(err, "a share from 0 to 1, as 0.5 or 50%%")
	}
	*r = ""
	if share < 1 {
		*r = RandomShare(strconv.FormatFloat(share, 'f', -1, 64))
	}
	return nil
}

// Type returns the format, for the flag's help.
func (r RandomShare) Type() string { return "float" }

// resolveContent checks that the factors of the content fit together, and takes the size of a message from its file.
func resolveContent(c *Case) error {
	if err := c.PayloadRandom.Set(c.PayloadRandom.String()); err != nil {
		return FactorErrorf("payload_random", "%s: %w", c.PayloadRandom, err)
	}
	if c.MixPerMessage && len(c.PayloadMix) == 0 {
		return FactorErrorf("mix_per_message", "needs --payload-mix, the sizes to draw from")
	}
	if c.PayloadFile == (PayloadFile{}) {
		return nil
	}
	switch {
	case len(c.PayloadMix) > 0:
		return FactorErrorf("payload_mix", notWithFile)
	case c.PayloadRandom != "":
		return FactorErrorf("payload_random", notWithFile)
	case c.PayloadPool > 0:
		return FactorErrorf("payload_pool", notWithFile)
	case c.Payload != c.PayloadFile.Bytes && c.Payload != DefaultPayload && c.Payload != 0:
		return c.fileSizeError()
	}
	c.Payload = c.PayloadFile.Bytes
	return nil
}

const notWithFile = "cannot be used with --payload-file, which is the whole message"

func (c *Case) fileSizeError() error {
	return FactorErrorf("payload", "%d: the file of --payload-file has %d bytes", c.Payload, c.PayloadFile.Bytes)
}
