import type { IngressLog, IngressRequest } from "@flotilla/client";
import { readText } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import type { Peers } from "../../../api/peers.js";
import { numberOption } from "../../../api/query.js";
import { type Router, readJson } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { ClusterRoutes } from "../cluster-routes.js";
import { hostCovers } from "../protection.js";
import { routeName } from "../route-table.js";
import { type Position, readLog } from "./log-files.js";
import { readRequest, routeFinder, sinceOwned } from "./requests.js";
import { isOfFormerProject, loggerNames } from "./serving-projects.js";

/** The parts of the daemon that the routes of the access log use. */
export interface LogRoutesOptions {
  readonly view: ClusterView;
  readonly routes: ClusterRoutes;
  readonly peers: Peers;
  readonly machineId: string;
  /** Returns the directory of this machine's access log. */
  readonly directory: () => string;
  /** Returns the project that owns a unit. */
  readonly projectOf: (unit: string) => string | undefined;
  /** Returns when a name got its present owner, in milliseconds since the epoch, or 0. */
  readonly ownedSince: (kind: "unit" | "host", name: string) => number;
}

const LOCAL = "POST /flotilla/v1/local/ingress-log";
const LINES_MAX = 10_000;
/** Reading both files of a log takes a few seconds on a slow machine. */
const READ_MS = 15_000;
/** In a cursor, this name has the time of the first call. */
const BEGAN = "began";

const Selection = v.object({
  lines: v.number(),
  host: v.optional(v.string()),
  /** The names of the routes that the caller may see. */
  routes: v.optional(v.array(v.string())),
  from: v.optional(v.strictTuple([v.number(), v.number()])),
});

interface Part {
  readonly requests: IngressRequest[];
  readonly position: Position;
  /** Rotation has removed the file of the given position. */
  readonly hasGap?: true;
}

/** Adds the routes that read one machine's access log, and those of all machines. */
export function logRoutes(router: Router, options: LogRoutesOptions): void {
  const { routes, projectOf, ownedSince } = options;
  router
    .on(LOCAL, async ({ request, response }) => {
      sendJson(response, 200, await readPart(options, checked(Selection, await readJson(request))));
    })
    .on(
      "GET /flotilla/v1/ingress/logs",
      async ({ response, query, caller: { project }, signal }) => {
        const lines = numberOption(query, "lines") ?? 100;
        if (lines > LINES_MAX) throw new NodeError("bad-request", `lines exceeds ${LINES_MAX}`);
        const own = routes
          .table()
          .routes.filter(({ claims }) => claims.every(({ unit }) => projectOf(unit) === project))
          .map(({ rule }) => routeName(rule));
        const host = query.get("host")?.toLowerCase();
        const selection = { lines, host, routes: project === undefined ? undefined : own };
        const log = await collect(options, selection, query.get("cursor"), signal);
        if (project === undefined) return sendJson(response, 200, log);
        const requests = sinceOwned(log.requests, routes.table().routes, ownedSince);
        sendJson(response, 200, { ...log, requests });
      },
      { manager: true },
    );
}

/**
 * A cursor is `MACHINE:INODE:OFFSET,…`. A machine that does not answer keeps its position. One
 * that has none yet contributes only its requests since the first call.
 */
export async function collect(
  { view, peers }: LogRoutesOptions,
  selection: v.InferOutput<typeof Selection>,
  cursor: string | null,
  signal: AbortSignal,
): Promise<IngressLog> {
  const positions = new Map<string, Position>();
  for (const [, id = "", ...rest] of (cursor ?? "").matchAll(/([^:,]+):(\d+):(\d+)/g)) {
    positions.set(id, [Number(rest[0]), Number(rest[1])]);
  }
  const [, sinceMs = 0] = positions.get(BEGAN) ?? [];
  if (sinceMs === 0) positions.set(BEGAN, [0, Date.now()]);
  const parts: IngressRequest[][] = [];
  const errors: string[] = [];
  const ask = async (machine: string): Promise<void> => {
    const { name = machine } = view.machines.get(machine)?.value ?? {};
    const body = { ...selection, from: positions.get(machine) };
    const answer = await peers.open(machine, { route: LOCAL, body, signal, timeoutMs: READ_MS });
    const { requests, position, hasGap } = JSON.parse(await readText(answer)) as Part;
    if (hasGap)
      errors.push(`${name}: requests may be missing: the log was rotated before they were read`);
    parts.push(body.from ? requests : requests.filter(({ time }) => time >= sinceMs));
    positions.set(machine, position);
  };
  const proxies = [...view.records.ingressProxy.keys()];
  await Promise.all(proxies.map((id) => ask(id).catch((error) => errors.push(messageOf(error)))));
  const all = parts.flat().sort((a, b) => a.time - b.time);
  return {
    requests: all.slice(Math.max(0, all.length - selection.lines)),
    cursor: [...positions].map((entry) => entry.flat().join(":")).join(),
    errors: errors.sort(),
  };
}

/** Reads the selected requests of this machine's log. */
export async function readPart(
  { routes, directory, machineId }: LogRoutesOptions,
  { lines, host, routes: visible, from }: v.InferOutput<typeof Selection>,
): Promise<Part> {
  const find = routeFinder(routes.table().routes);
  const allowed = new Set(visible);
  const loggers = loggerNames(routes.table().routes);
  const isSelected = (line: string): boolean => {
    const request = readRequest(line, machineId);
    if (request === undefined) return false;
    if (host !== undefined && !hostCovers(host, request.host)) return false;
    if (visible === undefined) return true;
    const route = find(request);
    const isAllowed = route !== undefined && allowed.has(routeName(route.rule));
    return isAllowed && !isOfFormerProject(line, request.host, loggers);
  };
  let kept: string[] = [];
  const take = (more: string[]): void => {
    kept = kept.concat((host ?? visible) ? more.filter(isSelected) : more).slice(-lines);
  };
  let gap: Pick<Part, "hasGap"> = {};
  const position = await readLog(directory(), from, lines === 0 ? undefined : take, () => {
    gap = { hasGap: true };
  });
  return { requests: kept.flatMap((line) => readRequest(line, machineId) ?? []), position, ...gap };
}
