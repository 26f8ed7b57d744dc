import { isDeepStrictEqual } from "node:util";
import type { CheckpointPolicy } from "@flotilla/client";
import { deployedUnit, type ProjectSpec, type ServiceSettings } from "./records.js";

/** The settings of a project that its unit files do not have. */
export interface ProjectSettings {
  readonly checkpoints: CheckpointPolicy;
  /** By the template or global unit that is deployed. A service with unknown settings is absent. */
  readonly services: Readonly<Record<string, ServiceSettings>>;
}

/** Lists the settings of a declaration's applied services, or of a revision's. */
export function settingsOf({ services, checkpoints }: ProjectSpec): ProjectSettings {
  const known = services.flatMap((one) =>
    one.settings ? [[deployedUnit(one), one.settings] as const] : [],
  );
  return { checkpoints, services: Object.fromEntries(known) };
}

/** Tells whether a deployment loads a service without starting it. The services of a pod share `settings`. */
export function isOnDemand(service: string, settings: ServiceSettings = {}): boolean {
  const { onDemand = false, onDemandMembers = [] } = settings;
  return onDemand || onDemandMembers.includes(service);
}

/** Tells whether two policies have the same effect. */
export function isSamePolicy(a: CheckpointPolicy = {}, b: CheckpointPolicy = {}): boolean {
  return (
    a.keep === b.keep &&
    !a.onRequest === !b.onRequest &&
    isDeepStrictEqual(new Set(a.exclude), new Set(b.exclude)) &&
    isDeepStrictEqual(new Set(a.include), new Set(b.include))
  );
}

/** Tells whether two sets of services and settings are the same once they are stored. */
export function isSameSpec(a: ProjectSpec | undefined, b: ProjectSpec | undefined): boolean {
  const storedForm = (spec: ProjectSpec | undefined): unknown =>
    JSON.parse(JSON.stringify({ services: spec?.services, source: spec?.source }));
  return (
    isSamePolicy(a?.checkpoints, b?.checkpoints) && isDeepStrictEqual(storedForm(a), storedForm(b))
  );
}
