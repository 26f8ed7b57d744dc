/** Writes into a folder's units the lines that depend on the cluster. No other step of the plan edits them. */
import { createHash } from "node:crypto";
import { basename } from "node:path";
import { requested } from "@flotilla/client/internal";
import type { StoredFile } from "@flotilla/compose/convert";
import { storedFilePrefix } from "@flotilla/compose/internal";
import { labelOf } from "@flotilla/internal/node";
import { formatDiagnostic } from "@flotilla/units";
import type { DeployContext } from "../../context.js";
import { StoredFiles } from "../../project/stored-files.js";
import type { Draft } from "../compiler/draft.js";
import { draftsOf, type Folder, type LocalVariables } from "../compiler/folder.js";
import { Graph } from "../compiler/graph.js";
import { findGroups, type Group, tieGroup } from "../compiler/groups.js";
import type { CheckedFolder } from "./checked-folder.js";
import { SECTION } from "./deployed.js";
import { applyMachineEnvFiles } from "./machine-env-files.js";
import { type PlannedPaths, planPaths } from "./paths.js";

/** A folder whose units have their final text. */
export interface CompletedFolder {
  readonly graph: Graph;
  /** The units that a first start launches. */
  readonly launched: ReadonlySet<Draft>;
  readonly paths: PlannedPaths;
  /** The secrets and uploads that the units name. */
  readonly files: readonly StoredFile[];
  readonly stored: StoredFiles;
}

/**
 * Completes the units in place. Each step appends lines, so another order of the steps would change the
 * text of deployed units, and restart them.
 */
export async function completeUnits(
  context: DeployContext,
  { folder, known, origin }: CheckedFolder,
  options: { readonly replace: boolean },
): Promise<CompletedFolder> {
  // The links, as the user has written them, decide what starts and what shares a machine.
  const drafts = folder.units.flatMap(draftsOf);
  const graph = new Graph(drafts);
  const { groups, warnings } = findGroups(folder, graph);
  for (const warning of warnings) {
    context.warn({ code: "unit-file", message: requested(formatDiagnostic(warning)) });
  }
  const launched = launchedUnits(folder, graph, groups);

  // Each unit's own content: its folder, variables and mounts.
  const stored = await StoredFiles.open(context.api, folder.name);
  for (const draft of drafts) mark(draft, folder, origin);
  const secrets = folder.variables.flatMap((variables) => asSecret(variables, folder, stored));
  const paths = await planPaths(context, { folder, groups, deployed: known, stored });

  // A job's digest covers that content, and a mount can make a unit the leader of its group.
  markJobs(graph, launched);
  const earlier = new Map([...known].map(([name, { draft }]) => [name, draft]));
  for (const group of groups) tieGroup(group, { graph, started: launched, deployed: earlier });

  // This compares the whole text with the deployed one, so it comes last.
  await applyMachineEnvFiles(context, folder, known, options);
  return { graph, launched, paths, files: [...secrets, ...paths.files], stored };
}

/** Returns what [Install] enables, with all that it pulls in. If it enables nothing, the whole folder counts. */
function launchedUnits(folder: Folder, graph: Graph, groups: readonly Group[]): Set<Draft> {
  const enabled = graph.nodes.filter(({ name }) => folder.enabled.has(name.name));
  const started = graph.startedWith(enabled.length > 0 ? enabled : graph.standalone());

  // The machine runs a job for the unit that pulls it in. A launch of its own would run it twice.
  const isRunByMachine = (draft: Draft): boolean => {
    const neighbours = groups
      .map((group) => group.flatMap(draftsOf))
      .find((all) => all.includes(draft));
    return graph.isJobOf(draft, (other) => started.has(other) && !!neighbours?.includes(other));
  };
  return new Set([...started].filter((draft) => !isRunByMachine(draft)));
}

function mark(draft: Draft, folder: Folder, origin: string): void {
  draft.add(SECTION, "Name", folder.name);
  draft.add(SECTION, "Origin", origin);
  draft.add(SECTION, "File", basename(draft.path));
  // The instances that `scale` makes inherit this line.
  if (draft.name.isTemplate) draft.add(SECTION, "Template", "yes");
}

/** A job that is not launched runs only when another unit starts. Its edit must therefore change that unit. */
function markJobs(graph: Graph, launched: ReadonlySet<Draft>): void {
  for (const draft of launched) {
    for (const job of graph.jobsOf(draft).filter((other) => !launched.has(other))) {
      const digest = createHash("sha256").update(job.text()).digest("hex").slice(0, 16);
      draft.add(SECTION, "Job", `${job.name.name} ${digest}`);
    }
  }
}

/** Replaces a unit's local env files with a secret. Its name depends on the values, so an edit is a new version. */
function asSecret(
  { draft, values, lines }: LocalVariables,
  folder: Folder,
  stored: StoredFiles,
): StoredFile | [] {
  draft.remove(...lines);
  if (values.size === 0) return [];

  const value = Buffer.from(JSON.stringify(Object.fromEntries([...values].sort())));
  const label = labelOf(`env.${draft.name.prefix}`);
  const name = `${storedFilePrefix(folder.name)}${label}.${stored.fingerprint(value)}`;
  draft.add("X-Flotilla", "Secret", `${name},type=variables`);
  return { kind: "secret", name, value, origin: draft.path };
}
