import { createHash } from "node:crypto";
import { lstat, readdir, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { UnitInfo } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { BindPlan, ConvertedService } from "@flotilla/compose/convert";
import { bindMountsOf } from "@flotilla/compose/internal";
import { isWithin } from "@flotilla/internal";

/** The sources of {@link readJobFiles}. */
export interface JobSources {
  readonly project: Pick<Project, "services" | "volumes">;
  readonly services: readonly ConvertedService[];
  /** The paths that this machine uses in place. Their times come from the same clock as a job's end. */
  readonly binds: readonly Pick<BindPlan, "source" | "services">[];
  readonly units: readonly UnitInfo[];
}

/** The files that a job mounts in place. Unlike an upload, they are no part of its unit. */
export interface JobFiles {
  /** Covers their names, sizes and modification times. */
  readonly digest: string;
  /** The job has completed for other files. */
  readonly haveChanged: boolean;
}

interface JobMount {
  readonly source: string;
  readonly readOnly: boolean;
}

/** Reads the local files of jobs, such as migrations, by service. */
export async function readJobFiles(sources: JobSources): Promise<ReadonlyMap<string, JobFiles>> {
  const { project, services, binds, units } = sources;
  const all = new Map<string, JobFiles>();
  for (const { service, mode, timer, instances } of services) {
    const roots = binds.flatMap((bind) => (bind.services.includes(service) ? bind.source : []));
    if (mode !== "job" || timer !== undefined || roots.length === 0) continue;

    const { digest, changeTimes } = await scan(roots, pathsWrittenByOthers(project, service));
    const mounts = bindMountsOf(project).filter((mount) => mount.service === service);
    const haveChanged = units
      .filter(({ name, run }) => instances.includes(name) && recordedDigest(run) !== digest)
      .some((job) => hasMissedChange(job, changeTimes, mounts));
    all.set(service, { digest, haveChanged });
  }
  return all;
}

/**
 * Tells whether a file has changed too late for a completed job. The digest alone cannot say so,
 * because it was taken before the job started. The job has seen all that changed before its start,
 * and a change during its run may be its own output, but only where it can write.
 */
function hasMissedChange(
  { finishedAt, startedAt = finishedAt }: UnitInfo,
  changeTimes: ReadonlyMap<string, number>,
  mounts: readonly JobMount[],
): boolean {
  if (finishedAt === undefined || startedAt === undefined) return false;
  return changeTimes.entries().some(([path, changedAt]) => {
    if (changedAt > finishedAt) return true;
    return changedAt > startedAt && isReadOnly(path, mounts);
  });
}

/** The innermost mount of a path decides. */
function isReadOnly(path: string, mounts: readonly JobMount[]): boolean {
  const around = mounts.filter(({ source }) => isWithin(path, resolve(source)));
  const depthOf = ({ source }: JobMount): number => resolve(source).length;
  const innermost = Math.max(...around.map(depthOf));
  const deciding = around.filter((mount) => depthOf(mount) === innermost);
  return deciding.length > 0 && deciding.every(({ readOnly }) => readOnly);
}

function recordedDigest(run: UnitInfo["run"]): string | undefined {
  return run?.type === "succeeded" && run.as === "job" ? run.inputs?.files : undefined;
}

function pathsWrittenByOthers(project: JobSources["project"], job: string): string[] {
  return bindMountsOf(project).flatMap(({ service, source, readOnly }) =>
    service === job || readOnly ? [] : resolve(source),
  );
}

/**
 * Leaves out the `inner` paths below a root, which are another service's data. `changeTimes` has
 * the last change of each path's inode, which no copying program can set back.
 */
export async function scan(
  roots: readonly string[],
  inner: readonly string[],
): Promise<{ readonly digest: string; readonly changeTimes: ReadonlyMap<string, number> }> {
  const hash = createHash("sha256");
  const changeTimes = new Map<string, number>();
  const pending = [...roots].sort();
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    // A path may be missing, or belong to another user.
    const entry = await (roots.includes(path) ? stat(path) : lstat(path)).catch(() => undefined);
    if (entry === undefined) continue;
    changeTimes.set(path, Math.floor(entry.ctimeMs));
    if (!entry.isDirectory()) {
      hash.update(`${path}\0${entry.size} ${Math.floor(entry.mtimeMs)}\0`);
      continue;
    }
    for (const name of (await readdir(path).catch(() => [])).sort()) {
      if (name !== ".git" && !inner.includes(join(path, name))) pending.push(join(path, name));
    }
  }
  return { digest: hash.digest("hex"), changeTimes };
}
