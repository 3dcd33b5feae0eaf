package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"felix/internal/racetest"
)

// browser is a headless Chromium, driven by chromedriver with the WebDriver protocol.
type browser struct {
	t       *testing.T
	session string // URL of the session
}

// startBrowser starts a Chromium that ends with the test. It skips the test if the programs are missing.
func startBrowser(t *testing.T) *browser {
	t.Helper()
	if racetest.Enabled {
		t.Skip("the race detector sees nothing of a browser")
	}
	for _, program := range []string{"chromium", "chromedriver"} {
		if _, err := exec.LookPath(program); err != nil {
			racetest.Missing(t, program+": apt-get install chromium chromium-driver")
		}
	}
	cmd := exec.Command("chromedriver", "--port=0")
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	port := ""
	for lines := bufio.NewScanner(out); port == "" && lines.Scan(); {
		if m := regexp.MustCompile(`started successfully on port (\d+)`).FindStringSubmatch(lines.Text()); m != nil {
			port = m[1]
		}
	}
	if port == "" {
		t.Fatal("chromedriver did not start")
	}
	args := []string{
		"--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--disable-sync", "--user-data-dir=" + t.TempDir(),
	}
	if os.Geteuid() == 0 {
		args = append(args, "--no-sandbox") // Chromium refuses to run as root with its sandbox
	}
	b := &browser{t: t, session: "http://127.0.0.1:" + port + "/session"}
	var opened struct {
		SessionID string `json:"sessionId"`
	}
	b.call(http.MethodPost, "", map[string]any{"capabilities": map[string]any{"alwaysMatch": map[string]any{
		"goog:chromeOptions": map[string]any{"args": args},
		"goog:loggingPrefs":  map[string]string{"browser": "ALL", "performance": "ALL"},
	}}}, &opened)
	b.session += "/" + opened.SessionID
	t.Cleanup(func() { b.call(http.MethodDelete, "", nil, nil) })
	return b
}

// call sends a command and decodes its result.
func (b *browser) call(method, path string, body, result any) {
	b.t.Helper()
	var text bytes.Buffer
	if body != nil {
		if err := json.NewEncoder(&text).Encode(body); err != nil {
			b.t.Fatal(err)
		}
	}
	r, err := http.NewRequest(method, b.session+path, &text)
	if err != nil {
		b.t.Fatal(err)
	}
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		b.t.Fatal(err)
	}
	defer answer.Body.Close()
	value := struct {
		Value json.RawMessage `json:"value"`
	}{}
	if err := json.NewDecoder(answer.Body).Decode(&value); err != nil {
		b.t.Fatal(err)
	}
	if answer.StatusCode != http.StatusOK {
		b.t.Fatalf("%s %s: %.500s", method, path, value.Value)
	}
	if result != nil {
		if err := json.Unmarshal(value.Value, result); err != nil {
			b.t.Fatal(err)
		}
	}
}

// devtools sends a command of the DevTools protocol.
func (b *browser) devtools(command string, params map[string]any) {
	b.t.Helper()
	b.call(http.MethodPost, "/goog/cdp/execute", map[string]any{"cmd": command, "params": params}, nil)
}

// open opens a file in a window of the given width, in light or dark mode.
func (b *browser) open(file string, width int, scheme string) {
	b.t.Helper()
	b.devtools("Emulation.setEmulatedMedia", map[string]any{"features": []map[string]string{{"name": "prefers-color-scheme", "value": scheme}}})
	b.devtools("Emulation.setDeviceMetricsOverride", map[string]any{"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": width < 500})
	b.call(http.MethodPost, "/url", map[string]string{"url": "file://" + file}, nil)
}

// run runs a script, which may use await, and decodes what it returns.
func (b *browser) run(script string, result any) {
	b.t.Helper()
	b.call(http.MethodPost, "/execute/async", map[string]any{
		"script": "const done = arguments[0]; (async () => {" + script + "})().then(done, e => done('' + e))", "args": []any{},
	}, result)
}

// complaints returns what the browser's console says, and every request to the network.
func (b *browser) complaints() (all []string) {
	b.t.Helper()
	var entries []struct{ Level, Message string }
	b.call(http.MethodPost, "/se/log", map[string]string{"type": "browser"}, &entries)
	for _, e := range entries {
		all = append(all, e.Level+" "+e.Message)
	}
	b.call(http.MethodPost, "/se/log", map[string]string{"type": "performance"}, &entries)
	for _, e := range entries {
		var event struct {
			Message struct {
				Method string
				Params struct{ Request struct{ URL string } }
			}
		}
		if err := json.Unmarshal([]byte(e.Message), &event); err != nil {
			b.t.Fatal(err)
		}
		// The browser's own pages are not on the network.
		if url := event.Message.Params.Request.URL; event.Message.Method == "Network.requestWillBeSent" && !regexp.MustCompile(`^(file|data|chrome|about):`).MatchString(url) {
			all = append(all, fmt.Sprintf("request to %.100s", strings.TrimSpace(url)))
		}
	}
	return all
}
