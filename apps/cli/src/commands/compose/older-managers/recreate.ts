import { randomUUID } from "node:crypto";
import type { UnitInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";

/**
 * Gives a unit file a new hash. A container keeps its files while its unit file is unchanged, so
 * `--force-recreate` must change the file.
 */
export function withRecreateMark(content: string): string {
  return `# Recreated ${randomUUID()}\n${content}`;
}

/**
 * Returns the units that must be removed first, because their service joins or leaves a pod. A pod
 * that a service leaves is removed whole.
 */
export function regroupedUnits(
  units: readonly UnitInfo[],
  project: string,
  services: readonly ConvertedService[],
): UnitInfo[] {
  const own = units.filter(({ compose }) => compose?.project === project);
  const templateOf = (name: string): string => name.replace(/@\d+\.service$/, "@.service");
  const templates = new Set<string>();
  for (const { name, compose, pod } of own) {
    const wanted = services.find(({ service }) => service === compose?.service);
    if (wanted === undefined) continue;
    if (pod !== undefined && templateOf(pod) !== wanted.pod?.unit) templates.add(templateOf(pod));
    if (pod === undefined && wanted.pod && templateOf(name) !== wanted.pod.unit) {
      templates.add(templateOf(name));
    }
  }
  return own.filter(({ name, pod }) => templates.has(templateOf(pod ?? name)));
}
