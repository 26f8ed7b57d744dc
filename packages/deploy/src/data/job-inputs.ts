import { createHash } from "node:crypto";
import { lstat, readdir, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { UnitInfo } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { BindPlan, ConvertedService } from "@flotilla/compose/convert";
import { bindMountsOf } from "@flotilla/compose/internal";

/** The sources of {@link readJobFiles}. */
export interface JobSources {
  readonly project: Pick<Project, "services" | "volumes">;
  readonly services: readonly ConvertedService[];
  /** The paths that this machine uses in place. */
  readonly binds: readonly Pick<BindPlan, "source" | "services">[];
  readonly units: readonly UnitInfo[];
}

/** The files that a job mounts in place. Unlike an upload, they are no part of its unit. */
export interface JobFiles {
  /** Covers their names, sizes and modification times. */
  readonly digest: string;
  /** The job has completed, but these are not the files that it had at its start. */
  readonly haveChanged: boolean;
}

/**
 * Reads the local files of jobs, such as migrations, by service. A job's own output counts as a change,
 * because nothing tells it from a migration that was added during the run.
 */
export async function readJobFiles(sources: JobSources): Promise<ReadonlyMap<string, JobFiles>> {
  const { project, services, binds, units } = sources;
  const all = new Map<string, JobFiles>();
  for (const { service, mode, timer, instances } of services) {
    const roots = binds.flatMap((bind) => (bind.services.includes(service) ? bind.source : []));
    if (mode !== "job" || timer !== undefined || roots.length === 0) continue;
    // A hook mounts its service's data, which changes all the time.
    if (project.services[service]?.hook) continue;

    const { digest } = await scan(roots, pathsWrittenByOthers(project, service));
    const haveChanged = units.some(
      ({ name, run }) => instances.includes(name) && hasCompletedWithout(run, digest),
    );
    all.set(service, { digest, haveChanged });
  }
  return all;
}

function hasCompletedWithout(run: UnitInfo["run"], digest: string): boolean {
  return run?.type === "succeeded" && run.as === "job" && run.inputs?.files !== digest;
}

function pathsWrittenByOthers(project: JobSources["project"], job: string): string[] {
  return bindMountsOf(project).flatMap(({ service, source, readOnly }) =>
    service === job || readOnly ? [] : resolve(source),
  );
}

/** Returns the digest of the files below some roots, without the `inner` paths, which are another service's data. */
export async function scan(
  roots: readonly string[],
  inner: readonly string[],
): Promise<{ readonly digest: string }> {
  const hash = createHash("sha256");
  const pending = [...roots].sort();
  for (let path = pending.pop(); path !== undefined; path = pending.pop()) {
    // A path may be missing, or belong to another user.
    const entry = await (roots.includes(path) ? stat(path) : lstat(path)).catch(() => undefined);
    if (entry === undefined) continue;
    if (!entry.isDirectory()) {
      hash.update(`${path}\0${entry.size} ${Math.floor(entry.mtimeMs)}\0`);
      continue;
    }
    for (const name of (await readdir(path).catch(() => [])).sort()) {
      if (name !== ".git" && !inner.includes(join(path, name))) pending.push(join(path, name));
    }
  }
  return { digest: hash.digest("hex") };
}
