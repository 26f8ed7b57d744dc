import type { VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { callForLines, ifNotFound } from "../api/http.js";
import { count, timeOfDay } from "../format.js";
import { machineName, nameOf } from "../state/cluster.js";
import {
  appendLines,
  BATCH_LINES,
  EMPTY_LOG,
  LINES_MAX,
  type LogBuffer,
  type LogLine,
  resumeTime,
} from "../state/log-buffer.js";
import type { Unit } from "../state/model.js";
import { useQuery } from "../state/use-query.js";
import { Empty, ErrorNote, Loading } from "./basics.js";
import { LogDownload } from "./log-download.js";
import { SearchBox, searchText } from "./table.js";

const UNITS_MAX = 12;
const SHOWN_LINES_MAX = 500;

/**
 * Fetches the newest lines of each unit. Polling bounds the traffic of a unit that floods its log,
 * and holds none of the browser's six connections open.
 */
async function fetchLines(
  names: readonly string[],
  before: LogBuffer,
  signal: AbortSignal,
): Promise<LogBuffer> {
  let buffer = before;
  const results = await Promise.allSettled(
    names.map(async (name) => {
      const query = { lines: BATCH_LINES, since: resumeTime(before, name) };
      const input = { parameters: { name }, query, signal };
      const batch = await callForLines("GET /flotilla/v1/units/:name/journal", input).catch(
        ifNotFound,
      );
      buffer = appendLines(buffer, name, batch ?? []);
    }),
  );
  const [first] = results;
  if (first?.status === "rejected" && results.every(({ status }) => status === "rejected")) {
    throw first.reason;
  }
  return buffer;
}

/** `name` is for the downloaded file. */
export function Logs({
  name,
  units,
}: {
  readonly name: string;
  readonly units: readonly Unit[];
}): VNode {
  const [isPaused, setPaused] = useState(false);
  const names = units.slice(0, UNITS_MAX).map(({ name }) => name);
  const { data, error } = useQuery<LogBuffer>(
    async (signal, buffer = EMPTY_LOG) => (isPaused ? buffer : fetchLines(names, buffer, signal)),
    { intervalMs: 1_000, onChange: false },
  );
  const search = searchText();
  const found = (data?.lines ?? []).filter(({ message }) => message.toLowerCase().includes(search));
  const shown = found.slice(-SHOWN_LINES_MAX);

  const view = useRef<HTMLDivElement>(null);
  const isAtEnd = useRef(true);
  useLayoutEffect(() => {
    if (view.current && isAtEnd.current) view.current.scrollTop = view.current.scrollHeight;
  });

  return (
    <>
      <div class="toolbar">
        <SearchBox label="Search logs" />
        <button type="button" onClick={() => setPaused(!isPaused)}>
          {isPaused ? "Resume" : "Pause"}
        </button>
        <LogDownload name={name} units={units} />
        <span class="muted">
          {count(shown.length, "line")}. The search covers the last {count(LINES_MAX, "line")}
          {units.length > UNITS_MAX && ` of the first ${UNITS_MAX} units`}.
        </span>
      </div>
      {error && <ErrorNote error={error} />}
      {data === undefined && !error && <Loading />}
      {data && shown.length === 0 && (
        <Empty>{search ? "No line matches." : "No output yet."}</Empty>
      )}
      {shown.length > 0 && (
        <div
          ref={view}
          class="card code log"
          role="log"
          aria-label="Log lines"
          aria-live="off"
          // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users must be able to scroll
          tabIndex={0}
          onScroll={({ currentTarget: { scrollHeight, scrollTop, clientHeight } }) => {
            isAtEnd.current = scrollHeight - scrollTop - clientHeight < 40;
          }}
        >
          {shown.map((line) => (
            <Line key={line.id} line={line} showUnit={units.length > 1} />
          ))}
        </div>
      )}
    </>
  );
}

function Line({ line, showUnit }: { readonly line: LogLine; readonly showUnit: boolean }): VNode {
  const tone = line.priority <= 3 ? "error" : line.source === "supervisor" ? "muted" : "";
  return (
    <>
      {line.afterGap && <div class="gap">Lines were skipped here. flotilla logs shows them.</div>}
      <div class="line">
        <span class="muted">{timeOfDay(line.timestamp)}</span>
        <span class="origin">{showUnit ? nameOf(line.unit).text : machineName(line.machine)}</span>
        <span class={tone}>{line.message}</span>
      </div>
    </>
  );
}
