import { randomBytes } from "node:crypto";
import { isVolumeName } from "@flotilla/units/internal";
import type { Records } from "../../state/records.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

export { anonymousName } from "@flotilla/internal/node";

/** One directory with a volume's data. A move or a restore makes a new one. */
export interface CopyName {
  readonly name: string;
  readonly id: string;
}

/** The record of a copy, with the parts of its key. */
export type VolumeCopy = CopyName &
  Records["volumeCopy"] & { readonly machine: string; readonly modRevision: number };

/** Returns a new copy ID. IDs sort by the time of their creation. */
export function newCopyId(): string {
  return `${Date.now().toString(36).padStart(10, "0")}${randomBytes(3).toString("hex")}`;
}

/** Returns when a copy or a snapshot was created, in milliseconds since the epoch. */
export function timeOfId(id: string): number {
  return Number.parseInt(id.slice(0, 10), 36);
}

/** Returns an ID that sorts just before `next`. It is unique if `other` is. */
export function idBefore(next: string, other: string): string {
  return `${Math.max(0, timeOfId(next) - 1)
    .toString(36)
    .padStart(10, "0")}${other.slice(10)}`;
}

/** Tells whether a name and an ID are safe as parts of a path. */
export function isCopyName({ name, id }: CopyName): boolean {
  return isVolumeName(name) && /^[0-9a-z]{16}$/.test(id);
}

/** Returns the key of a copy's record, below its folder. */
export function copyKey({ name, id }: CopyName, machine: string): string {
  return `${name}@${id}/${machine}`;
}

/** Returns all copies that machines have reported, newest first. */
export function allCopies(view: ClusterView): VolumeCopy[] {
  const copies: VolumeCopy[] = [];
  for (const [key, { value, modRevision }] of view.records.volumeCopy) {
    const [name = "", id = "", machine = ""] = key.split(/[@/]/);
    if (isCopyName({ name, id })) copies.push({ ...value, name, id, machine, modRevision });
  }
  return copies.sort((a, b) => Number(a.id < b.id) - Number(a.id > b.id));
}

/** Tells whether a copy is the product of a move that has not been completed. */
export function isStaged(view: ClusterView, { name, id }: CopyName): boolean {
  return [...view.records.volumeMove.values()].some(({ value: { volumes, failure } }) =>
    volumes.some((one) => one.name === name && one.id === id && (one.fetch || !failure)),
  );
}

/** Returns the copies that hold data which a unit may use, newest first. */
export function keptCopies(view: ClusterView): VolumeCopy[] {
  return allCopies(view).filter((copy) => !copy.discard && !copy.error && !isStaged(view, copy));
}

/** Returns the value of a copy's record. */
export function recordOf(copy: VolumeCopy): Records["volumeCopy"] {
  const { name: _name, id: _id, machine: _machine, modRevision: _revision, ...record } = copy;
  return record;
}
