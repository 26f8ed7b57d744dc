// After the way back, Flotilla's backups no longer have a project's present data. The cluster must know that.
import type { VolumeInfo } from "@flotilla/client";
import { managerWithout } from "@flotilla/client/internal";
import { hasCapability } from "@flotilla/internal";
import { allSettled } from "../all-settled.js";
import { projectOfUnit } from "../cluster/projects.js";
import type { LeavingProject } from "../journal/records.js";
import { note, type Row, someOf } from "../plan/rows.js";
import type { Session } from "../session.js";

/** Says for which projects the backups end. There are no rows if backups are off. */
export async function backupRows(
  session: Session,
  projects: readonly LeavingProject[],
): Promise<Row[]> {
  const { settings, items } = await session.api.backups.status();
  if (settings === undefined) return [];

  const canMark = await canMarkOutdated(session);
  const saved = items.filter(({ method }) => method !== "none");
  const rows: Row[] = [];
  for (const project of projects) {
    const volumes = (await copiesLeftBehind(session, [project], projects))
      .map(({ name }) => name)
      .filter((name) => saved.some((item) => item.name.split("/")[0] === name));
    const text =
      "its backups end: Flotilla saves none of Docker's volumes, and pauses none of Docker's containers for a bind mount";
    const effect = canMark
      ? `Flotilla's backups are partial until you remove or exclude ${someOf(volumes)}`
      : `exclude ${someOf(volumes)} from Flotilla's backups, because this flotillad would call them complete`;
    const hint = ["back it up in Docker", ...(volumes.length > 0 ? [effect] : [])].join("; ");
    rows.push(note(project.name, text, hint));
  }
  return rows;
}

/** Marks the copies of the projects' volumes as outdated. A second move makes new copies. */
export async function markOutdated(
  session: Session,
  projects: readonly LeavingProject[],
): Promise<void> {
  if (!(await canMarkOutdated(session))) return;
  const copies = await copiesLeftBehind(session, projects, projects);
  await allSettled(copies, ({ name }) => session.api.volumes.markOutdated(name));
}

/** Lists the copies of these projects' named volumes, except those that a unit which is not `leaving` uses. */
async function copiesLeftBehind(
  { api, journal }: Session,
  projects: readonly LeavingProject[],
  leaving: readonly LeavingProject[],
): Promise<VolumeInfo[]> {
  const names = projects.flatMap(({ name, volumes }) => {
    const earlier = journal.state.projects.find((project) => project.name === name)?.volumes;
    return Object.values({ ...earlier, ...volumes }).map((volume) => volume.name);
  });
  const staying = (await api.units())
    .filter((unit) => !leaving.some(({ name }) => name === projectOfUnit(unit)))
    .map(({ name }) => name);
  // A volume with a path is that directory itself, and so is never outdated.
  return (await api.volumes.list())
    .filter(({ name, state, path }) => names.includes(name) && state === "ready" && !path)
    .filter(({ units }) => !units.some((unit) => staying.includes(unit)));
}

async function canMarkOutdated({ api, machine }: Session): Promise<boolean> {
  const machines = await api.machines();
  const own = machines.find(({ id }) => id === machine);
  return hasCapability(own, "outdated-copies") && !managerWithout(machines, "outdated-copies");
}
