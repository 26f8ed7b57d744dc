import { dirname } from "node:path";
import type { MachinePath, PostMove } from "@flotilla/client";
import { isTrial } from "../../../state/membership/trial.js";
import { keptCopies } from "../copies.js";
import { linkOf } from "../links.js";
import { identifyOn, type LinkContext } from "./link-routes.js";
import { type Selection, targetMachine } from "./volume-changes.js";

/**
 * Returns the path that a volume stands for after a move without a copy, if it stood for a path of a machine
 * that is down, and the target has the same folder. An empty volume would hide the files that have survived.
 */
export async function survivingPath(
  context: LinkContext,
  { name, id }: Selection,
  request: PostMove,
  signal: AbortSignal,
): Promise<MachinePath | undefined> {
  const { view } = context;
  const lost = linkOf(view, name);
  if (request.copy !== false || id !== undefined || lost === undefined) return undefined;
  // During a trial, the original cluster may be using that path on a file server.
  if (view.machines.has(lost.machine) || isTrial(view)) return undefined;
  // A machine reports the paths of its volumes itself. A worker must not choose what another one mounts.
  if (view.records.member.get(lost.machine)?.value.role === "worker") return undefined;

  const machine = targetMachine(context, request.machine);
  const hasCopy = keptCopies(view).some((copy) => copy.name === name && copy.machine === machine);
  if (hasCopy) return undefined;

  // The path itself may be on a disk that is mounted later.
  const folder = dirname(lost.path) === "/" ? lost.path : dirname(lost.path);
  const { identity } = await identifyOn(context, { machine, path: folder }, signal);
  return identity === undefined ? undefined : { machine, path: lost.path };
}
