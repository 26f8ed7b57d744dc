import { lstat, readdir, stat } from "node:fs/promises";
import { join, resolve, sep } from "node:path";
import type { UnitInfo } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { BindPlan, ConvertedService } from "@flotilla/compose/convert";

/** The inputs of {@link jobsWithNewFiles}. */
export interface JobInputs {
  readonly project: Pick<Project, "services">;
  readonly services: readonly ConvertedService[];
  /** The paths that this machine uses in place. Their times come from the same clock as a job's end. */
  readonly binds: readonly Pick<BindPlan, "source" | "services">[];
  readonly units: readonly UnitInfo[];
}

/**
 * Returns the completed jobs that mount a file in place which was modified after they ended, such as a
 * new migration. Unlike an upload, such a file is no part of the job's unit. A path that another
 * service can write to is data, and does not count.
 */
export async function jobsWithNewFiles(inputs: JobInputs): Promise<ReadonlySet<string>> {
  const { project, services, binds, units } = inputs;
  const due = new Set<string>();
  for (const { service, mode, timer, instances } of services) {
    if (mode !== "job" || timer !== undefined) continue;
    const ends = units.flatMap(({ name, finishedAt }) =>
      instances.includes(name) ? (finishedAt ?? []) : [],
    );
    if (ends.length === 0) continue;
    const data = pathsWrittenByOthers(project, service);
    for (const { source } of binds.filter((bind) => bind.services.includes(service))) {
      if (data.some((path) => source === path || source.startsWith(path + sep))) continue;
      if (await hasNewerFile(source, Math.max(...ends), data)) due.add(service);
    }
  }
  return due;
}

function pathsWrittenByOthers({ services }: JobInputs["project"], job: string): string[] {
  return Object.entries(services)
    .flatMap(([name, { volumes = [] }]) => (name === job ? [] : volumes))
    .flatMap(({ type, source, read_only }) =>
      type === "bind" && source !== undefined && !read_only ? resolve(source) : [],
    );
}

/** The times of directories do not count, because a restore and a new mount point change them. */
async function hasNewerFile(root: string, time: number, skipped: string[]): Promise<boolean> {
  const pending = [root];
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    // A path may be missing, or belong to another user.
    const entry = await (path === root ? stat(path) : lstat(path)).catch(() => undefined);
    if (entry === undefined || skipped.includes(path)) continue;
    if (!entry.isDirectory()) {
      if (Math.floor(entry.mtimeMs) > time) return true;
      continue;
    }
    for (const name of await readdir(path).catch(() => [])) {
      if (name !== ".git") pending.push(join(path, name));
    }
  }
  return false;
}
