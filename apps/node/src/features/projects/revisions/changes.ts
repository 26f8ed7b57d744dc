import {
  type RevisionChanges,
  type ServiceChange,
  type SettingChange,
  splitPins,
} from "@flotilla/client";
import { isOneOf } from "@flotilla/internal";
import { parseUnitFile, splitWords } from "@flotilla/units";
import { NodeError } from "../../../errors.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { UnitGroup } from "./deployed-state.js";
import type { StoredRevision } from "./revision-log.js";

/** The values of each setting, by service. */
type Settings = Map<string, Map<string, string[]>>;

/** Names that suggest a credential, also if its value was written into the Compose file. */
const SECRET_NAME = /pass|pwd|secret|token|key|credential|auth|salt|dsn|private/i;
/** The password in a URL, and the value of an option or variable with such a name in a command. */
const EMBEDDED = [
  /(:\/\/[^\s/:@]*:)[^\s/]+(?=@)/g,
  /((?:(?:pass|pwd|secret|token|key)[\w-]{0,16}=|-[\w-]{0,16}(?:pass|secret|token)[\w-]{0,16}"? +))(?:"[^"]*"|'[^']*'|[^\s"']+)/gi,
];
const HIDDEN = "[hidden]";
/** The secret that Compose makes of the values from outside the file. */
const VARIABLES = "Variables from env_file or interpolation";

/** Compares two of a project's revisions, setting by setting. The result has no secret's value. */
export function compareRevisions(
  project: string,
  kept: readonly Pick<StoredRevision, "revision" | "groups">[],
  from: number | undefined,
  to: number = kept.at(-1)?.revision ?? 1,
): RevisionChanges {
  const groupsOf = (number: number): readonly UnitGroup[] =>
    number === 0 ? [] : groupsOfRevision(project, kept, number);
  const first = from ?? kept.findLast(({ revision }) => revision < to)?.revision ?? 0;
  return { from: first, to, services: changesBetween(groupsOf(first), groupsOf(to)) };
}

/** Returns the units of a kept revision. Throws NodeError if there is none with that number. */
export function groupsOfRevision(
  project: string,
  kept: readonly Pick<StoredRevision, "revision" | "groups">[],
  number: number,
): readonly UnitGroup[] {
  const groups = kept.find(({ revision }) => revision === number)?.groups;
  if (groups !== undefined) return groups;
  throw new NodeError("not-found", `project ${project} has no revision ${number}`, {
    hint: `flotilla compose -p ${project} history lists the revisions that are kept`,
  });
}

function changesBetween(from: readonly UnitGroup[], to: readonly UnitGroup[]): ServiceChange[] {
  const [before, after] = [settingsOf(from), settingsOf(to)];
  return keysOf(before, after).flatMap((service): ServiceChange | [] => {
    const [old, now] = [before.get(service), after.get(service)];
    const settings = keysOf(old, now).flatMap((key) => compare(key, old?.get(key), now?.get(key)));
    const change = old === undefined ? "added" : now === undefined ? "removed" : "changed";
    return settings.length === 0 ? [] : { service, change, settings };
  });
}

/** The keys of [X-Compose] that do not change the container. */
const BOOKKEEPING = ["AutoUpdate", "Format", "Home", "Project", "Service"];

function keysOf(...maps: (ReadonlyMap<string, unknown> | undefined)[]): string[] {
  return [...new Set(maps.flatMap((map) => [...(map?.keys() ?? [])]))].sort();
}

function compare(key: string, before: string[] = [], after: string[] = []): SettingChange[] {
  if (before.join("\n") === after.join("\n")) return [];
  const name = /^(?:Environment|Label|Annotation) (.*)/.exec(key)?.[1] ?? "";
  const isHidden = SECRET_NAME.test(name) || key === VARIABLES || /SetCredential/i.test(key);
  const shown = (values: string[]): string[] =>
    values.map((value) =>
      isHidden ? HIDDEN : EMBEDDED.reduce((text, one) => text.replace(one, `$1${HIDDEN}`), value),
    );
  // Of a list, only the entries that differ are of interest, unless they were just reordered.
  const removed = before.filter((value) => !after.includes(value));
  const added = after.filter((value) => !before.includes(value));
  const isReordered = removed.length + added.length === 0;
  const [old, now] = isReordered ? [before, after] : [removed, added];
  return [{ key, before: shown(old), after: shown(now) }];
}

function settingsOf(groups: readonly UnitGroup[]): Settings {
  const all: Settings = new Map();
  const add = (service: string, key: string, value: string): void => {
    const own = all.get(service) ?? new Map<string, string[]>();
    all.set(service, own.set(key, [...(own.get(key) ?? []), value]));
  };
  for (const { name, service, content, units, isAutoscaled } of groups) {
    const { source, pins } = splitPins(content);
    const containers = parseUnit(name, content).model?.pod?.containers ?? [];
    for (const text of [source, ...containers.map((one) => one.content)]) {
      const file = parseUnitFile(text);
      const owner = file.values("X-Compose", "Service").at(-1) ?? service;
      for (const { name: section, assignments } of file.sections) {
        if (section.startsWith("X-Pod")) continue;
        for (const { key, value } of assignments) {
          if (section === "X-Compose" && BOOKKEEPING.includes(key)) continue;
          for (const entry of entriesOf(section, key, value)) add(owner, ...entry);
        }
      }
    }
    for (const [reference, version] of Object.entries(pins)) {
      const [kind, resource] = reference.split(/:(.*)/);
      if (kind === "image") add(service, "Image digest", version);
      // Compose's own files get another name with each value, so their `Secret=` line differs.
      else if ((kind === "secret" || kind === "config") && !resource?.startsWith("compose.")) {
        add(service, `Version of ${kind} ${resource}`, version.split("-", 1)[0] ?? "");
      }
    }
    if (name.includes("@.")) {
      add(service, "Replicas", isAutoscaled ? "autoscaled" : `${Object.keys(units).length}`);
    }
  }
  return all;
}

/** Each variable and label is a setting of its own. */
function entriesOf(section: string, key: string, value: string): [string, string][] {
  if (key === "Secret" && /^compose\..*,type=variables$/.test(value)) return [[VARIABLES, value]];
  if (!isOneOf(key, ["Environment", "Label", "Annotation"])) {
    return [[isOneOf(section, ["Container", "X-Flotilla"]) ? key : `${section}.${key}`, value]];
  }
  try {
    return splitWords(value).map((word) => {
      const [name, text = ""] = word.split(/=(.*)/s);
      return [`${key} ${name}`, text];
    });
  } catch {
    return [[key, HIDDEN]];
  }
}
