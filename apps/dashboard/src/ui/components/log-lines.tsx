import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { logTime } from "../format.js";
import { isSingleServer, machineName, nameOf } from "../state/cluster.js";
import type { LogLine } from "../state/log-buffer.js";

/** A view that is this close to its end keeps following new lines. */
const NEAR_END_PIXELS = 40;

/** Lines of logs with their dates. It stays scrolled to the end until the user scrolls up. */
export function LogLines(props: {
  readonly lines: readonly LogLine[];
  /** The lines are of several units. */
  readonly showUnit: boolean;
}): VNode {
  const view = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (view.current && isAtEnd.current) view.current.scrollTop = view.current.scrollHeight;
  });

  return (
    <div
      ref={view}
      class="card code log"
      role="log"
      aria-label="Log lines"
      aria-live="off"
      // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll
      tabIndex={0}
      onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
        isAtEnd.current = scrollHeight - scrollTop - clientHeight < NEAR_END_PIXELS;
      }}
    >
      {props.lines.map((line) => (
        <Line key={line.id} line={line} showUnit={props.showUnit} />
      ))}
    </div>
  );
}

/** One line of a log. */
export function Line(props: { readonly line: LogLine; readonly showUnit: boolean }): VNode {
  const { line, showUnit } = props;
  const tone = line.priority <= 3 ? "error" : line.source === "supervisor" ? "muted" : "";
  const machine = !isSingleServer.value && machineName(line.machine);
  const origin = showUnit ? nameOf(line.unit).text : machine;
  const time = new Date(line.timestamp).toISOString();
  return (
    <>
      {line.afterGap && <div class="gap">Lines were skipped here. A search finds them.</div>}
      <div class="line">
        <time class="muted" dateTime={time} title={time}>
          {logTime(line.timestamp)}
        </time>
        {origin && <span class="origin">{origin}</span>}
        <span class={tone}>{line.message}</span>
      </div>
    </>
  );
}
