import { dirname, join, relative, resolve } from "node:path";
import type { MountRule } from "../runtime.js";
import type { UnitSettings } from "../settings/unit-settings.js";
import { privateRoots } from "./directories.js";
import type { ProtectedPlaces } from "./protection.js";

const readOnly = (path: string): MountRule => ({ kind: "read-only", path, optional: true });
const keep = (path: string): MountRule => ({ kind: "keep", path, optional: true });
const inaccessible = (path: string): MountRule => ({ kind: "inaccessible", path, optional: true });
const empty = (path: string): MountRule => ({ kind: "temporary", path, options: "mode=0755,ro" });

const HOMES = ["/home", "/root", "/run/user"];

/**
 * The mount rules for each setting's values (systemd.exec(5), "Sandboxing"). Any other rule
 * overrides a `keep`.
 */
const BY_SETTING: Readonly<Record<string, Readonly<Record<string, readonly MountRule[]>>>> = {
  ProtectSystem: {
    yes: ["/usr", "/boot", "/efi"].map(readOnly),
    full: ["/usr", "/boot", "/efi", "/etc"].map(readOnly),
    // Paths that have their own setting are unchanged.
    strict: [readOnly("/"), ...["/proc", "/sys", "/dev", ...HOMES].map(keep)],
  },
  ProtectHome: {
    yes: HOMES.map(inaccessible),
    "read-only": HOMES.map(readOnly),
    tmpfs: ["/home", "/root"].map(empty).concat(inaccessible("/run/user")),
  },
  ProtectControlGroups: { yes: [readOnly("/sys/fs/cgroup")] },
  ProtectKernelLogs: { yes: ["/proc/kmsg", "/dev/kmsg"].map(inaccessible) },
  ProtectKernelModules: { yes: [inaccessible("/usr/lib/modules")] },
  ProtectKernelTunables: {
    yes: [
      ...["acpi", "bus", "fs", "irq", "mtrr", "scsi", "sys", "sysrq-trigger"].map((name) =>
        readOnly(`/proc/${name}`),
      ),
      readOnly("/sys"),
      keep("/sys/fs/cgroup"),
      ...["/proc/kallsyms", "/proc/kcore"].map(inaccessible),
    ],
  },
};

/** Settings that list paths, legacy names first, and the rule for each. */
const BY_PATH: Readonly<Record<string, "read-only" | "keep" | "inaccessible">> = {
  ReadOnlyDirectories: "read-only",
  ReadWriteDirectories: "keep",
  InaccessibleDirectories: "inaccessible",
  ReadOnlyPaths: "read-only",
  ReadWritePaths: "keep",
  InaccessiblePaths: "inaccessible",
};

/** Rule kinds, strictest first. As in systemd, the strictest rule for a path wins. */
const BY_STRICTNESS: readonly MountRule["kind"][] = [
  ...(["inaccessible", "bind", "devices", "processes", "queues", "read-only", "keep"] as const),
  "temporary",
];

/** Returns the rules for a service's mount namespace, parents before children. */
export function mountRules(
  settings: UnitSettings,
  { bound, writable, root }: ProtectedPlaces,
): readonly MountRule[] {
  const rules = new Map<string, MountRule>();
  const add = (rule: MountRule): void => {
    const path = pathOf(rule);
    rules.set(path, stricter(rules.get(path), rule));
  };
  const general = Object.entries(BY_SETTING).flatMap(
    ([key, byValue]) => byValue[settingOf(settings, key)] ?? [],
  );
  general.filter(({ kind }) => kind !== "keep").forEach(add);
  for (const [key, kind] of Object.entries(BY_PATH)) {
    for (const place of placesOf(settings, key, root)) add({ kind, ...place });
  }
  const processes = processOptions(settings);
  if (processes !== "") add({ kind: "processes", options: processes });
  for (const word of settings.words("Service", "TemporaryFileSystem")) {
    const [path = "", options] = word.split(":");
    // If the mode is given twice, the last one wins.
    add({ kind: "temporary", path, options: ["mode=0755", options].filter(Boolean).join(",") });
  }
  bindRules(settings).forEach(add);
  bound.forEach(add);
  // Bind these over any surrounding mounts, so that they are always accessible.
  for (const path of rules.size > 0 ? writable : []) {
    add({ kind: "bind", source: path, path, optional: true });
  }
  for (const path of root === undefined ? privateRoots(settings) : []) {
    // Override any other rule: this directory holds other services' data.
    rules.set(path, { kind: "temporary", path, options: "mode=0755" });
    const own = writable.filter((one) => one.startsWith(`${path}/`));
    for (const one of own) add({ kind: "bind", source: one, path: one });
  }
  if (settings.flag("Service", "PrivateDevices")) add({ kind: "devices" });
  const hasOwnIpc = settings.last("Service", "IPCNamespacePath") !== undefined;
  if (hasOwnIpc || settings.flag("Service", "PrivateIPC")) add({ kind: "queues" });
  for (const rule of general) if (!rules.has(pathOf(rule))) add(rule);
  return [rules, executionRules(settings, root)].flatMap((group) =>
    outerFirst([...group].filter(([path]) => !isHidden(path, rules)).map(([, rule]) => rule)),
  );
}

/**
 * Returns the rules of ExecPaths= and NoExecPaths=; the latter wins for the same path. They apply
 * after all mounts.
 */
function executionRules(
  settings: UnitSettings,
  root: string | undefined,
): ReadonlyMap<string, MountRule> {
  const rules = new Map<string, MountRule>();
  for (const [key, kind] of [
    ["ExecPaths", "executable"],
    ["NoExecPaths", "not-executable"],
  ] as const) {
    for (const place of placesOf(settings, key, root)) {
      rules.set(resolve(place.path), { kind, ...place });
    }
  }
  return rules;
}

/**
 * Parses a path list. `-` makes a path optional. With a container root, paths are host paths and
 * apply only under that root, unless `+` makes them relative to it.
 */
function placesOf(
  settings: UnitSettings,
  key: string,
  root: string | undefined,
): readonly { readonly path: string; readonly optional: boolean }[] {
  return settings.words("Service", key).flatMap((word) => {
    const [signs = ""] = /^[-+]*/.exec(word) ?? [];
    const path = word.slice(signs.length);
    const optional = signs.startsWith("-");
    if (root === undefined || signs.includes("+")) return { path, optional };
    const inner = relative(root, path);
    return inner.split("/")[0] === ".." ? [] : { path: join("/", inner), optional };
  });
}

function stricter(one: MountRule | undefined, other: MountRule): MountRule {
  if (!one) return other;
  const rank = ({ kind }: MountRule): number => BY_STRICTNESS.indexOf(kind);
  const [first, second] = rank(one) <= rank(other) ? [one, other] : [other, one];
  const both = first.kind === "bind" && second.kind === "read-only";
  return both ? { ...first, readOnly: true } : first;
}

/** True under an inaccessible path, where no mount point exists. */
function isHidden(path: string, rules: ReadonlyMap<string, MountRule>): boolean {
  for (let at = path; at !== "/";) {
    at = dirname(at);
    if (rules.get(at)?.kind === "inaccessible") return true;
  }
  return false;
}

function pathOf(rule: MountRule): string {
  if (rule.kind === "devices") return "/dev";
  if (rule.kind === "queues") return "/dev/mqueue";
  return rule.kind === "processes" ? "/proc" : resolve(rule.path);
}

/** ProtectProc= and ProcSubset=, as mount options of proc(5). */
function processOptions(settings: UnitSettings): string {
  const hides = settings.last("Service", "ProtectProc") ?? "default";
  const subset = settings.last("Service", "ProcSubset") ?? "all";
  const options = [
    hides === "default" ? "" : `hidepid=${hides}`,
    subset === "pid" ? "subset=pid" : "",
  ];
  return options.filter(Boolean).join(",");
}

function settingOf(settings: UnitSettings, key: string): string {
  return settings.flag("Service", key) ? "yes" : (settings.last("Service", key) ?? "no");
}

/** Parses `source:path:options`. The path defaults to the source. */
function bindRules(settings: UnitSettings): readonly MountRule[] {
  const read = (key: string, readOnly: boolean): readonly MountRule[] =>
    settings.words("Service", key).map((word) => {
      const [source = "", path = source] = word.replace(/^-/, "").split(":");
      return { kind: "bind", source, path, readOnly, optional: word.startsWith("-") };
    });
  return [...read("BindPaths", false), ...read("BindReadOnlyPaths", true)];
}

function outerFirst(rules: readonly MountRule[]): readonly MountRule[] {
  return [...rules].sort((a, b) => depth(pathOf(a)) - depth(pathOf(b)));
}

function depth(path: string): number {
  return path.split("/").filter(Boolean).length;
}
