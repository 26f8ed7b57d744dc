import { realpathSync } from "node:fs";
import { resolve } from "node:path";
import { CliError } from "../../errors.js";

/** Where the machine's own units are, and those of its users (systemd.unit(5), "Unit File Load Path"). */
const MACHINES_OWN = /^\/(?:etc|run|lib|usr\/lib|usr\/local\/lib)\/systemd\//;

/**
 * Throws for a folder of the machine's own systemd, by whatever link. Its units are made for a machine that boots:
 * there they empty /tmp, mount disks and set the clock, which would be the end of much that runs by now.
 */
export function refuseMachinesOwn(given: string): void {
  if (!MACHINES_OWN.test(`${realPath(given)}/`)) return;
  throw new CliError(
    `${given} contains this machine's system units: starting them all may empty /tmp and mount disks`,
    {
      hint: `name the units to start: flotilla supervise ${given} UNIT...; use default.target to start all, as when booting a container`,
      exitCode: 2,
    },
  );
}

/** Whether it can be read is found out later. */
function realPath(given: string): string {
  try {
    return realpathSync(given);
  } catch {
    return resolve(given);
  }
}
