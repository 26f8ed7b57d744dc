import { posix } from "node:path";
import { isUploadSource } from "@flotilla/internal/compose";
import { NodeError } from "../../errors.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import { modelOf } from "../../state/placement/ties.js";
import { machineOfData, type Use } from "../data/index.js";
import { destinationOf, writtenUploads } from "../volumes/index.js";
import type { Item, Known } from "./items.js";

const GLOBAL_FIX =
  "a global service has no backups, so write to the volume of another service, or mount the path read-only; if the files are disposable, set x-flotilla.sticky to false, or Sticky=no in a unit";

/**
 * Replaces each writable upload with its containers' copies, which are paths of their machines. They are read
 * without a pause.
 */
export function withUploadCopies(uses: readonly Use[]): Use[] {
  const keyOf = ({ project, name }: Use): string => `${project} ${name}`;
  const saved = new Set(uses.filter(({ copy }) => copy !== undefined).map(keyOf));
  return uses.flatMap((use): Use | [] => {
    if (use.type !== "upload" || !saved.has(keyOf(use))) return use;
    if (use.copy === undefined) return [];

    // The directory around the copy has what a restored one needs for the next version.
    const { unit, project, machine } = use;
    const path = { type: "path", name: posix.dirname(use.copy), machine, project } as const;
    return { ...path, ...(unit && { unit }), writable: true, backup: { method: "live" } };
  });
}

/** Tells whether an item is a container's copy of an upload. One without writes is skipped. */
export function isUploadCopy({ type, name }: Pick<Item, "type" | "name">): boolean {
  return type === "path" && isUploadSource(name);
}

/**
 * Returns the error of a backup if containers have recorded writes to uploads that no item has: those of a
 * global unit, and those on a unit's former machine. A restore could not tell these copies from the others.
 */
export function unsavedWritesError({ view, models }: Known): NodeError | undefined {
  const unsaved = writtenUploads(view).flatMap((copy) => {
    const { unit, machine, directory } = copy;
    const model = modelOf(unit, view, models);
    if (!model || !destinationOf(copy, model)) return [];
    const pod = model.container?.pod?.unit;
    const { fleet, flotilla } =
      (pod === undefined ? undefined : modelOf(pod, view, models)) ?? model;
    if (flotilla.sticky === false || view.records.member.get(machine)?.value.removed) return [];

    const machineName = nameOfMachine(view, machine);
    const text = `it lacks what ${unit} has written to ${directory}/content on ${machineName}`;
    if (fleet.global) return { text, fix: GLOBAL_FIX };
    if ((machineOfData(view, unit) ?? machine) === machine) return [];
    const fix = view.machines.has(machine)
      ? `copy the files that you need into the container, then delete ${directory} on ${machineName}`
      : `start ${machineName} to get the files, or remove it from the cluster`;
    return { text, fix };
  });
  const [first, ...others] = unsaved;
  if (first === undefined) return undefined;
  return new NodeError("failed", `the backup is partial: ${first.text}`, {
    diagnostics: others.map(({ text }) => text),
    hint: `everything else was saved; ${first.fix}`,
  });
}
