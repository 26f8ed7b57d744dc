import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { timeOfDay } from "../format.js";
import { theme } from "../state/browser.js";

const HEIGHT = 150;
const WINDOW_MIN_SECONDS = 60;

export interface ChartProps {
  readonly title: string;
  readonly timesMs: readonly number[];
  readonly values: readonly (number | null)[];
  readonly format: (value: number) => string;
  /** The axis reaches at least this value. */
  readonly floor: number;
  /** The distances between ticks that the axis may use. */
  readonly steps?: number[];
}

/** A line chart of one value over time, headed by the current value. */
export function Chart({ title, timesMs, values, format, floor, steps }: ChartProps): VNode {
  const host = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const colours = theme.value;

  useEffect(() => {
    const element = host.current!;
    const colour = (name: string): string => getComputedStyle(element).getPropertyValue(name);
    const axis = {
      stroke: colour("--muted"),
      font: "11px system-ui, sans-serif",
      grid: { stroke: colour("--line"), width: 1 },
      ticks: { show: false },
    };
    const options: uPlot.Options = {
      width: element.clientWidth,
      height: HEIGHT,
      legend: { show: false },
      cursor: { show: false },
      padding: [16, 26, 0, 0],
      scales: {
        x: { range: ({ data: [times] }) => timeWindow(times) },
        y: { range: (_, __, max) => [0, Math.max(floor, 1.2 * (max ?? 0))] },
      },
      axes: [
        { ...axis, size: 26, space: 90, values: (_, at) => at.map((s) => timeOfDay(1_000 * s)) },
        { ...axis, size: 62, values: (_, at) => at.map(format), ...(steps && { incrs: steps }) },
      ],
      series: [
        {},
        {
          stroke: colour("--accent"),
          fill: colour("--accent-fill"),
          width: 2,
          points: { show: ({ data: [times] }) => times.length < 3 },
        },
      ],
    };
    const created = new uPlot(options, [[], []], element);
    plot.current = created;
    const resize = new ResizeObserver(() =>
      created.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    resize.observe(element);
    return () => {
      resize.disconnect();
      created.destroy();
    };
  }, [colours, format, floor, steps]);

  useEffect(() => plot.current?.setData([timesMs.map((ms) => ms / 1_000), [...values]]));

  const current = values.at(-1);
  return (
    <figure class="card chart">
      <figcaption>
        <span class="muted">{title}</span>
        <strong>{typeof current === "number" ? format(current) : "–"}</strong>
      </figcaption>
      <div ref={host} aria-hidden="true" />
    </figure>
  );
}

function timeWindow(times: ArrayLike<number>): [number, number] {
  const end = times[times.length - 1] ?? Date.now() / 1_000;
  return [Math.min(times[0] ?? end, end - WINDOW_MIN_SECONDS), end];
}
