import type { MoveResult, VolumeSnapshot } from "@flotilla/client";
import { readOutcome } from "@flotilla/client/internal";
import { hasCapability } from "@flotilla/internal";
import { sendJson } from "../../../api/http-errors.js";
import { streamJob } from "../../../api/job-stream.js";
import { numberOption } from "../../../api/query.js";
import type { Call, Router } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import { nameOfMachine } from "../../../state/membership/roster.js";
import { allModels, findVolume, unknownVolume } from "../catalog.js";
import { conflict } from "../context.js";
import { type CopyName, isCopyName, timeOfId } from "../copies.js";
import { connectedGroup, usersByVolume } from "../placement.js";
import { withoutSnapshots } from "../snapshots/capture.js";
import type { UserSnapshots } from "../snapshots/user-snapshots.js";
import type { PeerContext } from "./peer-routes.js";
import { runMove } from "./volume-changes.js";
import { volumeName } from "./volume-name.js";

const LOCAL = "/flotilla/v1/local/volume-snapshots";
const RESPONSE_MS = 20_000;

type Listed = Pick<VolumeSnapshot, "id" | "volumes">;

/** Adds the routes for the snapshots that users take. Each machine knows its own; the store has none. */
export function snapshotRoutes(router: Router, context: PeerContext, own: UserSnapshots): void {
  const { view } = context;
  router
    .on(`GET ${LOCAL}`, (call) => streamJob(call.response, () => own.list()))
    .on(`POST ${LOCAL}/of/:name`, async (call) => {
      const name = volumeName(call);
      await view.reaches(numberOption(call.query, "revision") ?? 0);
      await streamJob(call.response, () => own.create(name));
    })
    .on(`POST ${LOCAL}/:id/clone`, (call) => streamJob(call.response, () => own.clone(idOf(call))))
    .on(`POST ${LOCAL}/:id/delete`, (call) =>
      streamJob(call.response, () => own.delete(idOf(call))),
    )
    .on("GET /flotilla/v1/volume-snapshots", async ({ response, signal }) =>
      sendJson(response, 200, await listAll(context, signal)),
    )
    .on("POST /flotilla/v1/volumes/:name/snapshots", async (call) => {
      const name = volumeName(call);
      await view.refresh();
      await streamJob(call.response, () => create(context, name, call.signal));
    })
    .on("POST /flotilla/v1/volume-snapshots/:id/restore", async (call) => {
      const snapshot = await find(context, call);
      await streamJob(call.response, () => restore(context, snapshot, call.signal));
    })
    .on("DELETE /flotilla/v1/volume-snapshots/:id", async (call) => {
      const { id, machine } = await find(context, call);
      await ask(context, machine, `POST ${LOCAL}/${id}/delete`, call.signal);
      call.response.writeHead(204).end();
    });
}

async function create(
  context: PeerContext,
  name: string,
  signal: AbortSignal,
): Promise<VolumeSnapshot> {
  const { view } = context;
  const volume = findVolume(context, name);
  if (volume === undefined) throw unknownVolume(name);
  const { state, machine, machineName, machineUp, snapshots } = volume;
  if (state !== "ready" || !machineUp) {
    const reason = machineUp ? `it is ${state}` : `${machineName} is down`;
    const hint = "try again when flotilla volume ls shows it as ready";
    throw conflict(`cannot take a snapshot of volume ${name}: ${reason}`, hint);
  }
  if (!snapshots) throw withoutSnapshots(name);
  const route = `POST ${LOCAL}/of/${name}?revision=${view.lastChange}` as const;
  return describe(context, machine, await ask<Listed>(context, machine, route, signal));
}

/** The present copies are left out of the move, so they remain as orphaned ones. */
async function restore(
  context: PeerContext,
  { id, machine, machineName, volumes }: VolumeSnapshot,
  signal: AbortSignal,
): Promise<MoveResult> {
  const { view } = context;
  const check = (): void => {
    for (const name of volumes) {
      const home = view.records.volume.get(name)?.value;
      if (home === undefined || home.machine === machine || !view.machines.has(home.machine))
        continue;
      throw conflict(
        `snapshot ${id} is on ${machineName}, but volume ${name} is on ${home.machineName}`,
        `run flotilla volume move ${name} ${machineName} first`,
      );
    }
  };
  await view.refresh();
  check();
  const copies = await ask<CopyName[]>(context, machine, `POST ${LOCAL}/${id}/clone`, signal);
  await view.refresh();
  return runMove(
    context,
    () => {
      check();
      const { units } = connectedGroup({ units: [], volumes }, usersByVolume(allModels(context)));
      return {
        to: machine,
        units: [...units],
        volumes: copies.map((copy) => ({ ...copy, fetch: false })),
        restores: id,
      };
    },
    signal,
  );
}

async function listAll(context: PeerContext, signal: AbortSignal): Promise<VolumeSnapshot[]> {
  const lists = [...context.view.machines].map(async ([machine, { value }]) => {
    if (!hasCapability(value, "snapshots")) return [];
    const listed = await ask<Listed[]>(context, machine, `GET ${LOCAL}`, signal);
    return listed
      .filter(({ id, volumes }) => volumes.every((name) => isCopyName({ name, id })))
      .map((one) => describe(context, machine, one));
  });
  return (await Promise.all(lists)).flat().sort((a, b) => a.id.localeCompare(b.id));
}

async function find(context: PeerContext, call: Call): Promise<VolumeSnapshot> {
  const id = idOf(call);
  const found = (await listAll(context, call.signal)).find((one) => one.id === id);
  if (found !== undefined) return found;
  throw new NodeError("not-found", `no machine that is up has a snapshot ${id}`, {
    hint: "run flotilla volume snapshot ls",
  });
}

function describe({ view }: PeerContext, machine: string, { id, volumes }: Listed): VolumeSnapshot {
  const createdAt = timeOfId(id);
  return { id, volumes, machine, machineName: nameOfMachine(view, machine), createdAt };
}

async function ask<T>(
  { peers }: PeerContext,
  machine: string,
  route: `${"GET" | "POST"} ${typeof LOCAL}${string}`,
  signal: AbortSignal,
): Promise<T> {
  return readOutcome(await peers.open(machine, { route, signal, timeoutMs: RESPONSE_MS }));
}

function idOf({ parameters: { id = "" } }: Call): string {
  if (isCopyName({ name: "any", id })) return id;
  throw new NodeError("bad-request", `${JSON.stringify(id)} is not the ID of a snapshot`, {
    hint: "flotilla volume snapshot ls shows the IDs",
  });
}
