import type { RevisionChanges, ServiceChange, SettingChange } from "@flotilla/client";
import { HIDDEN } from "@flotilla/client/internal";
import { isOneOf } from "@flotilla/internal";
import { splitWords } from "@flotilla/units";
import { containersIn, formatSetting, serviceIn } from "@flotilla/units/internal";
import { shownLines } from "../../../api/auth/readers/index.js";
import { NodeError } from "../../../errors.js";
import type { UnitGroup } from "./deployed-state.js";
import type { StoredRevision } from "./records.js";

/** One value of a setting, and the text that the caller gets for it. */
interface Value {
  readonly real: string;
  readonly shown: string;
}

/** The values of each setting, by service. */
type Settings = Map<string, Map<string, Value[]>>;

/** Selects two revisions. */
export interface Comparison {
  readonly from?: number | undefined;
  readonly to?: number | undefined;
  /** Hides each value that the role `read` does not see in a unit's file. */
  readonly isForReader?: boolean;
}

/** Names that suggest a credential, also if its value was written into the Compose file. */
const SECRET_NAME = /pass|pwd|secret|token|key|credential|auth|salt|dsn|private/i;
/** The password in a URL, and the value of an option or variable with such a name in a command. */
const EMBEDDED = [
  /(:\/\/[^\s/:@]*:)[^\s/]+(?=@)/g,
  /((?:(?:pass|pwd|secret|token|key)[\w-]{0,16}=|-[\w-]{0,16}(?:pass|secret|token)[\w-]{0,16}"? +))(?:"[^"]*"|'[^']*'|[^\s"']+)/gi,
];
/** The secret that Compose makes of the values from outside the file. */
const VARIABLES = "Variables from env_file or interpolation";

/** Compares two of a project's revisions, setting by setting. The result has no secret's value. */
export function compareRevisions(
  project: string,
  kept: readonly Pick<StoredRevision, "revision" | "groups">[],
  { from, to = kept.at(-1)?.revision ?? 1, isForReader = false }: Comparison = {},
): RevisionChanges {
  const settingsAt = (number: number): Settings =>
    settingsOf(number === 0 ? [] : groupsOfRevision(project, kept, number), isForReader);
  const first = from ?? kept.findLast(({ revision }) => revision < to)?.revision ?? 0;
  return { from: first, to, services: changesBetween(settingsAt(first), settingsAt(to)) };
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

function changesBetween(before: Settings, after: Settings): ServiceChange[] {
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

function compare(key: string, before: Value[] = [], after: Value[] = []): SettingChange[] {
  const [oldTexts, newTexts] = [before.map(({ real }) => real), after.map(({ real }) => real)];
  if (oldTexts.join("\n") === newTexts.join("\n")) return [];
  const name = /^(?:Environment|Label|Annotation) (.*)/.exec(key)?.[1] ?? "";
  const isHidden = SECRET_NAME.test(name) || key === VARIABLES || /SetCredential/i.test(key);
  const textsOf = (values: Value[]): string[] =>
    values.map(({ shown }) =>
      isHidden ? HIDDEN : EMBEDDED.reduce((text, one) => text.replace(one, `$1${HIDDEN}`), shown),
    );
  // Of a list, only the entries that differ are of interest, unless they were just reordered.
  const removed = before.filter(({ real }) => !newTexts.includes(real));
  const added = after.filter(({ real }) => !oldTexts.includes(real));
  const isReordered = removed.length + added.length === 0;
  const [old, now] = isReordered ? [before, after] : [removed, added];
  return [{ key, before: textsOf(old), after: textsOf(now) }];
}

function settingsOf(groups: readonly UnitGroup[], isForReader: boolean): Settings {
  const all: Settings = new Map();
  const add = (service: string, key: string, real: string, shown: string = real): void => {
    all.getOrInsert(service, new Map()).getOrInsert(key, []).push({ real, shown });
  };
  for (const { name, service, definition, units, isAutoscaled } of groups) {
    for (const file of [definition, ...containersIn(definition).values()]) {
      const owner = serviceIn(file) ?? service;
      const own = file.sections.filter(({ container }) => container === undefined);
      for (const { section, entries } of own) {
        for (const setting of entries.flatMap((entry) => entry.setting ?? [])) {
          const [key, value] = formatSetting(setting);
          if (section === "X-Compose" && BOOKKEEPING.includes(key)) continue;
          const shown = isForReader ? readerEntriesOf : entriesOf;
          for (const entry of shown(section, key, value)) add(owner, ...entry);
        }
      }
    }
    for (const [reference, version] of Object.entries(definition.pins)) {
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

type Entry = [setting: string, real: string, shown?: string];

/** Each variable and label is a setting of its own. */
function entriesOf(section: string, key: string, value: string): Entry[] {
  if (key === "Secret" && /^compose\..*,type=variables$/.test(value)) return [[VARIABLES, value]];
  if (!isOneOf(key, ["Environment", "Label", "Annotation"])) {
    return [[isOneOf(section, ["Container", "X-Flotilla"]) ? key : `${section}.${key}`, value]];
  }
  try {
    return splitWords(value).map((word): Entry => {
      const [name, text] = word.split(/=(.*)/s);
      // A word without a name is usually the rest of a value that lacks its quotes.
      return text === undefined ? [key, word, HIDDEN] : [`${key} ${name}`, text];
    });
  } catch {
    return [[key, value, HIDDEN]];
  }
}

/** A reader learns that a hidden setting has changed, and nothing of a line that its file lacks. */
function readerEntriesOf(section: string, key: string, value: string): Entry[] {
  const [line] = shownLines(section, key, value);
  if (line === undefined) return [];
  const entries = entriesOf(section, key, value);
  if (line === `${key}=${value}`) return entries;
  return entries.map(([setting, real]) => [setting, real, HIDDEN]);
}
