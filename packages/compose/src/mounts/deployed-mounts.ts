import { isUploadSource } from "@flotilla/internal/compose";
import type { UnitFile, UnitModel } from "@flotilla/units";
import { absolute } from "./local-paths.js";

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

/** The mounts of a deployed service. They show the earlier treatments of its paths. */
export interface DeployedMounts {
  /** By absolute target. */
  readonly mounts: ReadonlyMap<string, DeployedMount>;
  /** The names of its config files. */
  readonly configs: readonly string[];
  readonly configFiles: readonly DeployedConfig[];
  /** The targets of those, if the first converter wrote the unit. It made every file a config file. */
  readonly legacyFiles: readonly string[];
  /** The machine on which it was first to run: an ID, or `any`. */
  readonly home: string | undefined;
}

/** Reads the mounts of a deployed container. `unit` is the model of `file`, if that has no errors. */
export function readDeployedMounts(
  file: UnitFile,
  unit: UnitModel | undefined,
  { home, format }: { readonly home: string | undefined; readonly format?: number },
): DeployedMounts {
  const { volumes = [], binds = [] } = unit?.container ?? {};
  const mounts = new Map<string, DeployedMount>();
  for (const { name: source, destination, subpath, readOnly } of volumes) {
    if (source) mounts.set(absolute(destination), { kind: "volume", source, subpath, readOnly });
  }
  for (const { source, destination, readOnly } of binds) {
    const kind = isUploadSource(source) ? "upload" : "host";
    mounts.set(absolute(destination), { kind, source, readOnly });
  }

  const configFiles = (unit?.flotilla.configs ?? []).map(({ name, options }) => ({
    target: "",
    ...options,
    name,
  }));
  return {
    mounts,
    configs: file.values("X-Flotilla", "Config").map((value) => value.split(",", 1)[0] ?? ""),
    configFiles,
    legacyFiles: format === 1 ? configFiles.map(({ target }) => absolute(target)) : [],
    home,
  };
}
