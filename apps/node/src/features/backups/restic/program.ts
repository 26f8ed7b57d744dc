import { NodeError } from "../../../errors.js";
import { findProgram } from "../../../find-program.js";
import { runProgram } from "../../volumes/index.js";

/** The advice for a machine whose restic is missing or too old. */
export const INSTALL_HINT = "install restic 0.14 or later, from its package or https://restic.net";

/** The advice for a machine whose restic was built without a backend. */
export const BACKEND_HINT =
  "distributions leave out some backends, as Debian 13 does with azure:; install restic from https://restic.net in /usr/local/bin on every machine";

/** Earlier versions exit with status 0 after a failed restore. */
const VERSION_MIN = 12;
const VERSION_MS = 120_000;

/** Returns the version of the installed restic: 14 for 0.14, and 100 for 1.0. Throws if it is unusable. */
export async function resticVersion(): Promise<number> {
  const program = findProgram("restic", process.env["PATH"] ?? "");
  if (program === undefined)
    throw new NodeError("failed", "restic is not installed", { hint: INSTALL_HINT });
  const output = await runProgram([program, "version"], AbortSignal.timeout(VERSION_MS));
  const [name = "this restic", major, minor] = /restic (\d+)\.(\d+)/.exec(output) ?? [];
  const version = 100 * Number(major) + Number(minor);
  if (version >= VERSION_MIN) return version;
  throw new NodeError("failed", `${name} is too old: it does not report a failed restore`, {
    hint: INSTALL_HINT,
  });
}
