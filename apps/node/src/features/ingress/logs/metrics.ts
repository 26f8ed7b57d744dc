import type { Logger } from "pino";
import { PassLoop } from "../../../pass-loop.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { routeName } from "../route-table.js";
import { type Position, readLog } from "./log-files.js";
import { readRequest, routeFinder } from "./requests.js";

/** The parts of the daemon that {@link RequestMetrics} uses. */
export interface RequestMetricsOptions {
  readonly routes: Pick<ClusterRoutes, "table">;
  /** Returns the directory of the access log. */
  readonly directory: () => string;
  readonly log: Logger;
}

interface Counts {
  readonly byStatus: Map<number, number>;
  /** Cumulative, one for each of {@link BOUNDS}. */
  readonly buckets: number[];
  seconds: number;
}

/** Prometheus's default buckets, in seconds. */
const BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, Infinity];
const READ_MS = 2_000;
const TOTAL = "flotilla_ingress_requests_total";
const DURATION = "flotilla_ingress_request_duration_seconds";

/**
 * Counts the requests in this machine's access log, from the first scrape on. Caddy's own metrics have
 * no host names before 2.9, and slow down every handler.
 */
export class RequestMetrics {
  readonly #options: RequestMetricsOptions;
  /** By route name, or "" for requests without a route. Clients cannot add labels. */
  readonly #counts = new Map<string, Counts>();
  #position: Promise<Position> | undefined;
  #loop: PassLoop | undefined;

  constructor(options: RequestMetricsOptions) {
    this.#options = options;
  }

  /** Returns the metrics in Prometheus's text format. */
  async render(): Promise<string> {
    const { log } = this.#options;
    this.#loop ??= new PassLoop({
      task: "read the access log",
      pass: () => this.#read(),
      intervalMs: READ_MS,
      log,
    });
    await this.#read();
    const all = [...this.#counts].map(([name, counts]) => ({
      route: `route="${name}"`,
      ...counts,
    }));
    return [
      `# HELP ${TOTAL} Requests that this machine's proxy has answered.`,
      `# TYPE ${TOTAL} counter`,
      ...all.flatMap(({ route, byStatus }) =>
        [...byStatus].map(([code, count]) => `${TOTAL}{${route},code="${code}"} ${count}`),
      ),
      `# HELP ${DURATION} Time from the request's headers to the end of the response.`,
      `# TYPE ${DURATION} histogram`,
      ...all.flatMap(({ route, buckets, seconds }) => [
        ...BOUNDS.map((bound, i) => {
          const le = bound === Infinity ? "+Inf" : bound;
          return `${DURATION}_bucket{${route},le="${le}"} ${buckets[i]}`;
        }),
        `${DURATION}_sum{${route}} ${seconds}`,
        `${DURATION}_count{${route}} ${buckets.at(-1)}`,
      ]),
      "",
    ].join("\n");
  }

  async close(): Promise<void> {
    await this.#loop?.[Symbol.asyncDispose]();
  }

  /** Reads never overlap, because each continues from the position of the one before. */
  async #read(): Promise<void> {
    const directory = this.#options.directory();
    this.#position =
      this.#position?.then((from) => this.#count(directory, from).catch(() => from)) ??
      readLog(directory, undefined).catch(() => [0, 0]);
    await this.#position;
  }

  #count(directory: string, from: Position): Promise<Position> {
    const { routes } = this.#options.routes.table();
    const names = new Set(["", ...routes.map(({ rule }) => routeName(rule))]);
    for (const name of this.#counts.keys()) if (!names.has(name)) this.#counts.delete(name);
    const find = routeFinder(routes);
    const take = (lines: string[]): void => {
      for (const request of lines.flatMap((line) => readRequest(line, "") ?? [])) {
        const route = find(request);
        this.#add(route ? routeName(route.rule) : "", request.status, request.durationMs / 1_000);
      }
    };
    return readLog(directory, from, take, () =>
      this.#options.log.warn("the access log was rotated before its requests were counted"),
    );
  }

  #add(name: string, status: number, seconds: number): void {
    const counts = this.#counts.getOrInsertComputed(name, () => ({
      byStatus: new Map(),
      buckets: BOUNDS.map(() => 0),
      seconds: 0,
    }));
    counts.byStatus.set(status, (counts.byStatus.get(status) ?? 0) + 1);
    counts.seconds += seconds;
    for (const [i, bound] of BOUNDS.entries()) if (seconds <= bound) counts.buckets[i]!++;
  }
}
