/** Decides which of the secrets and config files that Compose has generated are no longer needed. */
import { isOneOf } from "@flotilla/internal";
import { projectOfStoredFile, volumeOfCopyRecord } from "@flotilla/internal/compose";
import { claimsByName } from "../../../state/data/claims.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";
import type { FeatureContext } from "../../feature.js";
import {
  deployedGroups,
  fingerprintKeyOf,
  importVolume,
  type Ownership,
} from "../../projects/index.js";
import { referenceOf, type Vault } from "../../secrets/index.js";
import type { DeploymentLog } from "../queue/deployment-log.js";

/** An upload, a set of variables or another value that `up` or `run` has stored. */
export interface GeneratedFile {
  readonly project: string;
  readonly kind: "secret" | "config";
  readonly name: string;
  readonly modRevision: number;
}

/** The parts of the daemon that {@link unusedFiles} reads. */
export interface FileSource extends Pick<FeatureContext, "view" | "models"> {
  readonly ownership: Ownership;
  readonly deployments: DeploymentLog;
  readonly vault: Pick<Vault, "isGuarded">;
}

/** Narrows the search to one project, and anticipates what is about to happen to it. */
export interface Scope {
  readonly project: string;
  /** The ID of its active deployment, if that has succeeded and is about to end. */
  readonly succeeded?: string;
  readonly isRemoved?: boolean;
}

/** Lists the generated files that nothing refers to. */
export function unusedFiles(source: FileSource, scope?: Scope): GeneratedFile[] {
  const { view, vault } = source;
  const byProject = generatedFiles(source, scope?.project);
  if (byProject.size === 0 || !view.canReadAll()) return [];

  const claims = { secret: claimsByName(view, "secret"), config: claimsByName(view, "config") };
  return [...byProject].flatMap(([project, files]) => {
    const unclaimed = files
      .filter(({ kind, name }) => !claims[kind].has(name) && !vault.isGuarded(kind, name))
      .filter((file) => !describesVolume(view, file))
      // The key gives the other files and the shared uploads their names, so it goes last.
      .filter((file) => !isKey(file) || (files.length === 1 && !hasSharedUpload(view, project)));
    if (unclaimed.length === 0 || scope?.isRemoved) return unclaimed;

    const needed = new Set([
      ...heldByRoutes(view, scope ?? { project }),
      ...heldByHistory(source, scope ?? { project }),
    ]);
    return unclaimed.filter(({ kind, name }) => !needed.has(referenceOf(kind, name)));
  });
}

/** Returns the generated files of one project or of all, by project. */
function generatedFiles(
  { view, ownership }: FileSource,
  only: string | undefined,
): Map<string, GeneratedFile[]> {
  const { records } = view;
  const byProject = new Map<string, GeneratedFile[]>();
  for (const kind of ["secret", "config"] as const) {
    for (const [name, { modRevision }] of records[kind]) {
      const project = projectOfStoredFile(name);
      if (project === undefined || project !== (only ?? project)) continue;

      // A user may have chosen such a name. The files that a removed project has left include its key.
      const isKnown = records.project.has(project) || records.config.has(fingerprintKeyOf(project));
      if (!isKnown || (ownership.ownerOf(kind, name) ?? project) !== project) continue;

      byProject.getOrInsert(project, []).push({ project, kind, name, modRevision });
    }
  }
  return byProject;
}

function isKey({ project, name }: GeneratedFile): boolean {
  return name === fingerprintKeyOf(project);
}

function describesVolume({ records }: ClusterView, { kind, name }: GeneratedFile): boolean {
  return kind === "config" && records.volume.has(volumeOfCopyRecord(name) ?? "");
}

function hasSharedUpload({ records }: ClusterView, project: string): boolean {
  return [...records.volume.keys()].some(
    (name) => importVolume(project, name).source.type === "shared-upload",
  );
}

/** A route keeps the users of a failed update, although no unit names them. */
function heldByRoutes({ records }: ClusterView, { project, succeeded }: Scope): string[] {
  const hold = records.ingressHold.get(project)?.value;
  if (hold === undefined) return [];

  const { deployment, rules, earlier = [] } = hold;
  const remaining = deployment === succeeded ? earlier : [...rules, ...earlier];
  return remaining.flatMap(({ basicAuth }) => (basicAuth ? referenceOf("secret", basicAuth) : []));
}

/**
 * The claim of a project's revisions ends with the last of their units. But if a failure or
 * `flotilla destroy` has taken those, a rollback must still find its files.
 */
function heldByHistory(source: FileSource, { project, succeeded }: Scope): readonly string[] {
  const last = source.deployments.list(project).at(-1);
  const wasTakenDown =
    last !== undefined &&
    isOneOf(last.record.action, ["down", "rm"]) &&
    (last.record.phase === "done" || last.id === succeeded);
  if (wasTakenDown && deployedGroups(project, source).length === 0) return [];

  return source.view.records.retained.get(project)?.value.references ?? [];
}
