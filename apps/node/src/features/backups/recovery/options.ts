import type { Acceptance, BackupRepository } from "@flotilla/client";
import { NodeError } from "../../../errors.js";
import { toJobError } from "../../../job-error.js";
import type { NewMachine } from "./rehome.js";

/** The inputs of `flotillad init --restore-from`. */
export interface RecoveryOptions extends Acceptance {
  readonly repository: BackupRepository;
  /** The ID of a backup. Default: the newest. */
  readonly backup: string | undefined;
  /** Leaves all volumes and paths in the repository. Their units wait. */
  readonly skipData: boolean;
  /** Restores the readable data of a damaged backup. */
  readonly skipDamaged?: boolean | undefined;
  /** The original cluster may still run, so the new one must not act in its name. */
  readonly isTrial: boolean;
  readonly dataDirectory: string;
  readonly machine: NewMachine;
  readonly say: (text: string) => void;
}

/** Returns an error handler that names the data, and says which options to repeat the command with. */
export function rethrowFor(name: string): (cause: unknown) => never {
  return (cause) => {
    const { message, hint = "fix the cause" } = toJobError(cause);
    throw new NodeError("failed", `cannot restore ${name}: ${message}`, {
      hint: `${hint}; then repeat the command, or choose another backup with --backup`,
      cause,
    });
  };
}
