import { loadUnit, parseUnitFile, type UnitFile, type VolumePolicy } from "@flotilla/units";
import { IPV6_PORTS_LABEL, podContainerFiles, readComposeSection } from "@flotilla/units/internal";
import { type DeployedMounts, readDeployedMounts } from "../mounts/deployed-mounts.js";

/** The parts of a deployed service that decide over the rules for new services. */
export interface DeployedService extends DeployedMounts {
  /** The format of its dialect. */
  readonly format: number;
  readonly policies: readonly VolumePolicy[];
  /** It takes variables from a secret. */
  readonly hidesVariables: boolean;
  /** Its ports are open over IPv6. */
  readonly opensIpv6: boolean;
  /** The name of its pod's unit, if it has one. */
  readonly pod: string | undefined;
  /** The names of the units that it waits for. */
  readonly awaitedUnits: readonly string[];
}

/** The deployed services of a project, by name. */
export type Deployed = ReadonlyMap<string, DeployedService>;

/** The unit file of one service. */
interface ServiceFile {
  readonly name: string;
  readonly file: UnitFile;
  readonly pod: string | undefined;
}

/** Reads the files of deployed units, which are given by unit name. */
export function readDeployed(units: ReadonlyMap<string, string> = new Map()): Deployed {
  const files = [...units].flatMap(([name, text]): ServiceFile | ServiceFile[] => {
    const file = parseUnitFile(text);
    const inPod = podContainerFiles(file).map(({ file, content }) => ({
      name: file.replace(/\.container$/, ".service"),
      file: parseUnitFile(content),
      pod: name,
    }));
    return inPod.length > 0 ? inPod : { name, file, pod: undefined };
  });
  const services = new Map<string, DeployedService>();
  for (const { name, file, pod } of files) {
    const { unit } = loadUnit(name, file);
    const { service = "", format = 1, home } = readComposeSection(file) ?? {};
    services.set(service, {
      ...readDeployedMounts(file, unit, { home, format }),
      opensIpv6: unit?.container?.labels[IPV6_PORTS_LABEL] === "yes",
      format,
      pod,
      awaitedUnits: unit?.flotilla.waitFor?.map((condition) => condition.unit) ?? [],
      policies: unit?.flotilla.volumePolicies ?? [],
      hidesVariables: file.values("X-Flotilla", "Secret").some((one) => one.endsWith("=variables")),
    });
  }
  return services;
}
