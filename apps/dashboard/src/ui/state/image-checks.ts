/** The results of asking registries for newer images. They outlast a page, because asking is slow. */
import type { ImageCheck } from "@flotilla/client";
import { type Signal, signal } from "@preact/signals";
import { call } from "../api/http.js";
import { token } from "../api/session.js";
import { projects, units } from "./cluster.js";

/** The number of projects that are checked at the same time. */
const CONCURRENT_MAX = 3;
/** A check asks for the images of all services, and each registry has 30 s to answer. */
const CHECK_MS = 600_000;

/** The last check of one project. */
export interface ProjectCheck {
  /** When it ended, in milliseconds since the epoch. */
  readonly at: number;
  /** The project's `deployedVersionOf` when it began. */
  readonly version: string;
  readonly images: readonly ImageCheck[];
  readonly error?: Error;
}

/** The last checks, by project. */
export const imageChecks: Signal<ReadonlyMap<string, ProjectCheck>> = signal(new Map());

// Another credential may see other projects.
token.subscribe(() => {
  imageChecks.value = new Map();
});

/** Checks one project as `flotilla compose update` does, and keeps the result. */
export async function checkProject(name: string, signal?: AbortSignal): Promise<ImageCheck[]> {
  const version = deployedVersionOf(name);
  const keep = (result: Omit<ProjectCheck, "at" | "version">): void => {
    if (signal?.aborted) return;
    imageChecks.value = new Map(imageChecks.peek()).set(name, {
      ...result,
      version,
      at: Date.now(),
    });
  };
  try {
    const images = await call("POST /flotilla/v1/deployments/:name/images", {
      parameters: { name },
      body: { services: [] },
      timeoutMs: CHECK_MS,
      ...(signal && { signal }),
    });
    keep({ images });
    return images;
  } catch (error) {
    keep({ images: [], error: error as Error });
    throw error;
  }
}

/** Tells whether a project has a result that no deployment has outdated, such as an automatic update. */
export function isChecked(name: string): boolean {
  const check = imageChecks.value.get(name);
  return check !== undefined && check.version === deployedVersionOf(name);
}

/** Identifies what a project runs. Its revision exists before the deployment has changed any file. */
function deployedVersionOf(name: string): string {
  const revision = projects.value.find((project) => project.name === name)?.revision;
  const own = units.value?.filter(({ compose }) => compose?.project === name) ?? [];
  const hashes = new Set(own.map(({ hash }) => hash).sort());
  return [revision, ...hashes].join();
}

/** Runs `work` for a few projects at a time, until all are done or `signal` aborts. */
export async function forEachProject(
  names: readonly string[],
  signal: AbortSignal,
  work: (project: string) => Promise<unknown>,
): Promise<void> {
  // The workers share one iterator, so each project is taken once.
  const waiting = names.values();
  const worker = async (): Promise<void> => {
    for (const project of waiting) {
      if (signal.aborted) return;
      await work(project);
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_MAX }, worker));
}

/** Discards the results of these projects, so that they are checked again. */
export function forgetChecks(names: readonly string[]): void {
  const kept = [...imageChecks.peek()].filter(([name]) => !names.includes(name));
  imageChecks.value = new Map(kept);
}

/** Tells whether a project can be updated. The command, too, refuses if any check has failed. */
export function hasUpdate({ images }: ProjectCheck): boolean {
  const statuses = images.map(({ status }) => status);
  return statuses.includes("available") && !statuses.includes("failed");
}
