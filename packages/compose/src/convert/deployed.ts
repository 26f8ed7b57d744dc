import { posix } from "node:path";
import { isUploadSource } from "@flotilla/internal/compose";
import {
  IPV6_PORTS_LABEL,
  loadUnit,
  parseUnitFile,
  podContainerFiles,
  readComposeSection,
  type VolumePolicy,
} from "@flotilla/units";

/** A mount of a deployed service. */
export interface DeployedMount {
  readonly kind: "volume" | "upload" | "host";
  /** The volume's name or the machine's path. */
  readonly source: string;
  readonly subpath?: string | undefined;
  readonly readOnly: boolean;
}

/** A config file of a deployed service. */
export interface DeployedConfig {
  readonly name: string;
  /** Its path in the container, or the name of its credential. */
  readonly target: string;
  readonly uid?: string;
  readonly gid?: string;
  readonly mode?: string;
}

/** The parts of a deployed service that decide over the rules for new services. */
export interface DeployedService {
  /** By absolute target. */
  readonly mounts: ReadonlyMap<string, DeployedMount>;
  /** The names of its config files. */
  readonly configs: readonly string[];
  readonly configFiles: readonly DeployedConfig[];
  /** The targets of those, if the first converter wrote the unit. It made every file a config file. */
  readonly legacyFiles: readonly string[];
  /** The format of its dialect. */
  readonly format: number;
  /** The value of Home=. */
  readonly home: string | undefined;
  readonly policies: readonly VolumePolicy[];
  /** It takes variables from a secret. */
  readonly hidesVariables: boolean;
  /** Its ports are open over IPv6. */
  readonly opensIpv6: boolean;
}

/** The deployed services of a project, by name. */
export type Deployed = ReadonlyMap<string, DeployedService>;

/** Reads the files of deployed units, which are given by unit name. */
export function readDeployed(units: ReadonlyMap<string, string> = new Map()): Deployed {
  const files = [...units].flatMap(([name, text]) => {
    const file = parseUnitFile(text);
    const inPod = podContainerFiles(file).map(({ file, content }) => ({
      name: file.replace(/\.container$/, ".service"),
      file: parseUnitFile(content),
    }));
    return inPod.length > 0 ? inPod : { name, file };
  });
  const services = new Map<string, DeployedService>();
  for (const { name, file } of files) {
    const { unit } = loadUnit(name, file);
    const { volumes = [], binds = [] } = unit?.container ?? {};
    const { service = "", format = 1, home } = readComposeSection(file) ?? {};
    const configs = (format === 1 && unit?.flotilla.configs) || [];
    const mounts = new Map<string, DeployedMount>();
    for (const { name: source, destination, subpath, readOnly } of volumes) {
      if (source) mounts.set(absolute(destination), { kind: "volume", source, subpath, readOnly });
    }
    for (const { source, destination, readOnly } of binds) {
      const kind = isUploadSource(source) ? "upload" : "host";
      mounts.set(absolute(destination), { kind, source, readOnly });
    }
    services.set(service, {
      mounts,
      configs: file.values("X-Flotilla", "Config").map((value) => value.split(",", 1)[0] ?? ""),
      configFiles: (unit?.flotilla.configs ?? []).map(({ name, options }) => ({
        target: "",
        ...options,
        name,
      })),
      legacyFiles: configs.map(({ options }) => absolute(`${options["target"]}`)),
      opensIpv6: unit?.container?.labels[IPV6_PORTS_LABEL] === "yes",
      format,
      home,
      policies: unit?.flotilla.volumePolicies ?? [],
      hidesVariables: file.values("X-Flotilla", "Secret").some((one) => one.endsWith("=variables")),
    });
  }
  return services;
}

/** Returns a mount's target in normal form. */
export function absolute(target: string): string {
  return posix.resolve("/", target);
}
