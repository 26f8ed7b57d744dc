import type { MoveResult, PostRelocation, VolumeInfo } from "@flotilla/client";
import * as v from "valibot";
import { checked } from "../../../api/checked.js";
import { streamJob } from "../../../api/job-stream.js";
import { type Router, readJson } from "../../../api/router.js";
import { findVolume, unknownVolume } from "../catalog.js";
import { conflict } from "../context.js";
import { newCopyId } from "../copies.js";
import { keptPathOf } from "../place-at-path.js";
import type { VolumeMove } from "../placement.js";
import {
  identifyOn,
  type LinkContext,
  linkCopy,
  PathSchema,
  refuseLinkInCopy,
} from "./link-routes.js";
import { runMove, targetMachine } from "./volume-changes.js";
import { volumeName } from "./volume-name.js";

const RelocationSchema = v.variant("to", [
  v.strictObject({ to: v.literal("volume") }),
  v.strictObject({
    to: v.literal("path"),
    path: v.pipe(
      PathSchema,
      v.regex(/^(?:\/(?!\.\.?(?:\/|$))[^/]+)+$/, "expected a normalised path"),
    ),
    isFile: v.boolean(),
    prefer: v.picklist(["volume", "path"]),
  }),
]);

/** Adds the route that moves a volume's data between the daemon's directory and a path of the same machine. */
export function relocateRoutes(router: Router, context: LinkContext): void {
  router.on("POST /flotilla/v1/volumes/:name/relocate", async (call) => {
    const name = volumeName(call);
    const request = checked(RelocationSchema, await readJson(call.request));
    await context.view.refresh();
    await streamJob(call.response, () => relocate(context, name, request, call.signal));
  });
}

/** Relocates a volume by a move to its own machine, which stops its units until the new copy is verified. */
async function relocate(
  context: LinkContext,
  name: string,
  request: PostRelocation,
  signal: AbortSignal,
): Promise<MoveResult> {
  const volume = relocatable(context, name, request);
  const { machine, units } = volume;
  const copy = { name, id: newCopyId() };
  const fetched = { ...copy, previous: { machine, id: volume.id }, fetch: true };

  function switchTo(moved: VolumeMove["volumes"][number]): Promise<MoveResult> {
    const plan = (): VolumeMove => {
      const isUnchanged = findVolume(context, name)?.id === volume.id;
      if (!isUnchanged) throw conflict(`volume ${name} was moved meanwhile`, "try again");
      return { to: machine, units, volumes: [moved] };
    };
    return runMove(context, plan, signal);
  }

  if (request.to === "volume") return switchTo({ ...fetched, relocation: {} });

  const { path, isFile, prefer } = request;
  refuseLinkInCopy(context, name, path);
  const { identity } = await identifyOn(context, { machine, path }, signal);
  if (identity !== undefined && prefer === "path") {
    await linkCopy(context, machine, copy, path, signal);
    // A move that names no previous copy leaves that as an orphan.
    const result = await switchTo({ ...copy, fetch: false });
    return { ...result, kept: `${name}@${volume.id}` };
  }

  const result = await switchTo({ ...fetched, relocation: { destination: { path, isFile } } });
  return identity === undefined ? result : { ...result, kept: keptPathOf(path, copy.id) };
}

/** Returns a volume's copy in effect. Throws NodeError if it cannot be relocated as requested. */
function relocatable(context: LinkContext, name: string, { to }: PostRelocation): VolumeInfo {
  const { view } = context;
  const volume = findVolume(context, name);
  if (volume === undefined || volume.anonymous || volume.state === "pending") {
    throw unknownVolume(name);
  }
  const failure = `cannot relocate volume ${name}`;

  // This throws if the machine is down.
  targetMachine(context, volume.machine);
  if ((to === "path") === (volume.path !== undefined)) {
    const place = volume.path ?? "the daemon's directory";
    throw conflict(`${failure}: it is in ${place} already`, "run flotilla volume ls");
  }
  if (to === "path" && view.records.volume.get(name)?.value.standby !== undefined) {
    const hint = "deploy it without x-flotilla.standby first";
    throw conflict(`${failure}: a path in place cannot have a standby`, hint);
  }
  return volume;
}
