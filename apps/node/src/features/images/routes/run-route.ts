import { randomBytes } from "node:crypto";
import type { PostReattach, PostRun, RunResult } from "@flotilla/client";
import { formatReference } from "@flotilla/image/reference";
import { messageOf, sleep } from "@flotilla/internal";
import { unitPrefix } from "@flotilla/internal/compose";
import { serviceNameOf } from "@flotilla/units";
import type { Logger } from "pino";
import { checked } from "../../../api/checked.js";
import { type Router, readJson } from "../../../api/router.js";
import { checkUnit, refuseRunningTemplate, unitName } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import type { ClusterPlanner } from "../../../state/placement/cluster-planner.js";
import { projectOfFile } from "../../../state/units/project-of-file.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import { fenceFor, resolveUnit, type UnitResolver } from "../../../state/units/unit-resolver.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { Registry } from "../../../state/writes/registry.js";
import type { AttachedRuns } from "../attached-runs.js";
import type { Catalog } from "../catalog.js";
import type { CatalogWriter } from "../catalog-writer.js";
import type { ClusterImages } from "../cluster-images.js";
import type { JobOptions } from "../jobs.js";
import type { RunOnMachine } from "../machine-jobs.js";
import type { ImagesOf, ProjectImages } from "../project-images.js";
import { digestInProject } from "../project-tags.js";
import { canonical, mayBeDiscovered, mayBeInRegistry, parseReference } from "../references.js";
import { runUnitFile } from "../run-unit.js";
import type { Verifier } from "../trust/verifier.js";
import { respondWithJob } from "./image-routes.js";
import { BODIES } from "./schemas.js";

/** The parts that a one-off container depends on. */
export interface RunRouteOptions {
  readonly view: ClusterView;
  readonly planner: ClusterPlanner;
  readonly registry: Registry;
  readonly catalog: Catalog;
  readonly writer: CatalogWriter;
  readonly cluster: ClusterImages;
  readonly resolvers: readonly UnitResolver[];
  readonly runOn: RunOnMachine;
  readonly attached: AttachedRuns;
  readonly imagesOf: ImagesOf;
  readonly verifier: Pick<Verifier, "hasKeys">;
  readonly log: Logger;
}

/** How long a machine may take to load the unit. */
const PLACEMENT_MS = 60_000;
/** Any change of the view ends the pause. */
const POLL_MS = 100;

/** Adds the route that runs a container once, as a unit of its own. */
export function runRoute(router: Router, options: RunRouteOptions): void {
  router.on("POST /flotilla/v1/run", async (call) => {
    const body = checked(BODIES.run, await readJson(call.request));
    const own = options.imagesOf(call.caller);
    await respondWithJob(call, (job) => run(body, { ...job, signal: call.signal, own }, options));
  });
  router.on("POST /flotilla/v1/units/:name/reattach", async (call) => {
    const body = checked(BODIES.reattach, await readJson(call.request));
    const { name } = unitName(call.parameters);
    await respondWithJob(call, (job) =>
      reattach(name, body, { ...job, signal: call.signal }, options),
    );
  });
}

/** Takes over a run from a manager that the client can no longer reach. */
async function reattach(
  unit: string,
  { received, remove = false }: PostReattach,
  { signal, onProgress }: JobOptions & { readonly signal: AbortSignal },
  options: RunRouteOptions,
): Promise<RunResult> {
  const { view, runOn, attached } = options;
  if (!view.units.has(unit)) throw new NodeError("unknown-unit", "it was removed");
  const machine = view.schedule.get(unit)?.value.machine;
  if (machine === undefined) throw new NodeError("failed", "its machine is down");

  let isTakenOver = false;
  const resume = (either: AbortSignal): Promise<RunResult> =>
    runOn(
      machine,
      "reattach",
      { unit, received },
      {
        signal: either,
        onProgress(event) {
          isTakenOver = true;
          return onProgress?.(event);
        },
      },
    );
  try {
    return await attached.during(unit, () => whileOn(unit, machine, signal, options, resume));
  } finally {
    if (isTakenOver) await endOneOff(unit, remove, options);
  }
}

/** Stops or destroys a one-off container whose request has ended. */
async function endOneOff(
  unit: string,
  remove: boolean,
  { view, registry, log }: RunRouteOptions,
): Promise<void> {
  await (remove ? registry.destroy(unit) : registry.setDesired(unit, "loaded")).catch((error) => {
    if (view.units.has(unit)) log.warn({ unit, reason: messageOf(error) }, "cannot end a one-off");
  });
}

async function run(
  body: PostRun,
  job: JobOptions & { readonly signal: AbortSignal; readonly own: ProjectImages | undefined },
  options: RunRouteOptions,
): Promise<RunResult> {
  const { view, registry, resolvers } = options;
  const project = job.own?.project;
  const given =
    body.name ?? `${project ? unitPrefix(project) : ""}run-${randomBytes(4).toString("hex")}`;
  const file = /\.(service|container)$/.test(given) ? given : `${given}.service`;
  const name = unitName({ name: serviceNameOf(file) });
  const unit = name.name;
  refuseRunningTemplate(name, "launched");
  // A project may have its own image for a tag that the cluster no longer has.
  const hasImage = project === undefined && hasProjectImage(unit, body, view);
  const image = hasImage ? body.image : await findOrPull(body, job, options);
  const source =
    body.content ??
    runUnitFile(image, { ...(project && { network: `${project}_default` }), ...body });
  if (body.content !== undefined) checkOneOff(unit, source);
  checkUnit(name, source);
  const submitter = { project, oneOff: { credentials: body.credentials } };
  const content = await resolveUnit(resolvers, unit, source, undefined, submitter);
  job.signal.throwIfAborted();
  const fencing = fenceFor(resolvers, [{ name: unit, content }], submitter);
  const isNew =
    !view.units.has(unit) &&
    (await registry.putUnit(unit, content, "loaded", { replace: false, fencing })).created;
  if (!isNew) {
    throw new NodeError("unit-differs", `unit ${unit} exists already`, {
      hint: "choose another name, or destroy it",
    });
  }
  let hasStarted = false;
  try {
    await job.onProgress?.({ type: "created", unit });
    return await options.attached.during(unit, async () => {
      const machine = await untilLoaded(unit, job.signal, options);
      hasStarted = true;
      return await follow(unit, machine, body, job, options);
    });
  } finally {
    await endOneOff(unit, !hasStarted || body.remove === true, options);
  }
}

/** Any other unit would never be seen to finish. */
function checkOneOff(unit: string, content: string): void {
  const { model } = parseUnit(unit, content);
  if (model === undefined || (model.container && model.service?.type === "oneshot")) return;
  throw new NodeError("bad-request", "content: expected a [Container] unit with Type=oneshot");
}

function hasProjectImage(
  unit: string,
  { image, content = "" }: PostRun,
  view: ClusterView,
): boolean {
  const project = projectOfFile(unit, content);
  return (
    project !== undefined && digestInProject(view, { project }, canonical(image)) !== undefined
  );
}

/** Returns the value of Image=. */
async function findOrPull(
  { image: reference, credentials = {} }: PostRun,
  job: JobOptions & { readonly own: ProjectImages | undefined },
  { view, catalog, writer, cluster, verifier }: RunRouteOptions,
): Promise<string> {
  await writer.catchUp();
  const images = job.own ?? catalog;
  try {
    images.find(reference);
  } catch (error) {
    const isMissing = NodeError.is(error) && error.code === "not-found";
    if (!isMissing || !(mayBeInRegistry(reference) || mayBeDiscovered(reference))) throw error;
    await cluster.pull({ reference, credentials }, job, true);
  }
  const { tag, digest } = images.find(reference);
  if (tag !== undefined) return tag;
  // The name selects the keys, so a digest must not hide a name that is under a trusted prefix.
  const given = reference.includes("@") ? reference : undefined;
  const names = [given, ...catalog.tagsOf(digest), view.records.image.get(digest)?.value.origin];
  const trusted = names.find((name) => name !== undefined && verifier.hasKeys(name));
  const { tag: _, ...name } = parseReference(trusted ?? "localhost/untagged");
  return formatReference({ ...name, digest });
}

/** `options` has the option for which each live machine refuses the container. */
function refusalHint(options: readonly (string | undefined)[]): string {
  if (options.includes("Ports")) return "publish another port, or destroy the unit that has it";
  return options.every((option) => option === "MachineID")
    ? "the machine that it needs may be down; see flotilla machine ls"
    : "flotillad's log names what a machine lacks to run containers";
}

async function untilLoaded(
  unit: string,
  signal: AbortSignal,
  { view, planner, catalog }: RunRouteOptions,
): Promise<string> {
  const refusals = planner.current().explain(unit);
  if (refusals.every((machine) => machine.refusals.length > 0)) {
    const reasons = refusals.map(
      ({ machine, refusals: [first] }) => `${catalog.nameOf(machine)}: ${first?.reason}`,
    );
    const options = refusals.map(({ refusals: [first] }) => first?.option);
    throw new NodeError("failed", `no machine can run the container: ${reasons.join("; ")}`, {
      hint: refusalHint(options),
    });
  }
  const deadline = performance.now() + PLACEMENT_MS;
  while (view.units.has(unit) && performance.now() < deadline) {
    const machine = view.schedule.get(unit)?.value.machine;
    if (machine !== undefined && view.states.get(unit)?.has(machine)) return machine;
    const changed = new AbortController();
    const stopWatching = view.onChange(() => changed.abort());
    await sleep(POLL_MS, changed.signal).finally(stopWatching);
    signal.throwIfAborted();
  }
  throw new NodeError("failed", `no machine has loaded ${unit}`, { hint: "run flotilla doctor" });
}

/** Launches the unit once its machine is attached. */
function follow(
  unit: string,
  machine: string,
  { interactive, terminal, held }: PostRun,
  { signal, onProgress }: JobOptions & { readonly signal: AbortSignal },
  options: RunRouteOptions,
): Promise<RunResult> {
  const { registry, runOn } = options;
  const request = { unit, ...(interactive && { interactive }), ...(terminal && { terminal }) };
  return whileOn(unit, machine, signal, options, (either) =>
    runOn(machine, "attach", request, {
      signal: either,
      async onProgress(event) {
        if (event.type === "attached" && !held) await registry.setDesired(unit, "launched");
        await onProgress?.(event);
      },
    }),
  );
}

/** Runs a job for a unit, and gives it up if the unit leaves that machine. */
async function whileOn(
  unit: string,
  machine: string,
  signal: AbortSignal,
  { view, catalog }: RunRouteOptions,
  job: (signal: AbortSignal) => Promise<RunResult>,
): Promise<RunResult> {
  const moved = new AbortController();
  const stopWatching = view.onChange(() => {
    if (view.schedule.get(unit)?.value.machine === machine) return;
    const reason = view.units.has(unit) ? `left ${catalog.nameOf(machine)}` : "was destroyed";
    moved.abort(new NodeError("failed", `${unit} ${reason} before it finished`));
  });
  try {
    return await job(AbortSignal.any([signal, moved.signal]));
  } catch (error) {
    throw moved.signal.aborted ? moved.signal.reason : error;
  } finally {
    stopWatching();
  }
}
