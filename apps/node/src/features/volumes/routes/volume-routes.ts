import type { MoveResult, VolumeInfo } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { sendJson } from "../../../api/http-errors.js";
import { bodyOf, streamJob } from "../../../api/job-stream.js";
import { type Call, type Router, readJson } from "../../../api/router.js";
import { unitName } from "../../../api/unit-routes.js";
import { NodeError } from "../../../errors.js";
import { modelOf } from "../../../state/placement/ties.js";
import { allModels, findMachine, findVolume, listVolumes, unknownVolume } from "../catalog.js";
import { conflict } from "../context.js";
import { chooseHome } from "../controller/homes.js";
import { isCopyName, newCopyId } from "../copies.js";
import type { VolumeMove } from "../placement.js";
import { withSizes } from "../sizes.js";
import { linkVolume } from "./link-routes.js";
import { survivingPath } from "./lost-link.js";
import { type PeerContext, sendArchive, storeArchive } from "./peer-routes.js";
import {
  type ChangeContext,
  createVolume,
  markOutdated,
  moveUnit,
  moveVolume,
  removeVolume,
  replaceable,
  runMove,
  type Selection,
  targetMachine,
} from "./volume-changes.js";
import { volumeName } from "./volume-name.js";

type RoutesContext = ChangeContext & PeerContext;

/** Returns further fields for a line of `flotilla volume ls`. */
export type VolumeAnnotation = (volume: VolumeInfo) => Partial<VolumeInfo>;

const PutVolumeSchema = v.strictObject({ machine: v.exactOptional(v.string()) });

const PostMoveSchema = v.strictObject({
  machine: v.string(),
  copy: v.exactOptional(v.boolean()),
  force: v.exactOptional(v.boolean()),
});

/** Adds the public routes for volumes and for moving sticky units. */
export function volumeRoutes(
  router: Router,
  context: RoutesContext,
  annotations: readonly VolumeAnnotation[],
): void {
  const { view } = context;
  const annotated = (volume: VolumeInfo): VolumeInfo =>
    Object.assign({}, volume, ...annotations.map((annotate) => annotate(volume)));
  router
    .on("GET /flotilla/v1/volumes", async (call) => {
      const volumes = listVolumes(context).map(annotated);
      const isSized = isSet(call, "sizes");
      sendJson(
        call.response,
        200,
        isSized ? await withSizes(context, volumes, call.signal) : volumes,
      );
    })
    .on("PUT /flotilla/v1/volumes/:name", async (call) => {
      const name = volumeName(call);
      const body = checked(PutVolumeSchema, await readJson(call.request));
      await view.refresh();
      await createVolume(context, name, body);
      call.response.writeHead(204).end();
    })
    .on("DELETE /flotilla/v1/volumes/:name", async (call) => {
      const { name, id } = selectionOf(call);
      const machine = call.query.get("machine");
      await view.refresh();
      const options = {
        force: isSet(call, "force"),
        orphaned: isSet(call, "orphaned"),
        ...(id && { id, orphaned: true }),
      };
      await removeVolume(context, name, { ...options, ...(machine !== null && { machine }) });
      call.response.writeHead(204).end();
    })
    .on("POST /flotilla/v1/volumes/:name/outdate", async (call) => {
      await view.refresh();
      await markOutdated(context, volumeName(call));
      call.response.writeHead(204).end();
    })
    .on("GET /flotilla/v1/volumes/:name/archive", (call) => backUp(call, context), {
      manager: true,
    })
    .on("POST /flotilla/v1/volumes/:name/restore", (call) => {
      const name = volumeName(call);
      return streamJob(call.response, () => restore(call, name, context));
    })
    .on("POST /flotilla/v1/volumes/:name/move", async (call) => {
      const selection = selectionOf(call);
      const body = checked(PostMoveSchema, await readJson(call.request));
      await view.refresh();
      await streamJob(call.response, async () => {
        const path = await survivingPath(context, selection, body, call.signal);
        if (path !== undefined) return linkVolume(context, selection.name, path, call.signal);
        return moveVolume(context, selection, body, call.signal);
      });
    })
    .on("POST /flotilla/v1/units/:name/move", async (call) => {
      const { name } = unitName(call.parameters);
      const body = checked(PostMoveSchema, await readJson(call.request));
      await view.refresh();
      await streamJob(call.response, async () => moveUnit(context, name, body, call.signal));
    });
}

async function backUp(call: Call, context: RoutesContext): Promise<void> {
  const { name, id } = selectionOf(call);
  const given = call.query.get("machine");
  const volume = id
    ? listVolumes(context).find(
        (one) => one.name === name && one.id === id && one.state !== "deleting",
      )
    : findVolume(context, name, given ? findMachine(context.view, given) : undefined);
  if (volume === undefined) throw unknownVolume(id ? `${name}@${id}` : name);
  if (volume.state === "pending") {
    throw conflict(`volume ${name} has no data yet`, "it is created when its first unit starts");
  }
  if (!volume.machineUp) {
    throw conflict(`cannot back up volume ${name}: ${volume.machineName} is down`, "start it");
  }
  await sendArchive(call, context, volume.machine, volume, isSet(call, "live"));
}

/** The archive becomes a new copy first. Units are stopped only for the switch to it. */
async function restore(call: Call, name: string, context: RoutesContext): Promise<MoveResult> {
  const { view, models } = context;
  await view.refresh();
  const given = call.query.get("machine");
  const machine = given === null ? undefined : targetMachine(context, given);
  const options = { machine, replace: isSet(call, "replace") };
  const old = replaceable(context, name, options);
  const to = targetMachine(context, machine ?? old?.machine ?? chooseMachine(name, context));
  if (old?.machineUp && old.state !== "pending" && old.machine !== to) {
    const hint = "restore it there, and use flotilla volume move afterwards";
    throw conflict(`volume ${name} is on ${old.machineName}`, hint);
  }
  const [unit = ""] = old?.anonymous ? old.units : [];
  const owner = old?.destination === undefined ? undefined : { unit, destination: old.destination };
  if (modelOf(unit, view, models)?.fleet.global && view.states.has(unit)) {
    throw conflict(`the global unit ${unit} uses volume ${name}`, "unload it first");
  }
  const id = newCopyId();
  await storeArchive(context, to, { name, id }, bodyOf(call.request), call.signal);
  await view.refresh();
  const plan = (): VolumeMove => {
    const isNamed = view.records.volume.has(name);
    const now = isNamed ? replaceable(context, name, options) : old;
    // A machine that is down may have newer data than the archive, so its copy is kept.
    const previous = now?.machineUp &&
      now.id !== id && { previous: { machine: now.machine, id: now.id } };
    const volume = { name, id, fetch: false, ...previous, ...(owner && { owner }) };
    return { to, units: now?.units ?? [], volumes: [volume] };
  };
  return runMove(context, plan, call.signal);
}

function chooseMachine(name: string, context: RoutesContext): string {
  const { view, planner } = context;
  const start = { units: [], volumes: [name] };
  const machine = chooseHome(view, planner.current(), start, allModels(context), undefined);
  if (machine !== undefined) return machine;
  throw conflict(`no machine suits the units that use volume ${name}`, "choose one with --machine");
}

function isSet({ query }: Call, name: string): boolean {
  const value = query.get(name) ?? "false";
  if (value === "true" || value === "false") return value === "true";
  throw new NodeError("bad-request", `${name} must be true or false`);
}

/** Reads `NAME` or `NAME@ID` from the path. */
function selectionOf(call: Call): Selection {
  const [, name = "", id = ""] = /^(.*)@(.*)$/.exec(call.parameters["name"] ?? "") ?? [];
  return isCopyName({ name, id }) ? { name, id } : { name: volumeName(call) };
}
