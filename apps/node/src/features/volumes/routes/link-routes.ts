import { stat } from "node:fs/promises";
import { json } from "node:stream/consumers";
import type { MachinePath, MoveResult, PathIdentity } from "@flotilla/client";
import { readOutcome } from "@flotilla/client/internal";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { streamJob } from "../../../api/job-stream.js";
import { type Call, type Router, readJson } from "../../../api/router.js";
import { isInCopy } from "../../../state/units/copy-pin.js";
import { listVolumes } from "../catalog.js";
import { conflict } from "../context.js";
import { type CopyName, newCopyId } from "../copies.js";
import type { VolumeMove } from "../placement.js";
import { copyOf, type PeerContext } from "./peer-routes.js";
import { type ChangeContext, replaceable, runMove, targetMachine } from "./volume-changes.js";
import { volumeName } from "./volume-name.js";

/** The parts that requests about linked volumes depend on. */
export type LinkContext = ChangeContext & PeerContext;

const BASE = "/flotilla/v1/local";

/** A path that can be a volume. */
export const PathSchema: v.GenericSchema<string> = v.pipe(
  v.string(),
  v.regex(/^\/[^\0]{1,4000}$/, "expected an absolute path other than /"),
);

const MachinePathSchema = v.strictObject({ machine: v.string(), path: PathSchema });

/** Adds the routes that make a machine's own file or directory a volume. */
export function linkRoutes(router: Router, context: LinkContext): void {
  const { view, machineId } = context;
  const bodyOf = async ({ request }: Pick<Call, "request">): Promise<MachinePath> =>
    checked(MachinePathSchema, await readJson(request));
  router
    .on("POST /flotilla/v1/volumes/:name/link", async (call) => {
      const [name, body] = [volumeName(call), await bodyOf(call)];
      await view.refresh();
      await streamJob(call.response, () => linkVolume(context, name, body, call.signal));
    })
    .on("POST /flotilla/v1/path-identity", async (call) => {
      const body = await bodyOf(call);
      sendJson(call.response, 200, await identifyOn(context, body, call.signal));
    })
    .on(`POST ${BASE}/path-identity`, async (call) => {
      sendJson(call.response, 200, await identify((await bodyOf(call)).path));
    })
    .on(`POST ${BASE}/volumes/:name/:id/link`, async (call) => {
      const [copy, { path }] = [copyOf(call), await bodyOf(call)];
      await streamJob(call.response, () => linkCopy(context, machineId, copy, path, call.signal));
    });
}

/** Makes a volume stand for a path of a machine, and moves its units there. */
export async function linkVolume(
  context: LinkContext,
  name: string,
  { machine: given, path }: MachinePath,
  signal: AbortSignal,
): Promise<MoveResult> {
  const machine = targetMachine(context, given);
  refuseLinkInCopy(context, name, path);
  // Replacing a link loses nothing, whereas other copies have the only data.
  const current = () => {
    const found = replaceable(context, name, { machine: undefined, replace: true });
    if (found === undefined || found.state === "pending" || found.path !== undefined) return found;
    const hint = `back it up and run flotilla volume rm ${name} first`;
    throw conflict(`cannot link volume ${name}: it has data on ${found.machineName}`, hint);
  };
  const old = current();
  const isSame = old?.machine === machine && old.path === path;
  const id = isSame ? old.id : newCopyId();
  await linkCopy(context, machine, { name, id }, path, signal);
  if (isSame) return { machine, machineName: old.machineName, units: [], volumes: [] };
  await context.view.refresh();
  const plan = (): VolumeMove => {
    const now = context.view.records.volume.has(name) ? current() : old;
    const previous = now && now.id !== id && { previous: { machine: now.machine, id: now.id } };
    return {
      to: machine,
      units: now?.units ?? [],
      volumes: [{ name, id, fetch: false, ...previous }],
    };
  };
  return runMove(context, plan, signal);
}

/** Has a machine create a copy that is a link to one of its paths. */
export async function linkCopy(
  { machineId, local, peers }: LinkContext,
  machine: string,
  copy: CopyName,
  path: string,
  signal: AbortSignal,
): Promise<void> {
  if (machine === machineId) {
    await local.disk.link(copy, path);
    return local.announce(copy);
  }
  const route = `POST ${BASE}/volumes/${copy.name}/${copy.id}/link` as const;
  await readOutcome(await peers.open(machine, { route, body: { machine, path }, signal }));
}

/** Throws NodeError if a copy of a project mounts the volume, because the path may be that of its source. */
export function refuseLinkInCopy(context: LinkContext, name: string, path: string): void {
  const inCopy = listVolumes(context)
    .flatMap((one) => (one.name === name ? one.units : []))
    .find((unit) => isInCopy(context.view.units.get(unit)?.value.content ?? ""));
  if (inCopy !== undefined) {
    const message = `cannot link volume ${name}: ${inCopy} is a copy, and must not write to ${path}`;
    throw conflict(message, "deploy the copy with a newer flotilla, which copies the path instead");
  }
}

/** Identifies a path of any machine. */
export async function identifyOn(
  context: LinkContext,
  body: MachinePath,
  signal: AbortSignal,
): Promise<PathIdentity> {
  const machine = targetMachine(context, body.machine);
  if (machine === context.machineId) return identify(body.path);
  const request = { route: `POST ${BASE}/path-identity`, body, signal } as const;
  return (await json(await context.peers.open(machine, request))) as PathIdentity;
}

/** Identifies a path of this machine. */
export async function identify(path: string): Promise<PathIdentity> {
  const stats = await stat(path, { bigint: true }).catch(() => undefined);
  return stats === undefined ? {} : { identity: `${stats.dev}:${stats.ino}` };
}
