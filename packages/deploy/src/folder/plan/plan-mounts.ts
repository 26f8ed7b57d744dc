/** Runs the planner of mounts for a folder. It changes neither the cluster nor the folder's units. */
import type { Warning } from "@flotilla/client";
import type { BindPlan } from "@flotilla/compose/convert";
import {
  checkDevices,
  type HostTie,
  type MountOptions,
  MountPlan,
  type Origin,
  type PlannedMount,
} from "@flotilla/compose/internal";
import { loadUnit, parseUnitFile } from "@flotilla/units";
import type { PathSource } from "../../data/cluster-conversion.js";
import type { PlacementUnit } from "../../data/eligibility.js";
import type { DataUser } from "../../data/groups.js";
import { modelOf } from "../compiler/groups.js";
import { type Cause, FOLDER_TERMS, PathMessages } from "./path-messages.js";
import { applicationOf, type FolderPaths, type PathService } from "./path-users.js";
import { groupTiesOf, type Places, placementQuery } from "./placement-query.js";

/** Containers that mount alike, with their planned mounts. */
export interface PlannedService extends DataUser {
  readonly users: PathService["users"];
  readonly mounts: readonly PlannedMount[];
  readonly hostTie: HostTie;
  readonly query: PlacementUnit;
}

/** The treatments of a folder's paths. */
export interface FolderMounts {
  readonly binds: readonly BindPlan[];
  readonly services: readonly PlannedService[];
  /** As they are printed. */
  readonly warnings: readonly Warning[];
}

/** One run of the planner. */
interface Run {
  readonly paths: FolderPaths;
  readonly places: Places;
  readonly plan: MountPlan;
  readonly messages: PathMessages;
}

/** Returns a folder as the source of an application's local paths. */
export function pathSourceOf(paths: FolderPaths, places: Places): PathSource<FolderMounts> {
  const application = applicationOf(paths, places.deployed);

  async function convert(options: MountOptions): Promise<FolderMounts> {
    const plan = await MountPlan.of(application, options);
    const messages = new PathMessages();
    for (const diagnostic of plan.diagnostics) {
      const { origin } = diagnostic;
      messages.add(subjectOf(origin), causeOf(origin, paths), diagnostic);
    }

    const run = { paths, places, plan, messages };
    const services: PlannedService[] = [];
    for (const service of paths.services.values()) services.push(await planService(service, run));
    for (const service of services) checkQuery(service, messages);
    messages.check(paths.folder.name);
    return { binds: [...plan.binds.values()], services, warnings: messages.warnings() };
  }

  return {
    terms: FOLDER_TERMS,
    serviceNames: [...paths.services.keys()],
    convert,
    placementUnitsOf: (services) => services.map(({ query }) => query),
  };
}

async function planService(service: PathService, run: Run): Promise<PlannedService> {
  const { name, users, placed } = service;
  const mounts = await run.plan.mountsOf(name);
  const ties = groupTiesOf(service);
  const ofPaths = mounts.flatMap(({ form }) => (form?.type === "volume" ? form.volume : []));
  const volumes = new Set([...ofPaths, ...ties.volumes]);
  reportMounts(service, mounts, volumes, run);

  const hostTie = hostTieOf(service, run.plan);
  const instances = users.map(({ draft }) => draft.name).filter(({ isTemplate }) => !isTemplate);
  return {
    service: name,
    unit: placed.draft.name.template ?? placed.draft.name.name,
    instances: instances.map((instance) => instance.name),
    volumes: [...volumes],
    externals: [],
    files: mounts.flatMap(({ files }) => files),
    facts: { sticky: hostTie.sticky, standbyVolumes: [] },
    group: ties.group ?? `service ${name}`,
    users,
    mounts,
    hostTie,
    query: placementQuery(run.paths.folder.name, service, { ...ties, mounts, hostTie }, run.places),
  };
}

function hostTieOf({ name, placed, placement }: PathService, plan: MountPlan): HostTie {
  if (placement === "global") return { sticky: undefined, home: undefined };
  const { sticky } = modelOf(placed.unit).flotilla;
  return plan.hostTieOf(name, { sticky, isHomeless: placement === "apart" });
}

function reportMounts(
  { name, users }: PathService,
  mounts: readonly PlannedMount[],
  volumes: ReadonlySet<string>,
  { paths, plan, messages }: Run,
): void {
  for (const { index, problems } of mounts) {
    const origin = { type: "mount", service: name, index } as const;
    for (const problem of problems)
      messages.add(subjectOf(origin), causeOf(origin, paths), problem);
  }

  const written = users[0].mounts;
  messages.add(`volumes of ${name}`, written[0]!, plan.checkLeftVolumes(name, volumes));
  for (const mount of written) {
    messages.add(`devices of ${name}`, mount, checkDevices(mount.source, mount.target));
  }
}

/** Reports the mounts that a service's placement forbids, such as a volume in a global unit. */
function checkQuery({ service, users, query }: PlannedService, messages: PathMessages): void {
  const loaded = loadUnit(query.unit, parseUnitFile(query.content));
  messages.addUnitError(`unit of ${service}`, users[0].mounts[0]!, loaded);
}

function subjectOf(origin: Origin): string {
  const list = origin.type === "setting" ? "settings" : `mounts of ${origin.service}`;
  return `${list} ${origin.index}`;
}

function causeOf(origin: Origin, { services, settings }: FolderPaths): Cause {
  if (origin.type === "setting") return settings[origin.index]!;
  return services.get(origin.service)!.users[0].mounts[origin.index]!;
}
