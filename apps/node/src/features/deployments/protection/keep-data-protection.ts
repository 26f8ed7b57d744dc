import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { MountBackup, Warning } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import type { FeatureContext } from "../../feature.js";
import {
  type Declaration,
  deployedGroups,
  type Projects,
  type ServiceSpec,
  type StoredRevision,
} from "../../projects/index.js";
import { keepVolumePolicies } from "./keep-volume-policies.js";

interface Source
  extends Pick<FeatureContext, "view" | "models">,
    Pick<Projects, "ownership" | "revisions"> {}

/**
 * Gives the revision of a rollback the present standbys, snapshots and backup settings of its data. They
 * are in the services' files and in their settings. The notes name the services that this has changed.
 */
export async function keepDataProtection(
  project: string,
  revision: StoredRevision,
  { applied }: Declaration,
  source: Source,
): Promise<{ readonly revision: StoredRevision; readonly notes: Warning[] }> {
  // A service that is down has the file of its last revision. The first file of a name counts.
  const history = await source.revisions.known(project);
  const past = history.toReversed().flatMap(({ groups }) => groups);
  const declared = past.filter(({ service }) =>
    applied.services.some((spec) => spec.service === service),
  );
  const known = [...deployedGroups(project, source), ...declared];
  const today = known.filter((group) => known.find(({ name }) => name === group.name) === group);
  const groups = keepVolumePolicies(revision.groups, today);

  const { spec } = revision;
  const services = spec?.services.map((service) =>
    withPresentBackups(service, spec.services, applied.services),
  );

  const changed = [
    ...groups.filter((group, index) => group !== revision.groups[index]),
    ...(services ?? []).filter((service, index) => service !== spec?.services[index]),
  ];
  const notes = [...new Set(changed.map(({ service }) => service))].map((service) =>
    harmless(
      `${service} keeps the present standby, snapshot and backup settings of its data; to change that, run up, or rollback REVISION --revert-protection`,
    ),
  );
  return {
    revision: { ...revision, groups, ...(spec && services && { spec: { ...spec, services } }) },
    notes,
  };
}

/** Replaces the backup settings of a restored service. Those of a pod's service cover all in that pod. */
function withPresentBackups(
  spec: ServiceSpec,
  restored: readonly ServiceSpec[],
  present: readonly ServiceSpec[],
): ServiceSpec {
  const members = restored.filter(
    (other) => other === spec || (spec.pod && other.pod === spec.pod),
  );
  const backups = members.flatMap((member) =>
    backupsOf(
      member,
      present.find(({ service }) => service === member.service),
    ),
  );

  const { backups: earlier = [], ...others } = spec.settings ?? {};
  const isKnown = (backup: MountBackup): boolean =>
    earlier.some((other) => isDeepStrictEqual(other, backup));
  if (backups.length === earlier.length && backups.every(isKnown)) return spec;
  return { ...spec, settings: { ...others, ...(backups.length > 0 && { backups }) } };
}

/** Returns the settings for each mount of a restored service. The data may have another path `now`. */
function backupsOf(spec: ServiceSpec, now: ServiceSpec | undefined): MountBackup[] {
  return spec.mounts.flatMap(({ data, target }) => {
    const earlier = settingAt(spec, target);
    const mounts = now?.mounts.filter((mount) => mount.data === data) ?? [];
    const mount = mounts.find((other) => other.target === target) ?? mounts[0];
    if (now === undefined || mount === undefined) return earlier ?? [];

    const present = settingAt(now, mount.target);
    if (present !== undefined) return { ...present, target: posix.resolve("/", target) };
    return earlier?.method === "none" ? [] : (earlier ?? []);
  });
}

function settingAt({ service, settings }: ServiceSpec, path: string): MountBackup | undefined {
  const target = posix.resolve("/", path);
  return settings?.backups?.find(
    (backup) => backup.service === service && backup.target === target,
  );
}
