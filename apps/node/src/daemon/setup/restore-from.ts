import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { Acceptance } from "@flotilla/client";
import { backendVariables } from "@flotilla/client/internal";
import { messageOf } from "@flotilla/internal";
import type { DataDirectory } from "../../config/data-directory.js";
import { NodeError } from "../../errors.js";
import {
  PAUSED_AFTER_RESTORE,
  PAUSED_IN_TRIAL,
  type Recovery,
  recover,
} from "../../features/backups/index.js";
import { say } from "./report.js";

/** The options of `flotillad init --restore-from`. */
export interface RestoreFrom extends Acceptance {
  readonly repository: string;
  readonly passwordFile: string;
  readonly backup: string | undefined;
  readonly skipData: boolean;
  readonly skipDamaged?: boolean;
  readonly isTrial: boolean;
  /** The process's environment, which has the credentials of the repository's storage. */
  readonly environment: Readonly<Record<string, string | undefined>>;
}

const PASSED_ON = /^((HTTPS?|NO)_PROXY|SSL_CERT_FILE|SSH_AUTH_SOCK)$/i;

/** Restores a backup's data on this machine, and returns the files that the cluster starts from. */
export async function restoreFrom(
  { repository, passwordFile, environment, ...choices }: RestoreFrom,
  directory: DataDirectory,
  name: string,
): Promise<Recovery> {
  let password: string;
  try {
    password = readFileSync(passwordFile === "-" ? 0 : passwordFile, "utf8").trim();
  } catch (error) {
    throw new NodeError("bad-option", `--password-file: ${messageOf(error)}`);
  }
  if (password === "")
    throw new NodeError("bad-option", `--password-file: ${passwordFile} is empty`);
  const location = /^[a-z0-9]+:/.test(repository) ? repository : resolve(repository);
  const passed = Object.entries(environment).filter(([key]) => PASSED_ON.test(key));
  const variables = { ...Object.fromEntries(passed), ...backendVariables(location, environment) };
  const recovery = await recover({
    repository: { location, password, environment: variables as Record<string, string> },
    ...choices,
    dataDirectory: resolve(directory.path),
    machine: { id: directory.machineId, directoryId: directory.directoryId, name },
    say,
  });
  for (const note of recovery.notes) say(`note: ${note}`);
  say(
    choices.isTrial
      ? `This is a trial: ${PAUSED_IN_TRIAL} are held back. If this cluster is to replace the original, resume them: flotilla backup resume`
      : `Backups continue on their schedule. The original cluster may still run, so ${PAUSED_AFTER_RESTORE} are paused. To resume them: flotilla backup resume`,
  );
  return recovery;
}
