import { parseUnitFile, podContainerFiles } from "@flotilla/units";
import type { Report } from "./report.js";
import type { ConvertedService, ConvertOptions } from "./types.js";
import type { UnitWriter } from "./unit-writer.js";

/** The units of the first converter have no such line. */
const FORMAT = /^Format=\d+$/m;

const KEPT =
  "it keeps the unit that an earlier release wrote, until it changes or up --force-recreate";

/** Marks a unit as the work of this converter. */
export function writeFormat(unit: UnitWriter): void {
  unit.raw("X-Compose.Format", 2);
}

/**
 * Gives each service that the first converter deployed, and that has not changed since, its deployed
 * unit. An upgrade then restarts nothing, although the same Compose file now yields other lines.
 */
export async function keepLegacyUnits(
  services: readonly ConvertedService[],
  { deployed = new Map(), recreates }: ConvertOptions,
  report: Report,
  convertAsLegacy: () => Promise<readonly ConvertedService[]>,
): Promise<readonly ConvertedService[]> {
  if ([...deployed.values()].every((content) => FORMAT.test(content))) return services;
  const files = deployedFiles(deployed);
  const legacy = await convertAsLegacy();
  // The services of a pod are one unit in the cluster.
  const unitOf = ({ unit, pod }: ConvertedService): string => pod?.unit ?? unit;
  const isSame = ({ file, unit, content, pod }: ConvertedService): boolean =>
    pod === undefined
      ? deployed.get(unit) === content
      : files.get(file) === content && deployed.get(pod.unit)?.startsWith(pod.content) === true;
  const changed = new Set(
    legacy.filter((one) => !isSame(one) || recreates?.(one.service)).map(unitOf),
  );
  return services.map((current, index) => {
    const old = legacy[index];
    if (old === undefined || changed.has(unitOf(old))) return current;
    if (current.content.replace(/^Format=\d+\n/m, "") !== old.content) {
      report.ignore(["services", old.service], KEPT);
    }
    return old;
  });
}

/** Returns the files of the containers in deployed pods. */
function deployedFiles(deployed: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const files = [...deployed.values()].flatMap((text) => podContainerFiles(parseUnitFile(text)));
  return new Map(files.map(({ file, content }) => [file, content]));
}
