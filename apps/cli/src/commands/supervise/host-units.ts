import { realpathSync } from "node:fs";
import { resolve } from "node:path";
import { CliError } from "../../errors.js";

/** The directories of the host's system and user units (systemd.unit(5), "Unit File Load Path"). */
const MACHINES_OWN = /^\/(?:etc|run|lib|usr\/lib|usr\/local\/lib)\/systemd\//;

/**
 * Throws if the path resolves to a directory of the host's systemd. Its units are meant for boot:
 * they empty /tmp, mount disks and set the clock, which would break a running system.
 */
export function refuseHostUnits(given: string): void {
  if (!MACHINES_OWN.test(`${realPath(given)}/`)) return;
  throw new CliError(
    `${given} contains this machine's system units: starting them all may empty /tmp and mount disks`,
    {
      hint: `name the units to start: flotilla supervise ${given} UNIT...; use default.target to start all, as when booting a container`,
      exitCode: 2,
    },
  );
}

/** Ignores errors, which are reported when the directory is read. */
function realPath(given: string): string {
  try {
    return realpathSync(given);
  } catch {
    return resolve(given);
  }
}
