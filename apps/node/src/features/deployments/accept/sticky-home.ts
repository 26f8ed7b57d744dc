import type { PinnedService, PostPin } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { isSticky } from "../../../state/placement/ties.js";
import { encodeRecord } from "../../../state/records.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import { stickyRecord } from "../../volumes/index.js";
import { readSubmitted } from "../plan/submitted.js";
import { homeOfUnit } from "../plan/volume-homes.js";
import { checkDefinition } from "../plan/wanted.js";
import type { Parts } from "./parts.js";

/**
 * Chooses the machine of a sticky service's first replica, unless it has one, and deploys nothing. A one-off
 * container then writes its data where the service will find it.
 */
export async function chooseStickyHome(
  project: string,
  submitted: PostPin,
  parts: Pick<Parts, "view" | "models" | "store" | "keys" | "ownership">,
): Promise<PinnedService> {
  const { view, store, keys, ownership } = parts;
  await view.refresh();
  const definition = readSubmitted(submitted);
  const { model, service } = checkDefinition(definition, { project });
  const name = definition.name.replace("@.", "@1.");

  const refusal = (cause: string): NodeError =>
    new NodeError("project-conflict", `cannot choose a machine for ${service}: ${cause}`);
  if (!isSticky(model)) throw refusal("it is not sticky");
  if ((ownership.ownerOf("unit", name) ?? project) !== project) {
    throw refusal(`the unit ${name} belongs to another project`);
  }
  const machine = homeOfUnit({ name, definition }, parts);
  if (machine === undefined) throw refusal("no machine meets its constraints");

  // Store the choice, unless the replica exists or has a machine already.
  const key = keys.of("sticky", name);
  const success = [putOp(key, encodeRecord("sticky", stickyRecord(view, machine)))];
  const compare = [unchanged(key, 0), unchanged(keys.unit(name), 0)];
  const { revision } = await store.txn({ compare, success });
  await view.reaches(revision);
  return { machine: view.records.sticky.get(name)?.value.machine ?? machine };
}
