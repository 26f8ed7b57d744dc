import { sleep } from "@flotilla/internal";
import { ScrollText } from "lucide";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { callForLines, ifNotFound } from "../api/http.js";
import { count } from "../format.js";
import { plainWords } from "../state/cluster.js";
import {
  appendLines,
  BATCH_LINES,
  EMPTY_LOG,
  type LogBuffer,
  type Reword,
  resumeTime,
} from "../state/log-buffer.js";
import { type Matches, searchLogs } from "../state/log-search.js";
import { type LogSource, logSources } from "../state/log-sources.js";
import type { Unit } from "../state/model.js";
import { route } from "../state/route.js";
import { useQuery } from "../state/use-query.js";
import { Empty, Loaded } from "./basics.js";
import { LogDownload } from "./log-download.js";
import { LogLines } from "./log-lines.js";
import { SearchBox } from "./table.js";

const FOLLOWED_UNITS_MAX = 12;
const OMISSIONS_MAX = 5;
/** A search reads whole logs, so it waits until the user has stopped typing. */
const TYPING_MS = 300;

/** The newest lines of some units, or the result of a search. */
export function Logs(props: {
  /** For the downloaded file. */
  readonly name: string;
  readonly units: readonly Unit[];
  /** A search and a download also cover the removed instances of these. */
  readonly templates: readonly string[];
}): VNode {
  const [isPaused, setPaused] = useState(false);
  const [round, setRound] = useState(0);
  // A timer has no log of its own.
  const units = props.units.filter(({ name, compose }) => !(compose && name.endsWith(".timer")));
  const names = units.map(({ name }) => name);
  const sources = logSources([...names, ...props.templates]);
  const text = route.value.query.get("q") ?? "";

  return (
    <>
      <div class="toolbar">
        <SearchBox label="Search logs" />
        {text === "" ? (
          <button type="button" onClick={() => setPaused(!isPaused)}>
            {isPaused ? "Resume" : "Pause"}
          </button>
        ) : (
          <button type="button" onClick={() => setRound(round + 1)}>
            Search again
          </button>
        )}
        <LogDownload name={props.name} sources={sources} />
      </div>
      {text === "" ? (
        <NewestLines names={names} isPaused={isPaused} />
      ) : (
        <Search key={`${round} ${text}`} sources={sources} text={text} />
      )}
    </>
  );
}

function NewestLines(props: {
  readonly names: readonly string[];
  readonly isPaused: boolean;
}): VNode {
  const { names, isPaused } = props;
  const followed = names.slice(0, FOLLOWED_UNITS_MAX);
  const [reword] = useState(plainWords);
  const query = useQuery<LogBuffer>(
    async (signal, buffer = EMPTY_LOG) =>
      isPaused ? buffer : fetchLines(followed, buffer, reword, signal),
    { intervalMs: 1_000, onChange: false },
  );
  return (
    <Loaded query={query}>
      {({ lines }) => (
        <>
          {names.length > followed.length && (
            <p class="muted">
              These are the logs of {followed.length} of {count(names.length, "container")}. A
              search covers all of them.
            </p>
          )}
          {lines.length === 0 ? (
            <Empty icon={ScrollText}>No output yet.</Empty>
          ) : (
            <LogLines lines={lines} showUnit={names.length > 1} />
          )}
        </>
      )}
    </Loaded>
  );
}

/**
 * Fetches the newest lines of each unit. Polling bounds the traffic of a unit that floods its log,
 * and holds none of the browser's six connections open.
 */
async function fetchLines(
  names: readonly string[],
  before: LogBuffer,
  reword: Reword,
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
      buffer = appendLines(buffer, name, batch ?? [], reword);
    }),
  );
  const [first] = results;
  if (first?.status === "rejected" && results.every(({ status }) => status === "rejected")) {
    throw first.reason;
  }
  return buffer;
}

function Search(props: { readonly sources: readonly LogSource[]; readonly text: string }): VNode {
  const { sources, text } = props;
  const query = useQuery<Matches>(
    async (signal, known) => {
      if (known !== undefined) return known;
      await sleep(TYPING_MS, signal);
      return searchLogs(sources, text, signal);
    },
    { onChange: false },
  );
  return (
    <Loaded query={query}>
      {({ lines, omissions, isCut }) => (
        <>
          <p class="muted" role="status">
            {summaryOf({ lines, omissions, isCut })}
          </p>
          {omissions.slice(0, OMISSIONS_MAX).map((omission) => (
            <p key={omission} class="note busy">
              {omission}
            </p>
          ))}
          {omissions.length > OMISSIONS_MAX && (
            <p class="muted">{omissions.length - OMISSIONS_MAX} more logs are incomplete.</p>
          )}
          {lines.length > 0 && <LogLines lines={lines} showUnit={sources.length > 1} />}
        </>
      )}
    </Loaded>
  );
}

function summaryOf({ lines, omissions, isCut }: Matches): string {
  const scope = omissions.length === 0 ? "in the whole log" : "in the logs that were searched";
  const found = count(lines.length, "matching line");
  if (isCut) return `The newest ${found} ${scope}. A longer text finds earlier ones.`;
  return lines.length === 0 ? `No line matches ${scope}.` : `${found} ${scope}.`;
}
