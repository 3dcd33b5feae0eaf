package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/testkit/racetest"
)

// browser is a headless Chromium, driven by chromedriver with the WebDriver protocol.
type browser struct {
	t       *testing.T
	session string // URL of the session
}

// The pages share one browser, because it takes longer to start than to check them.
func TestReportInABrowser(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	b := startBrowser(t)
	checkLargePage(t, b)
	checkPageOfMatrix(t, b)
	checkPageOfBrokers(t, b)
	checkPageOfFaults(t, b)
	checkPageOfEpisodes(t, b)
	if all := b.complaints(); len(all) > 0 {
		t.Errorf("the browser complains: %q", all)
	}
}

// startBrowser starts a Chromium that ends with the test. It skips the test if the programs are missing.
func startBrowser(t *testing.T) *browser {
	t.Helper()
	if racetest.Enabled {
		racetest.Elsewhere(t, "the race detector sees nothing of a browser")
	}
	for _, program := range []string{"chromium", "chromedriver"} {
		if _, err := exec.LookPath(program); err != nil {
			racetest.Missing(t, program+": apt-get install chromium chromium-driver")
		}
	}
	port := ""
	for try := 0; port == "" && try < 3; try++ { // it chooses a port for IPv6, and ends if another test has that for IPv4
		port = startDriver(t)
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
		"timeouts":           map[string]int{"script": 300_000}, // in ms; only catches a hang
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

// thousand writes a session of 1,000 trials of 200 cells.
func thousand(t *testing.T) (root string) {
	var cases []workload.Case
	var names []string
	for _, batch := range []int{1, 64} {
		for _, fanout := range []int{1, 2, 4, 8, 10} {
			for payload := range 20 {
				cases = append(cases, workload.Case{Payload: 64 * (payload + 1), Batch: batch, Fanout: fanout})
				names = append(names, fmt.Sprintf("payload=%d batch=%d fanout=%d", 64*(payload+1), batch, fanout))
			}
		}
	}
	root = filepath.Join(t.TempDir(), "results")
	comparedSession{day: 1, cases: cases, names: names, trials: 5, build: buildOf("a", false), speed: usual,
		edit: func(r *runrecord.Record, _, _ int) {
			for i := range int64(20) {
				r.Intervals = append(r.Intervals, runrecord.Interval{AtNs: (i + 1) * 1e8, Published: 100 + i, Delivered: 100, DeliveredBytes: 1e6 + i*1e4, P50Ns: ptr(100_000 + i)})
			}
		}}.write(t, root)
	return root
}

// The page of 1,000 trials works in a browser, on a laptop and on a phone, in light and dark mode: without an error and
// without the network, and nothing is wider than the window.
func checkLargePage(t *testing.T, b *browser) {
	path, _ := reportOn(t, "--results", thousand(t))
	for width, scheme := range map[int]string{1400: "light", 400: "dark"} {
		b.open(path, width, scheme)
		b.run(`while (!document.querySelector('#panels canvas')) await new Promise(requestAnimationFrame);`, nil)
		var page struct {
			Wide   []string // elements that are wider than the window
			Cut    []string // texts that leave their picture
			Paper  string
			Sorted []float64
			Count  string
			Trials int
			Record string
		}
		b.run(`
			const out = { wide: [], cut: [] };
			for (const e of document.querySelectorAll('main *')) {
				const r = e.getBoundingClientRect();
				if (r.width > 0 && r.right > innerWidth + 1) out.wide.push(e.tagName + ' ' + e.textContent.slice(0, 40));
			}
			for (const t of document.querySelectorAll('.chart svg text')) {
				const r = t.getBoundingClientRect();
				if (r.width > 0 && (r.left < -1 || r.right > innerWidth + 1)) out.cut.push(t.textContent);
			}
			out.paper = getComputedStyle(document.body).backgroundColor;
			const values = () => [...document.querySelectorAll('#cells tbody tr')].filter(r => !r.hidden).map(r => +r.cells[1].dataset.v || 0);
			document.querySelector('#cells th:nth-child(2) button').click();
			document.querySelector('#cells th:nth-child(2) button').click();
			const filter = document.getElementById('filter');
			filter.value = 'batch=1 fanout=10';
			filter.dispatchEvent(new Event('input'));
			out.sorted = values();
			out.count = document.getElementById('count').textContent;
			const click = async selector => {
				document.querySelector(selector).click();
				await new Promise(r => setTimeout(r, 0));
			};
			await click('#cells tbody tr:not([hidden]) button');
			while (!document.querySelector('tr.trials')) await new Promise(requestAnimationFrame);
			out.trials = document.querySelectorAll('tr.trials tbody tr').length;
			await click('tr.trials tbody button');
			while (!document.querySelector('tr.trials pre')) await new Promise(requestAnimationFrame);
			out.record = document.querySelector('tr.trials pre').textContent.slice(0, 2000);
			return out;`, &page)
		if len(page.Wide)+len(page.Cut) > 0 {
			t.Errorf("%d px: wider than the window: %q, cut: %q", width, page.Wide, page.Cut)
		}
		if dark := page.Paper != "rgb(255, 255, 255)"; dark != (scheme == "dark") {
			t.Errorf("%s: the page is %s", scheme, page.Paper)
		}
		if n := len(page.Sorted); n != 20 || page.Count != "20 of 200 cases" || !slices.IsSortedFunc(page.Sorted, func(a, b float64) int { return int(b - a) }) {
			t.Errorf("sorted and filtered: %d rows, %q: %v", n, page.Count, page.Sorted)
		}
		if page.Trials != 5 || !strings.Contains(page.Record, `"run_id": "`) && !strings.Contains(page.Record, "no room for the record") {
			t.Errorf("%d trials, record %q", page.Trials, page.Record)
		}
	}
}

// The reasons why a case is uncertain stood on one line, which pushed the bottlenecks out of the page.
func checkPageOfMatrix(t *testing.T, b *browser) {
	path, _ := reportOn(t, matrixSession(t))
	checkNothingIsTooWide(t, b, path)
}

// The table of several systems has more columns than others, and must still fit a laptop and a phone.
func checkPageOfBrokers(t *testing.T, b *browser) {
	root, id := brokersSession(t)
	path, _ := reportOn(t, "--results", root, id)
	checkNothingIsTooWide(t, b, path)
}

func checkNothingIsTooWide(t *testing.T, b *browser, path string) {
	for _, width := range []int{1280, 800, 400} {
		b.open(path, width, "light")
		var wide []string
		b.run(`const edge = document.querySelector('header').getBoundingClientRect().right + 1;
			return [...document.querySelectorAll('main *')].filter(e => e.getBoundingClientRect().right > edge)
			.map(e => e.tagName + ' ' + e.textContent.slice(0, 40))`, &wide)
		if len(wide) > 0 {
			t.Errorf("%d px: wider than the page: %q", width, wide)
		}
	}
}

// The time line of 4 s is shaded from 1 s to 2 s, in the report and in its chart.
func checkPageOfFaults(t *testing.T, b *browser) {
	root := filepath.Join(t.TempDir(), "results")
	fault := workload.Fault{At: time.Second, Run: "ssh admin@broker-1.example.com sudo systemctl restart nats-server.service"}
	cases := []workload.Case{{System: workload.SystemNATS, Rate: 100}, {System: workload.SystemNATS, Rate: 100, Fault: fault}}
	s := comparedSession{
		day: 1, cases: cases, names: []string{"fault=none", workload.Word("fault", fault.String())}, trials: 5, build: buildOf("a", false), speed: usual,
		edit: func(r *runrecord.Record, cell, _ int) {
			r.Promise = &runrecord.Promise{Ack: runrecord.AckReceived, SlowReader: runrecord.SlowBlocks}
			r.Intervals = nil
			for i := range int64(40) {
				r.Intervals = append(r.Intervals, runrecord.Interval{AtNs: (i + 1) * 1e8, Delivered: 10, DeliveredBytes: 2560})
			}
			if stop := (&runrecord.Stop{AtNs: 1e9, Ns: 1.2e9}); cell == 1 {
				r.Fault = &runrecord.Fault{AtNs: 1e9, EndedAtNs: ptr(int64(2e9)), DeliveryStop: stop, PublishStop: stop}
			}
		},
	}
	dir := s.write(t, root)
	path, _ := reportOn(t, "--results", root, s.id())
	checkNothingIsTooWide(t, b, path)

	b.open(path, 1400, "light")
	var shaded [2]float64 // from and to, as shares of the plot's width
	b.run(`while (!document.querySelector('#panels canvas')) await new Promise(requestAnimationFrame);
		await new Promise(requestAnimationFrame);
		const canvas = document.querySelector('#panels canvas'), area = document.querySelector('#panels .u-over');
		const row = canvas.getContext('2d').getImageData(area.offsetLeft, area.offsetTop + area.offsetHeight - 4, area.offsetWidth, 1).data;
		const orange = [...Array(area.offsetWidth).keys()].filter(x => row[4 * x] - row[4 * x + 2] > 150);
		return [orange[0], orange.at(-1)].map(x => x / area.offsetWidth)`, &shaded)
	if math.Abs(shaded[0]-0.25) > 0.02 || math.Abs(shaded[1]-0.5) > 0.02 {
		t.Errorf("shaded from %.3f to %.3f of the width, want 0.25 to 0.5", shaded[0], shaded[1])
	}

	var stdout, stderr bytes.Buffer
	if code := run([]string{"charts", "--session", dir}, &stdout, &stderr); code != exitOK {
		t.Fatalf("exit code %d: %s", code, &stderr)
	}
	svg, err := os.ReadFile(filepath.Join(dir, "charts", "timeline.svg"))
	if err != nil || !bytes.Contains(svg, []byte("Shaded, from 1.00 to 2.00 s")) {
		t.Errorf("the chart does not mark the fault: %v", err)
	}
}

// The label of an episode stands at its start, and a line of the server stays text.
func checkPageOfEpisodes(t *testing.T, b *browser) {
	dir, _ := unevenSession(t, t.TempDir())
	path, _ := reportOn(t, dir)
	checkNothingIsTooWide(t, b, path)

	b.open(path, 800, "light")
	var page struct {
		Label, Log string
		Seconds    float64
	}
	b.run(`while (!document.querySelector('#panels canvas')) await new Promise(requestAnimationFrame);
		await new Promise(requestAnimationFrame);
		const flag = document.querySelector('.marks span'), area = document.querySelector('#panels .u-over').getBoundingClientRect();
		const seconds = 14 * (flag.getBoundingClientRect().left - area.left) / area.width;
		return { label: flag.textContent, log: document.querySelector('.episodes pre').textContent, seconds }`, &page)
	if page.Label != "server stopped, 405 ms" || page.Log != hostileLine || math.Abs(page.Seconds-6.3) > 0.1 {
		t.Errorf("the page shows %+v", page)
	}
}

// startDriver returns the port of a new chromedriver, or "" if that has ended.
func startDriver(t *testing.T) (port string) {
	t.Helper()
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
	for lines := bufio.NewScanner(out); port == "" && lines.Scan(); {
		if m := regexp.MustCompile(`started successfully on port (\d+)`).FindStringSubmatch(lines.Text()); m != nil {
			port = m[1]
		}
	}
	return port
}
