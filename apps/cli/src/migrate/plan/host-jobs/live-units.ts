// Finds the systemd units that run now or will run again. It reads systemd's links, which also covers the
// managers of other users.
import { readdir } from "node:fs/promises";
import { join } from "node:path";

/** The file of a service, or a drop-in for it. */
const SERVICE_FILE = /^(.*\/systemd\/(?:system|user))\/([^/]+)\.service(?:\.d\/[^/]+)?$/;
/** A timer, path or socket starts the service of its name. */
const STARTING_UNIT = /^(.+)\.(?:service|timer|path|socket)$/;
/** systemd keeps a link with this prefix for each active unit. */
const ACTIVE_PREFIX = "invocation:";

/** Tells whether a job's file belongs to a systemd service. */
export function isService(job: string): boolean {
  return SERVICE_FILE.test(job);
}

/** Tells whether a service belongs to a user's own manager. */
export function isUserService(job: string): boolean {
  return job.includes("/systemd/user/");
}

/** Returns the active or enabled units that run a service's file: itself, its instances or their triggers. */
export async function liveUnitsOf(job: string, root: string): Promise<string[]> {
  const [, folder = "", stem = ""] = SERVICE_FILE.exec(job) ?? [];
  const list = (path: string): Promise<string[]> => readdir(join(root, path)).catch(() => []);

  const units: string[] = [];
  for (const entry of await list(folder)) {
    if (/\.(?:wants|requires|upholds)$/.test(entry))
      units.push(...(await list(join(folder, entry))));
  }
  const runtimeFolders = isUserService(job)
    ? (await list("/run/user")).map((uid) => `/run/user/${uid}`)
    : ["/run"];
  for (const runtime of runtimeFolders) {
    const links = await list(`${runtime}/systemd/units`);
    const active = links.filter((link) => link.startsWith(ACTIVE_PREFIX));
    units.push(...active.map((link) => link.slice(ACTIVE_PREFIX.length)));
  }

  return [...new Set(units)].filter((unit) => {
    const own = STARTING_UNIT.exec(unit)?.[1];
    return own === stem || (stem.endsWith("@") && own?.startsWith(stem));
  });
}

/** Replaces the specifiers for a service's name, as in `--name %n`. See systemd.unit(5). */
export function withSpecifiers(line: string, unit: string): string {
  const stem = unit.replace(STARTING_UNIT, "$1");
  const [prefix = "", instance = ""] = stem.split("@");
  const values: Record<string, string> = {
    "%n": `${stem}.service`,
    "%N": stem,
    "%p": prefix,
    "%i": instance,
    "%I": instance,
  };
  return line.replace(/%./g, (specifier) => values[specifier] ?? specifier);
}
