import { createHash } from "node:crypto";
import { hasCapability } from "@flotilla/internal";
import type { MachineRecord } from "../../state/records.js";

/** The number of machines that keep each image that is tagged or in use. */
export const COPIES = 2;

/** The parts of a machine's record that decide where copies go. */
export type Candidate = Pick<
  MachineRecord,
  "id" | "capabilities" | "architecture" | "availability" | "disk" | "distant"
>;

/** The state of one image's copies. */
export interface ReplicaState {
  readonly digest: string;
  /** Such as `linux/amd64`. Empty if they are unknown. */
  readonly platforms: readonly string[];
  /** The live machines. */
  readonly machines: readonly Candidate[];
  readonly holders: readonly string[];
  /** Machines whose last attempt to fetch it failed. */
  readonly failed: readonly string[];
}

/** Returns the distinct architectures of the Linux platforms in the list. */
export function architecturesOf(platforms: readonly string[]): string[] {
  const linux = platforms.filter((platform) => platform.startsWith("linux/"));
  return [...new Set(linux.map((platform) => platform.split("/")[1] ?? ""))].sort();
}

/** Returns true if the machine can run containers from an image with these platforms. */
export function canRun(machine: Candidate, platforms: readonly string[]): boolean {
  if (!hasCapability(machine, "containers")) return false;
  return platforms.length === 0 || architecturesOf(platforms).includes(machine.architecture ?? "");
}

/** Tells whether a machine's copies count towards {@link COPIES}. */
export function keepsCopies({ availability, distant }: Candidate): boolean {
  return availability !== "draining" && distant === undefined;
}

/**
 * Returns how many copies are missing, and the machines that should make them, best first. Every
 * machine computes the same order (rendezvous hashing), so no leader has to assign copies. A copy
 * on a draining machine does not count, because that machine is about to leave. A distant machine
 * has only the images of its own units.
 */
export function planReplicas(state: ReplicaState): { missing: number; candidates: string[] } {
  const { digest, platforms, holders, failed } = state;
  const staying = state.machines.filter(keepsCopies);
  const missing = Math.max(0, COPIES - staying.filter(({ id }) => holders.includes(id)).length);
  if (missing === 0) return { missing, candidates: [] };
  const rank = (machine: Candidate): string => {
    const hash = createHash("sha1").update(`${digest} ${machine.id}`).digest("hex");
    const flaws = [
      failed.includes(machine.id),
      machine.disk === "full",
      !canRun(machine, platforms),
    ];
    return `${flaws.map(Number).join("")}${hash}`;
  };
  const candidates = staying
    .filter(({ id }) => !holders.includes(id))
    .map((machine) => ({ id: machine.id, rank: rank(machine) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .map(({ id }) => id);
  return { missing: Math.min(missing, candidates.length), candidates };
}
