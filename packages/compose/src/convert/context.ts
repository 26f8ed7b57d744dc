import type { Project } from "../model/project.js";
import type { Service } from "../model/service.js";
import type { MountPlan } from "../mounts/mount-plan.js";
import type { StoredFile, UploadMount } from "../mounts/types.js";
import type { Deployed } from "./deployed.js";
import type { Addition, Dialect } from "./dialects.js";
import type { Extension } from "./extension.js";
import type { PodWriter } from "./pods.js";
import type { Report } from "./report.js";
import type { ServiceMounts } from "./service-mounts.js";
import type { StoredValues } from "./stored-values.js";
import type {
  BackupSetting,
  ConvertedService,
  ConvertOptions,
  External,
  OneOffOptions,
} from "./types.js";
import type { UnitWriter } from "./unit-writer.js";

/** The inputs that all services of a project share. */
export interface ProjectContext {
  readonly project: Project;
  readonly options: ConvertOptions;
  readonly mounts: ServiceMounts;
  readonly deployed: Deployed;
  readonly mountPlan: MountPlan;
  readonly storedValues: StoredValues;
  readonly report: Report;
  /** The services whose completion another service waits for. */
  readonly awaitedJobs: ReadonlySet<string>;
  readonly dialect: Dialect;
  /** Present if the unit is for a one-off container, and not for the service's replicas. */
  readonly oneOff?: OneOffOptions;
  /** Tells whether a service's variables from outside the Compose file are stored as a secret. */
  readonly hidesVariables: (service: string) => boolean;
}

/** The inputs and outputs of converting one service. */
export interface ServiceContext extends ProjectContext {
  readonly name: string;
  readonly service: Service;
  readonly extension: Extension;
  /** The dialect has format 1. */
  readonly legacy: boolean;
  readonly mode: ConvertedService["mode"];
  readonly replicas: number;
  /** The pod that the service shares with others. */
  readonly pod: PodWriter | undefined;
  readonly unit: UnitWriter;
  readonly needs: {
    readonly files: StoredFile[];
    readonly uploads: UploadMount[];
    readonly externals: External[];
    readonly volumes: Set<string>;
    readonly backups: BackupSetting[];
    readonly additions: Set<Addition>;
  };
}

/** Records that a service calls for an addition, and tells whether its dialect writes that. */
export function useAddition({ dialect, needs }: ServiceContext, addition: Addition): boolean {
  needs.additions.add(addition);
  return !dialect.lacks.includes(addition);
}

/** Returns the number of replicas that a service asks for. */
export function replicasOf({ scale, deploy }: Service): number {
  return scale ?? deploy?.replicas ?? 1;
}

/** Returns a mapping's entries sorted by key, so that their order in the file changes no unit. */
export function sortedEntries<T>(mapping: Readonly<Record<string, T>> = {}): [string, T][] {
  return Object.entries(mapping).sort(([a], [b]) => (a < b ? -1 : 1));
}
