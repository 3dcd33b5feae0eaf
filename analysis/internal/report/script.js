'use strict';
// The page is readable without this script. The script adds the time lines, and opens trials and their records.
(() => {
  const find = id => document.getElementById(id);
  const make = (name, text, ...children) => {
    const e = document.createElement(name);
    if (text) e.textContent = text;
    e.append(...children);
    return e;
  };

  // A line of the headline or of an episode does not end between a number and what it counts.
  const headline = document.querySelector('h1');
  headline.textContent = headline.textContent.replace(/(\d|\bin(?= doubt)) /g, '$1\u00a0');
  for (const line of document.querySelectorAll('.episodes p, .summary')) line.textContent = line.textContent.replace(/(\d) /g, '$1\u00a0');

  // Trials and time lines are gzipped JSON, so that the file stays small.
  const unpack = async id => {
    const text = find(id).textContent.trim();
    if (!text) return {};
    const bytes = Uint8Array.from(atob(text), c => c.charCodeAt(0));
    const plain = new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip'));
    return JSON.parse(await new Response(plain).text());
  };
  const once = load => { let kept; return () => kept ??= load(); };
  const data = once(() => unpack('data'));
  const records = once(() => unpack('records'));

  // Numbers as the charts print them: three digits, with the unit.
  const digits = v => Math.abs(v) >= 100 ? v.toFixed(0) : String(+v.toPrecision(3));
  const scaled = (v, steps) => {
    const [at, unit] = steps.find(([at]) => Math.abs(v) >= at * 0.9995) ?? steps.at(-1);
    return digits(v / at) + unit;
  };
  const units = {
    'ns': v => v === 0 ? '0' : scaled(v, [[1e9, ' s'], [1e6, ' ms'], [1e3, ' µs'], [1, ' ns']]),
    'B/s': v => digits(v / 1e6) + ' MB/s',
    'msg/s': v => scaled(v, [[1e6, 'M msg/s'], [1e3, 'k msg/s'], [1, ' msg/s']]),
    'B': v => scaled(v, [[1e9, ' GB'], [1e6, ' MB'], [1e3, ' kB'], [1, ' B']]),
    'CPUs': v => +v.toFixed(2) + ' CPU',
    '': v => scaled(v, [[1e6, 'M'], [1e3, 'k'], [1, '']]),
  };

  // The table: sort by a click on a heading, and filter by words.
  const table = find('cells').querySelector('table');
  const body = table.tBodies[0];
  const rows = [...body.rows];
  const number = text => text === '' ? NaN : Number(text);
  for (const button of table.tHead.querySelectorAll('button')) {
    button.onclick = () => {
      const head = button.closest('th'), column = +button.dataset.column;
      const down = head.getAttribute('aria-sort') === 'ascending';
      for (const th of table.tHead.rows[0].cells) th.setAttribute('aria-sort', 'none');
      head.setAttribute('aria-sort', down ? 'descending' : 'ascending');
      const key = row => row.cells[column].dataset.v;
      const compare = (a, b) => {
        const x = number(key(a)), y = number(key(b));
        const texts = (down ? -1 : 1) * key(a).localeCompare(key(b), undefined, {numeric: true});
        if (isNaN(x) || isNaN(y)) return isNaN(x) - isNaN(y) || texts;
        return down ? y - x : x - y;
      };
      closeAll();
      body.append(...rows.sort(compare));
    };
  }
  const closeAll = () => {
    for (const open of body.querySelectorAll('[aria-expanded=true]')) open.setAttribute('aria-expanded', 'false');
    for (const row of body.querySelectorAll('tr.trials')) row.remove();
  };
  find('filter').oninput = event => {
    const words = event.target.value.toLowerCase().split(/\s+/);
    closeAll();
    let shown = 0;
    for (const row of rows) {
      const text = row.textContent.toLowerCase();
      row.hidden = !words.every(word => text.includes(word));
      if (!row.hidden) shown++;
    }
    find('count').textContent = `${shown} of ${rows.length} cases`;
  };

  // A click on a case lists its trials. A click on a trial shows its record.
  body.onclick = async event => {
    const button = event.target.closest('button');
    if (!button) return;
    const open = button.getAttribute('aria-expanded') === 'true';
    button.setAttribute('aria-expanded', String(!open));
    const row = button.closest('tr');
    if (open) {
      row.nextElementSibling.remove();
      return;
    }
    const inner = row.dataset.cell !== undefined
      ? trialTable((await data()).cells[row.dataset.cell])
      : recordText(row.dataset.run, (await records())[row.dataset.run]);
    const cell = make('td', '', inner);
    cell.colSpan = row.cells.length;
    const detail = make('tr', '', cell);
    detail.className = 'trials';
    row.after(detail);
  };
  const trialTable = trials => {
    if (!trials) return make('pre', 'This page has no room for these trials. List them with:\nanalysis aggregate SESSION --runs -');
    const inner = make('tbody');
    for (const t of trials) {
      const open = make('button', t.name);
      open.type = 'button';
      open.setAttribute('aria-expanded', 'false');
      const note = make('td', t.note);
      note.className = 'text';
      const tr = make('tr', '', make('td', '', open), make('td', t.main), make('td', t.tail), note);
      tr.dataset.run = t.run;
      inner.append(tr);
    }
    return make('table', '', inner);
  };
  const recordText = (run, record) => make('pre', record ? JSON.stringify(record, null, 1)
    : `This page has no room for the record. Look into the session:\ngrep ${run} records.jsonl`);

  // The time lines of one run, below each other, under one cursor. The heading of each panel has the values at the cursor.
  const select = find('run');
  if (!select) return;
  const color = name => getComputedStyle(document.documentElement).getPropertyValue('--' + name).trim();
  const decade = v => { const d = v / 10 ** Math.floor(Math.log10(v) + 1e-9); return d < 1.001; };
  const clock = (seconds, precise) => new Date(seconds * 1000).toISOString().slice(11, precise ? 21 : 19);
  // The time of a long run reads 32:43 or 7:02:10, and its ticks are round minutes, hours or days.
  const stopwatch = seconds => seconds < 3600 ? clock(seconds).slice(3).replace(/^0/, '') : Math.floor(seconds / 3600) + clock(seconds).slice(2);
  const roundTimes = [10, 15, 30, ...[1, 2, 5, 10, 15, 30].map(n => n * 60), ...[1, 2, 3, 6, 12, 24, 48, 120, 240, 1200].map(n => n * 3600)];
  const axisWidth = 76, rightPadding = 32;

  const shade = (u, run, span, tint) => {
    const [from, to] = [span.from, span.to].map(at => u.valToPos(Math.max(0, Math.min(at, run.end)), 'x', true));
    u.ctx.save();
    u.ctx.fillStyle = tint;
    u.ctx.fillRect(from, u.bbox.top, span.edge === false ? 0 : devicePixelRatio, u.bbox.height);
    u.ctx.globalAlpha = 0.18;
    u.ctx.fillRect(from, u.bbox.top, Math.max(to - from, 2 * devicePixelRatio), u.bbox.height);
    u.ctx.restore();
  };

  // The key to the colours of the episodes.
  const keyOf = causes => {
    const key = make('div');
    key.className = 'panel causes';
    for (const cause of causes) {
      const swatch = make('i');
      swatch.style.color = cause.color;
      key.append(make('span', '', swatch, cause.text));
    }
    return key;
  };

  // Labels stand like flags above their episodes. The marks come worst first, and a label without room is left out.
  const label = (strip, run) => {
    const rowHeight = 18, rows = 3, gap = 6, placed = [];
    for (const mark of run.marks.filter(m => m.label)) {
      const flag = make('span', mark.label);
      strip.append(flag);
      const pole = axisWidth + Math.max(0, Math.min(1, mark.from / run.end)) * (strip.clientWidth - axisWidth - rightPadding);
      const width = flag.offsetWidth + 2;
      const collide = (a, b) => a.row === b.row && a.left < b.left + b.width + gap && b.left < a.left + a.width + gap;
      const place = [...Array(rows).keys()].flatMap(row => [pole, pole - width].map(left => ({ row, left, width })))
        .find(f => f.left >= 0 && f.left + width <= strip.clientWidth && !placed.some(other => collide(f, other)));
      if (!place) {
        flag.remove();
        continue;
      }
      placed.push(place);
      const { row, left } = place, flipped = left < pole;
      Object.assign(flag.style, {
        left: left + 'px', bottom: row * rowHeight + 'px', borderColor: mark.color,
        [flipped ? 'borderRightWidth' : 'borderLeftWidth']: '2px',
      });
    }
    strip.style.height = Math.max(0, ...placed.map(f => f.row + 1)) * rowHeight + 'px';
  };

  let plots = [];
  const draw = async () => {
    const run = (await data()).runs[select.value];
    const box = find('panels'), panels = run.panels ?? [], marks = run.marks ?? [], hasClock = run.clock !== undefined;
    find('time').querySelector('h2').textContent = run.title;
    for (const text of find('time').querySelectorAll('[data-of]')) text.hidden = text.dataset.of !== select.value;
    for (const plot of plots) plot.destroy();
    box.replaceChildren();
    if (run.shaded) box.append(make('p', run.shade));
    if (marks.length && panels.length) box.append(keyOf(run.causes));
    const axis = { stroke: color('grey'), ticks: { stroke: color('light'), width: 1, size: 5 }, font: '12px Liberation Sans, Arial, Helvetica, sans-serif' };
    const grid = { stroke: color('faint'), width: 1 };
    const long = run.end >= 120;
    const tick = v => (long ? stopwatch(v) : v + ' s') + (!hasClock ? '' : long ? `\n(${clock(run.clock + v)})` : '\n' + clock(run.clock + v, true));
    plots = panels.map((panel, i) => {
      // A long stack repeats the time axis below the latency, and its further panels are lower.
      const unit = units[panel.unit], labelled = i === panels.length - 1 || i === 1 && panels.length > 4;
      const colors = panel.lines.map(line => color(['blue', 'vermillion', 'green'][line.style % 3]));
      const values = panel.lines.map(() => make('span'));
      const tell = at => panel.lines.forEach((line, k) => {
        const swatch = make('i');
        swatch.style.color = colors[k];
        swatch.style.borderTopStyle = ['solid', 'dashed', 'dotted'][line.style % 3];
        const v = at === null || at === undefined ? null : line.y[at];
        const name = line.name === panel.name ? '' : line.name + ' ';
        values[k].className = name ? '' : 'unnamed';
        values[k].replaceChildren(swatch, name + (v === null ? '' : unit(v)));
      });
      tell(null);
      const cursor = make('output');
      const head = make('div', '', cursor, make('b', panel.name), ...values);
      head.className = 'panel';
      box.append(head);
      if (i === 0 && marks.length) {
        const strip = make('div');
        strip.className = 'marks';
        box.append(strip);
        label(strip, run);
      }
      const only = panel.log ? { filter: (u, at) => at.map(v => v !== null && decade(v) ? v : null) } : {};
      const timeAxis = !labelled ? 6 : hasClock ? 46 : 30;
      return new uPlot({
        width: box.clientWidth, height: ([96, 150][i] ?? 62) + timeAxis, legend: { show: false }, padding: [6, rightPadding, 0, 0],
        cursor: { sync: { key: 'runs' }, y: false },
        hooks: { drawAxes: [u => {
          if (run.shaded) shade(u, run, run.shaded, 'rgb(213, 94, 0)');
          for (const mark of marks) shade(u, run, { ...mark, edge: Boolean(mark.label) }, mark.color);
        }], setCursor: [u => {
          tell(u.cursor.idx);
          const at = panel.x[u.cursor.idx];
          cursor.textContent = at === undefined ? '' : `at ${long ? stopwatch(at) : at.toFixed(2) + ' s'}` + (hasClock ? ` (${clock(run.clock + at, true)})` : '');
        }] },
        scales: {
          x: { time: false, range: [0, run.end] },
          y: panel.log ? { distr: 3, range: (u, low, high) => uPlot.rangeLog(low, high, 10, true) }
            : { range: (u, low, high) => [Math.min(0, low), Math.max(high * 1.05, panel.top) || 1] },
        },
        axes: [
          { ...axis, grid, size: timeAxis, space: hasClock || long ? 80 : 50, ...long && { incrs: roundTimes }, lineGap: 1.3, values: (u, at) => at.map(v => labelled ? tick(v) : '') },
          { ...axis, ...only, grid: { ...grid, ...only }, ticks: { ...axis.ticks, ...only }, size: axisWidth, space: 20, values: (u, at) => at.map(v => v === null ? '' : unit(v)) },
        ],
        series: [{}, ...panel.lines.map((line, k) => ({
          stroke: colors[k], width: 1.6, dash: [[], [6, 3], [2, 2]][line.style % 3],
          // A value between two gaps is part of no line, so it gets a dot.
          points: { show: false, size: 4, fill: colors[k], filter: () => [...line.y.keys()].filter(at => line.y[at] !== null && (line.y[at - 1] ?? line.y[at + 1] ?? null) === null) },
          paths: panel.steps ? uPlot.paths.stepped({ align: 1 }) : undefined,
        }))],
      }, [panel.x, ...panel.lines.map(line => line.y)], box);
    });
  };
  select.onchange = draw;
  matchMedia('(prefers-color-scheme: dark)').onchange = draw;
  let width = 0;
  new ResizeObserver(([box]) => {
    if (box.contentRect.width !== width) {
      width = box.contentRect.width;
      draw();
    }
  }).observe(find('panels'));
})();
