import type { History, HistoryQuery, HistorySeries } from "@flotilla/client";
import { ChartLine } from "lucide";
import type { VNode } from "preact";
import { useMemo } from "preact/hooks";
import { call, ifNotFound } from "../api/http.js";
import { dateAndTime, duration } from "../format.js";
import { nameOf, projects } from "../state/cluster.js";
import { foremost, type Mark, type Metric, marksOf, type ProjectPast } from "../state/history.js";
import type { Unit } from "../state/model.js";
import { qualified } from "../state/names.js";
import { href, hrefWith, route } from "../state/route.js";
import { useQuery } from "../state/use-query.js";
import { Empty, Loaded, Section } from "./basics.js";
import { Chart, CPU, MEMORY, type Measure } from "./chart.js";
import { Usage } from "./usage.js";

const HOUR_MS = 3_600_000;
const RANGES: ReadonlyMap<string, number> = new Map([
  ["1h", HOUR_MS],
  ["6h", 6 * HOUR_MS],
  ["24h", 24 * HOUR_MS],
  ["7d", 168 * HOUR_MS],
]);
const LINES_MAX = 6;
const PROJECTS_MAX = 8;
const LISTED_MARKS_MAX = 8;
const REFRESH_MS = 30_000;

const RESTARTS: Measure = {
  title: "Restarts",
  format: String,
  floor: 3,
  steps: [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000, 5_000, 50_000],
  isCount: true,
};
const COMMON = { cpu: CPU, memory: MEMORY, restarts: RESTARTS };
const OF_SERVICES = { ...COMMON, disk: { ...MEMORY, title: "Disk use of volumes" } };
const OF_MACHINES = { ...COMMON, disk: { ...MEMORY, title: "Disk use" } };

interface Props {
  readonly of: Omit<HistoryQuery, "since" | "until">;
  /** The units whose use the range "Live" shows. */
  readonly live?: readonly Unit[];
}

interface Past {
  /** Absent if the machine or project does not exist. */
  readonly history: History | undefined;
  readonly projects: readonly ProjectPast[];
}

const LIVE: Past = { history: undefined, projects: [] };

/** Charts of the past, with deployments. The address has the range: a name, or two times. */
export function ResourceUse({ of, live }: Props): VNode {
  const chosen = route.value.query.get("range") ?? "";
  const isLive = chosen === "live" && live !== undefined;
  const query = useQuery(async (signal) => (isLive ? LIVE : load(of, chosen, signal)), {
    key: `${chosen} ${JSON.stringify(of)}`,
    intervalMs: REFRESH_MS,
    onChange: false,
  });
  const zoom = zoomOf(chosen);
  const current = isLive || zoom || RANGES.has(chosen) ? chosen : "auto";
  const ranges = (
    <nav class="ranges" aria-label="Time range">
      {["auto", ...(live ? ["live"] : []), ...RANGES.keys()].map((range) => (
        <a key={range} href={hrefWith({ range })} aria-current={range === current || undefined}>
          {range.replace(/^[a-z]/, (first) => first.toUpperCase()).replace(/\d+/, "$& ")}
        </a>
      ))}
    </nav>
  );
  return (
    <Section title="Resource use" aside={ranges}>
      {zoom && (
        <p>
          From {dateAndTime(zoom.since)} to {dateAndTime(zoom.until)}
        </p>
      )}
      {isLive ? (
        <Usage units={live} />
      ) : (
        <Loaded query={query}>
          {({ history, projects }) =>
            history ? (
              <Charts history={history} pasts={projects} of={of} />
            ) : (
              <Empty>There is no history to show.</Empty>
            )
          }
        </Loaded>
      )}
    </Section>
  );
}

function zoomOf(range: string): { since: number; until: number } | undefined {
  const [since = 0, until = 0] = /^(\d{1,15})-(\d{1,15})$/.exec(range)?.slice(1).map(Number) ?? [];
  return since < until ? { since, until } : undefined;
}

async function load(of: Props["of"], chosen: string, signal: AbortSignal): Promise<Past> {
  const read = (times: HistoryQuery): Promise<History | undefined> =>
    call("GET /flotilla/v1/history", { query: { ...of, ...times }, signal }).catch(ifNotFound);
  const range = RANGES.has(chosen) || zoomOf(chosen) ? chosen : "24h";
  let history = await read(zoomOf(range) ?? { since: Date.now() - RANGES.get(range)! });
  const first = history?.series.length ? firstTime(history) : 0;
  // Something that is new would be a dot at the edge of a day.
  if (range !== chosen && first > Date.now() - 12 * HOUR_MS) {
    history = await read({ since: first - history!.stepMs });
  }
  const known = new Set(history?.series.map(({ project }) => project));
  const shown = projects.peek().filter(({ name }) => known.has(name));
  const pasts = shown.slice(0, PROJECTS_MAX).map(async ({ name }) => {
    const input = { parameters: { name }, signal };
    const brief = { ...input, query: { brief: true } };
    const [revisions, deployments] = await Promise.all([
      call("GET /flotilla/v1/projects/:name/revisions", brief).catch(() => []),
      call("GET /flotilla/v1/deployments/:name", input).catch(() => []),
    ]);
    return { project: name, revisions, deployments };
  });
  return { history, projects: await Promise.all(pasts) };
}

function firstTime({ since, stepMs, series }: History): number {
  const firsts = series.map(({ restarts }) => restarts.findIndex((value) => value !== null));
  return since + stepMs * Math.min(...firsts);
}

interface ChartsProps {
  readonly history: History;
  readonly pasts: readonly ProjectPast[];
  readonly of: Props["of"];
}

function Charts({ history, pasts, of }: ChartsProps): VNode {
  const { since, stepMs, steps, series, silent, truncated } = history;
  const { timesMs, marks, groups } = useMemo(() => {
    const labelOf = ({ type, name, project }: HistorySeries): string => {
      if (type === "unit") return qualified(nameOf(name), of.project ?? project);
      return project === of.project || project === undefined ? name : `${project}/${name}`;
    };
    const groups = [OF_MACHINES, OF_SERVICES].flatMap((measures) => {
      const own = series.filter(({ type }) => (type === "machine") === (measures === OF_MACHINES));
      const shown = foremost(
        own.map((one) => ({ ...one, label: labelOf(one) })),
        LINES_MAX,
      );
      const charts = (Object.entries(measures) as [Metric, Measure][]).map(([metric, measure]) => {
        return { measure, lines: shown.map((one) => ({ label: one.label, values: one[metric] })) };
      });
      return own.length === 0 ? [] : [charts];
    });
    const timesMs = Array.from({ length: steps }, (_, i) => since + i * stepMs);
    return { timesMs, marks: marksOf(history, pasts, labelOf, of.service), groups };
  }, [history, pasts]);
  const onZoom = (from: number, to: number): void => {
    location.hash = hrefWith({ range: `${from}-${to}` });
  };
  return (
    <>
      {silent.length > 0 && (
        <p class="note busy">
          The history of {silent.map(({ name }) => name).join(", ")} is missing. Each machine keeps
          its own, and must be up to show it.
        </p>
      )}
      {groups.length === 0 && silent.length === 0 && (
        <Empty icon={ChartLine}>Nothing was recorded in this range.</Empty>
      )}
      {groups.map((charts, i) => (
        <>
          {i > 0 && <h3>By service</h3>}
          <div class="charts">
            {charts
              .filter(({ lines }) => lines.some(({ values }) => values.some((one) => one !== null)))
              .map((chart) => (
                <Chart key={chart.measure.title} {...chart} {...{ timesMs, marks, onZoom }} />
              ))}
          </div>
        </>
      ))}
      {marks.length > 0 && <Marks marks={marks} />}
      {groups.length > 0 && (
        <p class="muted">
          Each point covers {duration(stepMs)}.{" "}
          {truncated && "The series with the lowest use are left out. "}
          <span class="with-mouse">Drag over a chart to zoom in.</span>
        </p>
      )}
    </>
  );
}

function Marks({ marks }: { readonly marks: readonly Mark[] }): VNode {
  const listed = marks.slice(-LISTED_MARKS_MAX).reverse();
  return (
    <ul class="card marks" aria-label="Deployments in this range">
      {listed.map(({ at, text, revision, hasFailed }) => (
        <li key={`${at} ${text}`} class={hasFailed ? "error" : ""}>
          <time class="muted">{dateAndTime(at)}</time>
          {revision ? (
            <a href={`${href("projects", revision.project, "revisions")}?to=${revision.number}`}>
              {text}
            </a>
          ) : (
            <span>{text}</span>
          )}
        </li>
      ))}
      {marks.length > listed.length && (
        <li class="muted">and {marks.length - listed.length} earlier ones</li>
      )}
    </ul>
  );
}
