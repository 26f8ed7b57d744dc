import { relative } from "node:path";
import type { OmittedData } from "@flotilla/client";
import { isWithin } from "@flotilla/internal";
import type { Checkpoint, Part, Target } from "../../../data/index.js";
import { declarationOf, type StoredRevision, settingsOf } from "../../../projects/index.js";
import { anonymousName, listVolumes } from "../../../volumes/index.js";
import { withFacts } from "../../plan/digest.js";
import type { DataJob, Program } from "../../plan/program.js";
import { findCheckpoint } from "./choose.js";
import { removalOfNew, withDataFirst } from "./extend-program.js";
import { describeParts, requireMachines } from "./parts.js";
import {
  describeOmitted,
  type Left,
  type PlanOptions,
  READ_ONLY,
  type Selection,
  type SelectionRules,
  selectData,
} from "./select-data.js";

/** New volumes that start with the data of another project. */
export interface Fill {
  /** The project that has the data. */
  readonly source: string;
  /** The revision whose checkpoint to use. Default: the data as it is when the deployment runs. */
  readonly revision?: number | undefined;
  /** The newest revision of the source, which may be down. */
  readonly last?: StoredRevision | undefined;
  /** The name of each new volume, by the volume or host path of the source. */
  readonly volumes: Readonly<Record<string, string>>;
  /** The units that get anonymous volumes, by the unit of the source. */
  readonly units?: Readonly<Record<string, string>>;
}

/**
 * Makes a program first create volumes from another project's data, on the machines that have it. The
 * source's writers are frozen meanwhile, and its data is only read. Volumes that exist are left alone.
 * The caller must check that the author may read the source.
 */
export function withFill(program: Program, fill: Fill, options: PlanOptions): Program {
  const { source: project, revision, last } = fill;
  const checkpoint =
    revision === undefined ? undefined : findCheckpoint(project, revision, options);
  const { exclude = [] } = settingsOf(declarationOf(project, options).applied).checkpoints;
  const live = selectData(project, { exclude, last, isForCopy: true }, options);
  const existing = new Set(
    listVolumes(options).flatMap(({ name, state, machine }) =>
      machine && state !== "deleting" ? name : [],
    ),
  );

  // No checkpoint has the local paths that the source only reads, so they are copied as they are now.
  const liveParts = checkpoint
    ? readOnlyParts(project, live, { exclude, last }, options)
    : live.parts;
  const taken = new Set(existing);
  const fromCheckpoint = takeNew(checkpoint ? targetsIn(checkpoint, live, fill) : [], taken);
  const fromLive = takeNew(targetsOf(liveParts, fill), taken);
  const targets = [...fromCheckpoint, ...fromLive];

  const pausedUnits = checkpoint ? [] : options.reader.units(project);
  const data = describeParts(sourcesOf(targets), pausedUnits, options);
  const omitted = listUncopied(fill, live, targets, existing);
  if (targets.length === 0)
    return omitted.length === 0 ? program : withFacts(program, { checkpoint: { data, omitted } });

  const verb = `copy the data of project ${project}`;
  requireMachines(sourcesOf(targets), verb, options);
  const jobs: DataJob[] = [];
  if (fromLive.length > 0) {
    jobs.push({ project, verb, targets: fromLive, parts: sourcesOf(fromLive) });
  }
  if (checkpoint && fromCheckpoint.length > 0) {
    jobs.push({ project, verb, targets: fromCheckpoint, parts: [], from: checkpoint.id });
  }
  const extended = withDataFirst(program, {
    data: jobs.map((job) => ({ type: "data", job })),
    undo: removalOfNew(program),
  });
  return withFacts(extended, { checkpoint: { data, omitted } });
}

/** Returns the parts that a project's copy gets although its checkpoints leave them out. */
function readOnlyParts(
  project: string,
  forCopy: Selection,
  rules: SelectionRules,
  options: PlanOptions,
): Part[] {
  const { omitted } = selectData(project, rules, options);
  const readOnly = omitted.filter(({ reason }) => reason === READ_ONLY);
  return forCopy.parts.filter((part) => readOnly.some(({ name }) => name === part.name));
}

/** Returns a target for each part that the fill has a new volume for. */
function targetsOf(parts: readonly Part[], { volumes, units = {} }: Fill): Target[] {
  return parts.flatMap((source): Target[] => {
    if (source.owner === undefined) {
      const name = lookUp(volumes, source.name);
      return name === undefined ? [] : [{ source, name }];
    }
    const { destination } = source.owner;
    const unit = lookUp(units, source.owner.unit);
    if (unit === undefined) return [];
    return [{ source, name: anonymousName(unit, destination), owner: { unit, destination } }];
  });
}

/** Returns the targets that a checkpoint can fill. It has a volume inside another only as a subpath of that. */
function targetsIn(checkpoint: Checkpoint, live: Selection, fill: Fill): Target[] {
  const inner = live.parts.flatMap(({ name, path }): Target[] => {
    const newName = lookUp(fill.volumes, name);
    const outer = checkpoint.parts.find((part) => part.covers?.includes(name));
    if (!newName || !path || !outer?.path || !isWithin(path, outer.path)) return [];
    return [{ source: outer, name: newName, subpath: relative(outer.path, path) }];
  });
  return [...targetsOf(checkpoint.parts, fill), ...inner];
}

/** Returns the targets whose names are not `taken` yet, and adds those names. */
function takeNew(targets: readonly Target[], taken: Set<string>): Target[] {
  const added: Target[] = [];
  for (const target of targets) {
    if (!taken.has(target.name)) added.push(target);
    taken.add(target.name);
  }
  return added;
}

/** Lists the source's data that the copy does not get, with the reasons. */
function listUncopied(
  fill: Fill,
  live: Selection,
  targets: readonly Target[],
  existing: ReadonlySet<string>,
): OmittedData[] {
  const renames = Object.entries(fill.volumes);
  const absent = fill.revision === undefined ? "it has no data" : "the checkpoint does not have it";
  const empty = renames
    .filter(([, to]) => !existing.has(to) && !targets.some((target) => target.name === to))
    .map(([name]) => live.omitted.find((data) => data.name === name) ?? { name, reason: absent })
    .map(({ name, reason }) => ({ name, reason: `${reason}, so it starts empty` }));

  // A one-off container creates its volumes, even if an earlier attempt has failed to fill them.
  const inTheWay = renames
    .filter(([, to]) => existing.has(to))
    .map(([name, to]) => ({ name, reason: `${to} exists already, and keeps its data` }));

  // These are uploads, and paths that are left out of other data.
  const hasNoVolume = ({ type }: Left): boolean => type === undefined || type === "upload";
  return [...empty, ...inTheWay, ...describeOmitted(live.omitted.filter(hasNoVolume))];
}

function sourcesOf(targets: readonly Target[]): Part[] {
  return [...new Set(targets.map(({ source }) => source))];
}

/** Reads a key that a user has chosen, and that may be `constructor`. */
function lookUp(names: Readonly<Record<string, string>>, key: string): string | undefined {
  return Object.hasOwn(names, key) ? names[key] : undefined;
}
