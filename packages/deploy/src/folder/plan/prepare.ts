/** Turns a directory into the units of a project, and compares them with the cluster's. */
import { createHash } from "node:crypto";
import { basename } from "node:path";
import type { Consequence, DesiredState } from "@flotilla/client";
import { harmless, requested } from "@flotilla/client/internal";
import type { StoredFile } from "@flotilla/compose/convert";
import { storedFilePrefix } from "@flotilla/compose/internal";
import { labelOf } from "@flotilla/internal/node";
import { formatDiagnostic } from "@flotilla/units";
import type { DeployContext } from "../../context.js";
import { StoredFiles } from "../../project/stored-files.js";
import type { Draft } from "../compiler/draft.js";
import {
  contentOf,
  draftsOf,
  type Folder,
  type FolderUnit,
  type LocalVariables,
} from "../compiler/folder.js";
import { Graph } from "../compiler/graph.js";
import { findGroups, type Group, modelOf, tieGroup, volumesOf } from "../compiler/groups.js";
import {
  refuseTakenNames,
  reportProblems,
  warnOfLeftVolumes,
  warnOfOutsideLinks,
} from "./checks.js";
import { takenContainerNames } from "./container-names.js";
import {
  type Deployed,
  type DeployedUnit,
  isElsewhere,
  originOf,
  readDeployed,
  readUnits,
  SECTION,
} from "./deployed.js";
import { applyMachineEnvFiles } from "./machine-env-files.js";
import { mistypedUnits } from "./mistyped-units.js";
import { planPaths } from "./paths.js";
import { readFolder } from "./read-folder.js";
import { refuseBrokenDependencies } from "./removed-units.js";
import { claimVolumes } from "./volume-owners.js";

/** A unit as the folder wants it. */
export interface WantedUnit {
  readonly name: string;
  readonly content: string;
  /** The state in which a first start leaves it. */
  readonly desired: DesiredState;
  /** The containers of its pod, each with whether the folder starts it. */
  readonly containers: readonly { readonly name: string; readonly isStarted: boolean }[];
  /** The cluster's version. */
  readonly known: DeployedUnit | undefined;
  /** The cluster has another file for it. */
  readonly isEdited: boolean;
}

/** The changes that a folder asks of a cluster. */
export interface PreparedFolder {
  /** The name of its project. */
  readonly name: string;
  /** The templates, and then the units in the order of their start. */
  readonly units: readonly WantedUnit[];
  /** The units that it had before, and no longer defines. */
  readonly removed: readonly DeployedUnit[];
  /** The volumes that its units mount, and have not mounted so far. */
  readonly addedVolumes: readonly string[];
  /** Explains each local path: verb, path, explanation. */
  readonly pathRows: readonly string[][];
  /** The consequences that only this computer can see, because they concern its files. */
  readonly consequences: readonly Consequence[];
  /** Sends the variables, uploads and volumes that the units need. The project must be reserved. */
  readonly provide: (signal?: AbortSignal) => Promise<void>;
}

/**
 * Reads a directory and the cluster, and reports the warnings. It changes nothing. `replace` is false
 * for a command that restarts no running unit.
 */
export async function prepareFolder(
  context: DeployContext,
  directory: string,
  options: { readonly replace: boolean } = { replace: true },
): Promise<PreparedFolder> {
  const { api } = context;
  const deployed = await readDeployed(api, directory);
  const folder = await readFolder(context, directory, deployed);
  const clashes = [
    ...(await mistypedUnits(context, folder, deployed)),
    ...(await takenContainerNames(context, folder, deployed)),
  ];
  reportProblems(context, { ...folder, diagnostics: [...folder.diagnostics, ...clashes] });

  const drafts = folder.units.flatMap(draftsOf);
  const origin = originOf(directory, deployed);
  if (isElsewhere(directory, deployed)) {
    // The plan of the paths refuses a copy that has data of its own.
    const text = `${directory} is taken for a copy of ${origin}, which has the same name`;
    context.warn({ code: "folder", message: harmless(text) });
  }

  const newNames = drafts.map(({ name }) => name.name).filter((name) => !deployed.has(name));
  const namesakes = await readUnits(api, newNames);
  await refuseTakenNames(api, folder, namesakes);
  const known: Deployed = new Map([...deployed, ...namesakes]);
  await refuseBrokenDependencies(context, folder, deployed);

  const graph = new Graph(drafts);
  const { groups, warnings } = findGroups(folder, graph);
  for (const warning of warnings) {
    context.warn({ code: "unit-file", message: requested(formatDiagnostic(warning)) });
  }
  const launched = launchedUnits(folder, graph, groups);

  // The paths come before the leaders, because a treatment can tie a unit to a machine.
  const stored = await StoredFiles.open(api, folder.name);
  for (const draft of drafts) mark(draft, folder, origin);
  const secrets = folder.variables.flatMap((variables) => asSecret(variables, folder, stored));
  const paths = await planPaths(context, { folder, groups, deployed: known, stored });
  markJobs(graph, launched);
  const earlier = new Map([...known].map(([name, { draft }]) => [name, draft]));
  for (const group of groups) tieGroup(group, { graph, started: launched, deployed: earlier });

  warnOfLeftVolumes(context, folder, known, paths.volumes);
  const recordVolumes = await claimVolumes(context, folder, known);
  await applyMachineEnvFiles(context, folder, known, options);
  await warnOfOutsideLinks(context, graph);

  const mounted = [...known.values()].flatMap(({ draft }) => volumesOf(draft));
  const own = wantedUnits(folder, graph, launched, known);
  const units = [...own, ...scaledInstances(own, deployed)];
  return {
    name: folder.name,
    units,
    removed: [...deployed.values()].filter(
      ({ name, pod }) => pod === undefined && !units.some((unit) => unit.name === name),
    ),
    addedVolumes: drafts.flatMap(volumesOf).filter((volume) => !mounted.includes(volume)),
    pathRows: paths.rows,
    consequences: paths.consequences,
    async provide(signal) {
      await recordVolumes();
      await stored.store([...secrets, ...paths.files], signal);
      await paths.createVolumes();
    },
  };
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

function wantedUnits(
  folder: Folder,
  graph: Graph,
  launched: ReadonlySet<Draft>,
  deployed: Deployed,
): WantedUnit[] {
  // A pod takes the turn of its last container.
  const order = graph.inStartOrder();
  const turnOf = (unit: FolderUnit): number =>
    Math.max(...draftsOf(unit).map((draft) => order.indexOf(draft)));

  return folder.units
    .toSorted((a, b) => turnOf(a) - turnOf(b))
    .map((unit) => {
      const { name, isTemplate, type } = unit.name;
      const { fleet } = modelOf(unit);
      const content = contentOf(unit);
      const known = deployed.get(name);
      const idle = isTemplate || (type === "timer" && !fleet.global) ? "inactive" : "loaded";
      return {
        name,
        content,
        desired: launched.has(unit.own) ? "launched" : idle,
        containers: unit.containers.map((draft) => ({
          name: draft.name.name,
          isStarted: launched.has(draft),
        })),
        known,
        isEdited: known !== undefined && known.source !== content,
      };
    });
}

/** Returns the instances that were made from the folder's templates by other commands. They follow them. */
function scaledInstances(units: readonly WantedUnit[], deployed: Deployed): WantedUnit[] {
  const byName = new Map(units.map((unit) => [unit.name, unit]));
  return [...deployed.values()].flatMap((known) => {
    const { name, draft, source } = known;
    const template = byName.get(draft.name.template ?? "");
    if (template === undefined || byName.has(name) || !draft.value(SECTION, "Template")) return [];
    const isEdited = source !== template.content;
    return { ...template, name, desired: "launched", containers: [], known, isEdited };
  });
}
