import { mountsOfPath, serviceNameOf } from "@flotilla/units";
import type { Draft, Line } from "./draft.js";
import { type Sources, withInstance } from "./sources.js";

/** One unit's reference to another. */
export interface Link {
  /** The key, such as `Wants`. `Triggers` stands for the unit of a timer, socket, path or automount. */
  readonly kind: string;
  readonly unit: string;
  readonly line?: Line;
}

/** The links by which a unit's start also starts the other. */
export const PULLS: readonly string[] = ["Wants", "Requires", "BindsTo", "Upholds"];
/** The links by which a unit stops with the other. */
export const STOPS_WITH: readonly string[] = [
  "Requires",
  "Requisite",
  "BindsTo",
  "PartOf",
  "StopPropagatedFrom",
];
export const HANDLERS: readonly string[] = ["OnFailure", "OnSuccess"];
/** The keys of [Install], each with the dependency that it gives the unit that it names. */
export const INSTALLS: Readonly<Record<string, string>> = {
  WantedBy: "Wants",
  RequiredBy: "Requires",
  UpheldBy: "Upholds",
};

/** The keys whose values are units, by section. */
const KEYS: Readonly<Record<string, readonly string[]>> = {
  Unit: [
    ...PULLS,
    ...STOPS_WITH,
    ...HANDLERS,
    "After",
    "Before",
    "Conflicts",
    "JoinsNamespaceOf",
    "PropagatesReloadTo",
    "PropagatesStopTo",
    "ReloadPropagatedFrom",
  ],
  Install: Object.keys(INSTALLS),
  Service: ["Slice", "Sockets"],
  Timer: ["Unit"],
  Path: ["Unit"],
  Socket: ["Service"],
  "X-Fleet": ["MachineOf"],
};

function linkLines(draft: Draft): Line[] {
  return Object.entries(KEYS).flatMap(([section, keys]) =>
    draft.lines(section).filter(({ key }) => keys.includes(key)),
  );
}

/** Returns the unit that a word means. As in systemd, a template gets the instance or the prefix. */
export function unitOfWord(draft: Draft, word: string): string {
  return withInstance(draft.expand(word), draft.name.instance ?? draft.name.prefix);
}

/** Replaces the words of a line, and removes the line if none is left. */
export function rewriteWords(
  draft: Draft,
  line: Line,
  rewrite: (word: string) => string | undefined,
): void {
  const words = line.value.split(/\s+/).flatMap((word) => rewrite(word) ?? []);
  if (words.length === 0) draft.remove(line);
  else line.value = words.join(" ");
}

/** Makes a unit's references name the cluster's units, instead of Quadlet files and aliases. */
export function resolveNames(draft: Draft, sources: Sources): void {
  for (const line of linkLines(draft)) {
    rewriteWords(draft, line, (word) => {
      const meant = draft.name.isTemplate ? word : draft.expand(word);
      return sources.isResource(meant) ? undefined : sources.unitOf(meant);
    });
  }
}

/** Lists the units that a unit names, or depends on implicitly. */
export function linksOf(draft: Draft): Link[] {
  const written = linkLines(draft).flatMap((line) =>
    line.value
      .split(/\s+/)
      .map((word) => ({ kind: line.key, unit: unitOfWord(draft, word), line })),
  );
  const pod = podOf(draft);
  const mounts = draft
    .lines("Unit", "RequiresMountsFor")
    .flatMap(({ value }) => draft.expand(value).split(/\s+/))
    .flatMap((path) => (path.startsWith("/") ? mountsOfPath(path) : []));
  const needed = [...mounts, ...(pod ? [pod] : [])];
  const triggered = triggeredBy(draft);
  return [
    ...written,
    ...needed.flatMap((unit) => ["Requires", "After"].map((kind) => ({ kind, unit }))),
    ...(triggered ? [{ kind: "Triggers", unit: triggered }] : []),
  ];
}

/** Returns the unit of a container's pod. */
export function podOf(draft: Draft): string | undefined {
  const file = draft.value("Container", "Pod");
  return file && serviceNameOf(withInstance(draft.expand(file), draft.name.instance ?? ""));
}

function triggeredBy(draft: Draft): string | undefined {
  const { name, type } = draft.name;
  if (type === "automount") return name.replace(/automount$/, "mount");
  if (type !== "timer" && type !== "path" && type !== "socket") return undefined;

  const { timer, path, socket } = draft.model() ?? {};
  return timer?.unit ?? path?.unit ?? socket?.service;
}
