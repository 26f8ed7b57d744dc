import type { VNode } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { bytes, dateAndTime, tickTime } from "../format.js";
import { theme } from "../state/browser.js";
import type { Mark } from "../state/history.js";

const HEIGHT = 150;
const WINDOW_MIN_SECONDS = 60;
const MARK_LABEL_PIXELS = 34;
/** The distances between ticks of the time axis, in seconds. */
const TIME_STEPS = [
  ...[1, 60].flatMap((unit) => [1, 2, 5, 10, 15, 30].map((count) => count * unit)),
  ...[1, 2, 3, 6, 12, 24, 48, 96].map((hours) => hours * 3_600),
];

/** How the values of a chart are shown. */
export interface Measure {
  readonly title: string;
  readonly format: (value: number) => string;
  /** The axis reaches at least this value. */
  readonly floor: number;
  /** The distances between ticks that the axis may use. */
  readonly steps?: number[];
  /** The values count events. They are drawn as bars, and the legend has their sum. */
  readonly isCount?: boolean;
}

/** In thousandths of a CPU. */
export const CPU: Measure = {
  title: "CPU (100% is one core)",
  format: (value) => `${Number((value / 10).toFixed(value < 1_000 ? 1 : 0))}%`,
  floor: 100,
};
export const MEMORY: Measure = {
  title: "Memory",
  format: bytes,
  floor: 2 ** 20,
  steps: Array.from({ length: 32 }, (_, i) => 2 ** (i + 16)),
};

export interface Line {
  readonly label: string;
  readonly values: readonly (number | null)[];
}

export interface ChartProps {
  readonly measure: Measure;
  readonly timesMs: readonly number[];
  /** At most seven; there are no more colours. */
  readonly lines: readonly Line[];
  readonly marks?: readonly Mark[];
  /** Called with the range that the user has dragged over. */
  readonly onZoom?: (sinceMs: number, untilMs: number) => void;
}

/** Values over time. The legend has those under the pointer, or else the latest. */
export function Chart(props: ChartProps): VNode {
  const { measure, timesMs, lines, marks } = props;
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const latest = useRef(props);
  latest.current = props;
  const [pointer, setPointer] = useState<number | undefined>(undefined);
  const colours = theme.value;

  useEffect(() => {
    const element = host.current!;
    const created = new uPlot(
      optionsOf(element, () => latest.current, setPointer),
      dataOf(latest.current),
      element,
    );
    plot.current = created;
    const resize = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    resize.observe(element);
    return () => {
      resize.disconnect();
      created.destroy();
    };
  }, [colours, measure, lines.length]);

  useEffect(() => plot.current?.setData(dataOf(latest.current)), [timesMs, lines, marks]);

  const time = timesMs[pointer ?? -1];
  const shown = ({ values }: Line): number | null | undefined => {
    if (time !== undefined) return values[pointer!];
    if (measure.isCount) return values.reduce((sum, value) => (sum ?? 0) + (value ?? 0), 0);
    // The last step has no sample until its first interval has ended.
    return values.slice(-3).findLast((value) => value !== null);
  };
  return (
    <figure class="card chart" aria-label={measure.title}>
      <figcaption>
        <strong>{measure.title}</strong>
        <span class="muted">
          {time === undefined ? (measure.isCount ? "total" : "latest") : dateAndTime(time)}
        </span>
      </figcaption>
      <div ref={host} aria-hidden="true" />
      <ul class="legend">
        {lines.map((line, i) => {
          const value = shown(line);
          if (line.values.every((one) => (measure.isCount ? !one : one === null))) return null;
          return (
            <li key={line.label} style={{ "--series": `var(--series-${i})` }}>
              {line.label}{" "}
              <strong>{typeof value === "number" ? measure.format(value) : "–"}</strong>
            </li>
          );
        })}
      </ul>
      {measure.isCount && !lines.some(({ values }) => values.some(Boolean)) && (
        <p class="legend muted">None in this range</p>
      )}
    </figure>
  );
}

function dataOf({ timesMs, lines, measure }: ChartProps): uPlot.AlignedData {
  const times = timesMs.map((ms) => ms / 1_000);
  if (!measure.isCount) return [times, ...lines.map(({ values }) => [...values])];
  // Bars are stacked: each covers those after it, and is drawn before them.
  const stacked = lines.map(({ values }, n) =>
    values.map((value, i) =>
      value ? lines.slice(n).reduce((sum, line) => sum + (line.values[i] ?? 0), 0) : null,
    ),
  );
  return [times, ...stacked];
}

function optionsOf(
  element: HTMLElement,
  props: () => ChartProps,
  onPointer: (index: number | undefined) => void,
): uPlot.Options {
  const { measure, lines, onZoom } = props();
  const { format, floor, steps, isCount } = measure;
  const colour = (name: string): string => getComputedStyle(element).getPropertyValue(name);
  const axis = {
    stroke: colour("--muted"),
    font: `11px ${getComputedStyle(element).fontFamily}`,
    grid: { stroke: colour("--line"), width: 1 },
    ticks: { show: false },
  };
  const series = lines.map((_, i): uPlot.Series => {
    const stroke = colour(`--series-${i}`);
    if (isCount) {
      const paths = uPlot.paths.bars!({ size: [0.8, 12, 3] });
      return { fill: stroke, width: 0, paths, points: { show: false } };
    }
    const points = { show: false, size: 4, fill: stroke, filter: isolatedPoints };
    return {
      stroke,
      width: 1.5,
      points,
      ...(lines.length === 1 && { fill: colour("--accent-fill") }),
    };
  });
  return {
    width: element.clientWidth,
    height: HEIGHT,
    legend: { show: false },
    cursor: {
      y: false,
      points: { show: false },
      drag: { x: onZoom !== undefined, setScale: false, dist: 8 },
      sync: {
        key: "time",
        scales: ["x", null],
        filters: { pub: (type) => type === "mousemove" || type === "mouseleave" },
      },
    },
    padding: [18, 20, 0, 0],
    scales: {
      x: { range: ({ data: [times] }) => timeWindow(times) },
      y: { range: (_, __, max) => [0, Math.max(floor, 1.15 * (max ?? 0))] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 64,
        incrs: TIME_STEPS,
        values: (_, at, __, ___, step) => at.map((s) => tickTime(1_000 * s, 1_000 * step)),
      },
      { ...axis, size: 62, values: (_, at) => at.map(format), ...(steps && { incrs: steps }) },
    ],
    series: [{}, ...series],
    hooks: {
      draw: [(plot) => drawMarks(plot, props().marks ?? [], colour)],
      setCursor: [({ cursor }) => onPointer(cursor.idx ?? undefined)],
      setSelect: [
        (plot) => {
          const { left, width } = plot.select;
          if (width === 0) return;
          plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
          const time = (x: number): number => Math.round(1_000 * plot.posToVal(x, "x"));
          props().onZoom?.(time(left), time(left + width));
        },
      ],
    },
  };
}

/** A value without a neighbour has no line, so it gets a dot. */
function isolatedPoints({ data }: uPlot, series: number): number[] {
  const values = data[series] as (number | null)[];
  const has = (i: number): boolean => typeof values[i] === "number";
  return values.flatMap((_, i) => (has(i) && !has(i - 1) && !has(i + 1) ? i : []));
}

function drawMarks(plot: uPlot, marks: readonly Mark[], colour: (name: string) => string): void {
  const { ctx, bbox } = plot;
  const scale = uPlot.pxRatio;
  let labelled = Number.POSITIVE_INFINITY;
  ctx.save();
  ctx.setLineDash([3 * scale, 3 * scale]);
  Object.assign(ctx, { lineWidth: scale, textAlign: "center", textBaseline: "bottom" });
  ctx.font = `${11 * scale}px ${getComputedStyle(plot.root).fontFamily}`;
  // If labels would overlap, the newer one is drawn.
  for (const { at, label, hasFailed } of marks.toReversed()) {
    const exact = plot.valToPos(at / 1_000, "x", true);
    const x = Math.round(Math.min(Math.max(exact, bbox.left), bbox.left + bbox.width)) + 0.5;
    ctx.strokeStyle = ctx.fillStyle = colour(hasFailed ? "--bad" : "--muted");
    ctx.beginPath();
    ctx.moveTo(x, bbox.top);
    ctx.lineTo(x, bbox.top + bbox.height);
    ctx.stroke();
    if (labelled - x < MARK_LABEL_PIXELS * scale) continue;
    ctx.fillText(label, x, bbox.top - 2 * scale);
    labelled = x;
  }
  ctx.restore();
}

function timeWindow(times: ArrayLike<number>): [number, number] {
  const end = times[times.length - 1] ?? Date.now() / 1_000;
  return [Math.min(times[0] ?? end, end - WINDOW_MIN_SECONDS), end];
}
