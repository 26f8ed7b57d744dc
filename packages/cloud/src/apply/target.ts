import { createHash } from "node:crypto";
import type { Host } from "./host.js";
import type { Root } from "./root.js";

/** The system that a plan is applied to. */
export interface Target {
  readonly root: Root;
  readonly host: Host;
  /** Whether the root is the running system. */
  readonly live: boolean;
  /** The command that starts flotillad. */
  readonly flotillad: readonly string[];
  /** Records a change that was made. */
  readonly changed: (description: string) => void;
}

/** Runs `step` unless the file `stamp` shows that it has succeeded with the same `input`. */
export async function once(
  { root }: Target,
  stamp: string,
  input: unknown,
  step: () => Promise<void>,
): Promise<void> {
  const digest = `${createHash("sha256").update(JSON.stringify(input)).digest("hex")}\n`;
  if (root.read(stamp) === digest) return;
  await step();
  root.write(stamp, digest, 0o600);
}
