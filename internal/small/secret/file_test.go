package secret

import (
	"encoding/binary"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"
)

func inUTF16(order binary.AppendByteOrder, text string) (encoded []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return encoded
}

// savedForms returns text as editors and shells save it.
func savedForms(text string) map[string][]byte {
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string][]byte{
		"clean":              []byte(text),
		"CRLF":               []byte(windows),
		"byte order mark":    []byte("\ufeff" + windows),
		"UTF-16":             inUTF16(binary.LittleEndian, "\ufeff"+windows),
		"UTF-16, big-endian": inUTF16(binary.BigEndian, "\ufeff"+windows),
		"joined":             []byte("\ufeff" + windows[:3] + "\ufeff" + windows[3:]),
	}
}

// A token with a byte order mark went to the server as it was, which answered "Authorization Violation".
func TestFilesAsPeopleSaveThem(t *testing.T) {
	defer func(before []string) { known.values = before }(known.values)
	file := filepath.Join(t.TempDir(), "token")
	random, letters := rand.New(rand.NewPCG(1, 2)), []rune("abcXYZ019:-= \näß€𝄞")
	for range 50 {
		text := "token-"
		for range random.IntN(40) {
			text += string(letters[random.IntN(len(letters))])
		}
		for form, content := range savedForms(text + "\n") {
			if err := os.WriteFile(file, content, 0o600); err != nil {
				t.Fatal(err)
			}
			if got, err := ReadText(file); err != nil || string(got) != text+"\n" {
				t.Errorf("%s: ReadText = %q, %v, want %q", form, got, err, text+"\n")
			}
			if got, err := ReadFile(file); err != nil || got != strings.TrimSpace(text) {
				t.Errorf("%s: ReadFile = %q, %v, want %q", form, got, err, strings.TrimSpace(text))
			}
		}
	}
}

func TestUTF16WithoutMarkIsRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "token")
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		if err := os.WriteFile(file, inUTF16(order, "token\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadFile(file); got != "" || err == nil || !strings.Contains(err.Error(), "saved as UTF-8") {
			t.Errorf("%v: got %q, %v, want the advice to save it as UTF-8", order, got, err)
		}
	}
}

func TestEndlessFileIsRefused(t *testing.T) {
	if _, err := ReadText("/dev/zero"); err == nil || !strings.Contains(err.Error(), "larger than 16 MiB") {
		t.Errorf("got %v, want that the file is too large", err)
	}
}
