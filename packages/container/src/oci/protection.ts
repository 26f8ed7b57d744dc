import { existsSync } from "node:fs";
import { boundingSet, filterPrograms, ownCapabilities } from "../process/protection.js";
import type { MountRule, ProcessSpec, Protection } from "../runtime.js";
import { combine } from "../seccomp/combine.js";
import { compileFilter } from "../seccomp/compile.js";
import { encode } from "../seccomp/program.js";
import { USUAL_FILTER } from "./seccomp.js";
import type { RootFlag } from "./steps.js";

/** Paths that a container mounts itself. The container runtime applies the rules for them. */
const KERNEL_PLACES = ["/proc", "/sys", "/dev"] as const;

/** `runc spec`'s. */
const USUAL_CAPABILITIES = ["CAP_AUDIT_WRITE", "CAP_KILL", "CAP_NET_BIND_SERVICE"];

type OwnMount = MountRule & { readonly kind: "bind" | "temporary" };

function isKernelPath(rule: MountRule): boolean {
  if (!("path" in rule)) return true;
  return KERNEL_PLACES.some((place) => `${rule.path}/`.startsWith(`${place}/`));
}

/**
 * Returns the protection that the helper applies before the container runtime starts. The container
 * inherits the mount rules for its root, and the network and IPC namespaces.
 */
export function outerProtection(protection: Protection = {}): Protection {
  const { joined, keyring, namespaces } = protection;
  return {
    namespaces: namespaces?.includes("network") ? ["network", "ipc"] : ["ipc"],
    ...(joined && { joined }),
    ...(keyring && { keyring }),
    mounts: (protection.mounts ?? []).filter((rule) => !isKernelPath(rule)),
  };
}

/** The parts of a bundle's `config.json` that implement the process's protection. */
export interface InnerProtection {
  readonly capabilities: Readonly<Record<string, readonly string[]>>;
  /** Additional mount options for /proc and /dev. */
  readonly options: Readonly<Record<string, readonly string[]>>;
  readonly mounts: readonly object[];
  readonly masked: readonly string[];
  readonly readOnly: readonly string[];
  /** A filter that replaces the default one, in crun's format: a BPF program in base64. */
  readonly filter: string | undefined;
}

/** Throws "invalid-argument" for an unknown capability, and for filters that are too long. */
export function innerProtection({ protection = {}, elevated }: ProcessSpec): InnerProtection {
  const { ambientCapabilities = [], mounts = [] } = protection;
  const ambient = boundingSet({ capabilities: ambientCapabilities }, []);
  const usual = elevated ? ownCapabilities() : USUAL_CAPABILITIES;
  const bounding = boundingSet(protection, [...usual, ...ambient]);
  const rules = mounts.filter(isKernelPath);
  const pathsOf = (kind: MountRule["kind"]): readonly string[] =>
    rules.flatMap((rule) => (rule.kind === kind && "path" in rule ? rule.path : []));
  return {
    capabilities: {
      bounding,
      effective: bounding,
      permitted: bounding,
      inheritable: ambient,
      ambient,
    },
    options: {
      "/proc": procOptions(protection),
      "/dev": isExecutable(mounts, "/dev") ? [] : ["noexec"],
    },
    mounts: rules
      .filter((rule): rule is OwnMount => rule.kind === "bind" || rule.kind === "temporary")
      .filter((rule) => rule.kind !== "bind" || !rule.optional || existsSync(rule.source))
      .map(mountOf),
    masked: pathsOf("inaccessible"),
    readOnly: pathsOf("read-only"),
    filter: filterOf(protection),
  };
}

/** The mount flags of the root that the rules ask for. */
export function rootFlags({ mounts = [] }: Protection = {}): readonly RootFlag[] {
  const flags: RootFlag[] = [];
  if (mounts.some((rule) => rule.kind === "read-only" && rule.path === "/")) flags.push("ro");
  if (!isExecutable(mounts, "/")) flags.push("noexec");
  return flags;
}

/** The mount options of /proc that the rules ask for. */
export function procOptions({ mounts = [] }: Protection = {}): readonly string[] {
  return mounts.flatMap((rule) => (rule.kind === "processes" ? rule.options.split(",") : []));
}

/** The innermost rule wins. */
function isExecutable(mounts: readonly MountRule[], path: string): boolean {
  const around = mounts.findLast(
    (rule) => "path" in rule && rule.kind.endsWith("executable") && ["/", path].includes(rule.path),
  );
  return around?.kind !== "not-executable";
}

function mountOf(rule: OwnMount): object {
  const { path: destination } = rule;
  if (rule.kind === "temporary") {
    const options = ["nosuid", "nodev", ...rule.options.split(",")];
    return { destination, type: "tmpfs", source: "tmpfs", options };
  }
  const options = ["rbind", ...(rule.readOnly ? ["ro"] : [])];
  return { destination, type: "bind", source: rule.source, options };
}

function filterOf(protection: Protection): string | undefined {
  const own = filterPrograms(protection);
  if (own.length === 0) return undefined;
  return Buffer.from(encode(combine([compileFilter(USUAL_FILTER), ...own])), "hex").toString(
    "base64",
  );
}
