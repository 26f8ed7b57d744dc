import type { History } from "@flotilla/client";
import { readText } from "@flotilla/client/internal";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { sendJson } from "../../api/http-errors.js";
import { numberOption } from "../../api/query.js";
import { type Call, limitedRefusal, type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { withLimit } from "../../limited.js";
import { downMachines, nameOfMachine } from "../../state/membership/roster.js";
import type { FeatureContext } from "../feature.js";
import type { Ownership } from "../projects/index.js";
import type { HistoryFiles } from "./files.js";
import { RETENTION_MS } from "./sample.js";
import { type ProjectIdentity, type Selection, SelectionSchema, STEPS_MAX } from "./selection.js";
import { mergeParts, type Part, readSeries, SERIES_MAX } from "./series.js";

/** Options of {@link historyRoutes}. */
export interface HistoryRoutesOptions
  extends Pick<FeatureContext, "view" | "peers" | "machineId" | "config"> {
  readonly files: HistoryFiles;
  readonly ownership: Ownership;
}

const LOCAL = "POST /flotilla/v1/local/history";
const ANSWER_MS = 10_000;
const DAY_MS = 86_400_000;
/** Machines that are asked at the same time. */
const CONCURRENCY = 32;

/** Adds the route that collects the machines' history, and the one that it calls on each. */
export function historyRoutes(router: Router, options: HistoryRoutesOptions): void {
  const { files, config } = options;
  router
    .on(LOCAL, async ({ request, response, signal }) => {
      const selection = checked(SelectionSchema, await readJson(request));
      sendJson(response, 200, await readSeries(files, selection, config.name, signal));
    })
    .on(
      "GET /flotilla/v1/history",
      async (call) => sendJson(call.response, 200, await collect(call, options)),
      { manager: true },
    );
}

/** Divides a time range into steps. They are multiples of the interval, so each has as many samples. */
export function stepsOf(
  { since, until }: { readonly since: number | undefined; readonly until: number | undefined },
  intervalMs: number,
  now: number,
): Pick<Selection, "since" | "stepMs" | "steps"> {
  if (since !== undefined && until !== undefined && since >= until) {
    throw new NodeError("bad-request", "since must be before until");
  }
  const end = Math.min(until ?? now, now);
  const start = Math.min(end, Math.max(since ?? end - DAY_MS, now - RETENTION_MS));
  const stepMs = intervalMs * Math.max(1, Math.ceil((end - start) / (STEPS_MAX - 1) / intervalMs));
  const first = Math.floor(start / stepMs);
  return { since: first * stepMs, stepMs, steps: Math.ceil(end / stepMs) - first };
}

async function collect(call: Call, options: HistoryRoutesOptions): Promise<History> {
  const { query, caller } = call;
  const { view, config } = options;
  const [machine, service, unit, project = caller.project] = [
    ...["machine", "service", "unit", "project"].map((name) => query.get(name) ?? undefined),
  ];
  if (project !== (caller.project ?? project)) throw limitedRefusal(caller, "another project");
  if (service !== undefined && project === undefined) {
    throw new NodeError("bad-request", "service needs a project", { hint: "add project=NAME" });
  }
  const range = { since: numberOption(query, "since"), until: numberOption(query, "until") };
  const steps = stepsOf(range, 1_000 * (config["history-interval"] || 60), Date.now());
  const selection: Selection = {
    ...steps,
    totals: (project ?? unit) === undefined,
    units: (project ?? unit ?? machine) !== undefined,
    project: project === undefined ? undefined : identify(project, options),
    service,
    unit,
  };
  const known = new Set([...view.machines.keys(), ...downMachines(view).map(({ id }) => id)]);
  if (machine !== undefined && !known.has(machine)) {
    throw new NodeError("not-found", `there is no machine with the ID ${JSON.stringify(machine)}`, {
      hint: "flotilla list-machines --full lists the IDs",
    });
  }
  const waiting = (machine === undefined ? [...known] : [machine]).values();
  const silent: History["silent"][number][] = [];
  const parts = Array.from({ length: CONCURRENCY }, async () => {
    let sum = mergeParts([]);
    for (const id of waiting) {
      const part = await ask(id, selection, call.signal, options).catch(() => undefined);
      if (part === undefined) silent.push({ machine: id, name: nameOfMachine(view, id) });
      else sum = mergeParts([sum, part]);
    }
    return sum;
  });
  return { ...steps, ...mergeParts(await Promise.all(parts)), silent };
}

function identify(name: string, { view, ownership }: HistoryRoutesOptions): ProjectIdentity {
  const record = view.records.project.get(name);
  if (record === undefined) {
    throw new NodeError("not-found", `project ${JSON.stringify(name)} does not exist`, {
      hint: "flotilla project ls lists the projects",
    });
  }
  const units = [...view.units].flatMap(([unit, { createRevision }]) =>
    ownership.ownerOf("unit", unit) === name ? [[unit, createRevision] as const] : [],
  );
  return { name, created: record.createRevision, createdAt: record.value.createdAt, units };
}

async function ask(
  machine: string,
  selection: Selection,
  cancel: AbortSignal,
  { files, peers, machineId, config }: HistoryRoutesOptions,
): Promise<Part> {
  if (machine === machineId) return readSeries(files, selection, config.name, cancel);
  const text = await withLimit(cancel, ANSWER_MS, async (signal) =>
    readText(
      await peers.open(machine, { route: LOCAL, body: selection, signal, timeoutMs: ANSWER_MS }),
    ),
  );
  const values = v.pipe(v.array(v.nullable(v.number())), v.length(selection.steps));
  const series = v.object({
    type: v.picklist(["machine", "service", "unit"]),
    name: v.string(),
    project: v.exactOptional(v.string()),
    cpu: values,
    memory: values,
    disk: values,
    restarts: values,
    updates: values,
  });
  const all = v.pipe(v.array(series), v.maxLength(SERIES_MAX));
  return checked(v.object({ series: all, truncated: v.boolean() }), JSON.parse(text));
}
