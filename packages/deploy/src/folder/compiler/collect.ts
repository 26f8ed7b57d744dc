/** Finds the units of a folder, and does what `systemctl enable` would do for each of its files. */

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { SERVICES_MAX } from "@flotilla/internal";
import { BUILTIN_TARGETS } from "@flotilla/units/internal";
import { DeployError } from "../../errors.js";
import type { Draft } from "./draft.js";
import {
  HANDLERS,
  INSTALLS,
  linksOf,
  PULLS,
  podOf,
  resolveNames,
  rewriteWords,
  unitOfWord,
} from "./links.js";
import { isDirectory } from "./listing.js";
import { type Sources, splitInstance, withInstance } from "./sources.js";

/** The links that may start an instance, which must therefore exist. */
const CREATES = [...PULLS, ...HANDLERS, "Triggers"];

/** The result of {@link collectUnits}. */
export interface Collected {
  /** The units and templates, by name. */
  readonly drafts: Map<string, Draft>;
  /** The units that a target of the boot wants. */
  readonly enabled: Set<string>;
}

interface Collection extends Collected {
  readonly sources: Sources;
}

/** Reads each file, and each instance that a file names. */
export function collectUnits(sources: Sources): Collected {
  const collection: Collection = { sources, drafts: new Map(), enabled: new Set() };
  const files = sources.names().flatMap((name) => include(collection, name) ?? []);
  for (const draft of files) enable(collection, draft);
  for (const directory of sources.tree.own) readLinkDirectories(collection, directory);

  // The iteration also visits the instances that it adds.
  for (const draft of collection.drafts.values()) {
    if (draft.name.isTemplate) continue;
    dropOwnHandlers(draft);
    for (const { kind, unit } of linksOf(draft)) {
      if (CREATES.includes(kind)) include(collection, unit);
    }
    const { template, instance = "" } = draft.name;
    const containers = files.filter((file) => template !== undefined && podOf(file) === template);
    for (const { name } of containers) include(collection, withInstance(name.name, instance));
  }

  // A machine would apply these lines again, and so run a job twice. It must not for mere instances.
  for (const draft of collection.drafts.values()) {
    const lines = draft.lines("Install").filter(({ key }) => Object.hasOwn(INSTALLS, key));
    for (const line of lines) {
      const isApplied = (word: string): boolean => collection.drafts.has(unitOfWord(draft, word));
      rewriteWords(draft, line, (word) => (isApplied(word) ? undefined : word));
    }
  }
  return collection;
}

/** Returns a unit of the folder, which it reads if necessary. */
function include({ sources, drafts }: Collection, name: string): Draft | undefined {
  if (drafts.has(name)) return drafts.get(name);
  const draft = sources.open(name);
  if (draft === undefined) return undefined;
  if (drafts.size === SERVICES_MAX) {
    throw new DeployError(
      "bad-unit",
      `${sources.tree.directory} has more than ${SERVICES_MAX} units, such as ${name}`,
      {
        hint: "split the folder, or look for templates that name each other's instances",
      },
    );
  }
  resolveNames(draft, sources);
  drafts.set(name, draft);
  return draft;
}

/** Applies a file's [Install] section. That of a template is for its DefaultInstance=. */
function enable(collection: Collection, file: Draft): void {
  const instance = file.value("Install", "DefaultInstance") ?? "";
  const draft = include(collection, withInstance(file.name.name, instance));
  if (draft === undefined || draft.name.isTemplate) return;

  for (const { kind, unit, line } of linksOf(draft)) {
    const dependency = INSTALLS[kind];
    if (dependency === undefined || link(collection, unit, dependency, draft)) continue;
    const message = `${kind}=${unit} does not enable the unit: the folder has no ${unit}.`;
    draft.warn(line, "no-effect", message, "Add that file, or write WantedBy=default.target.");
  }
}

/** Applies directories such as `shop.target.wants`. */
function readLinkDirectories(collection: Collection, directory: string): void {
  const { sources } = collection;
  for (const entry of readdirSync(directory).sort()) {
    const dependency = Object.values(INSTALLS).find((key) =>
      entry.endsWith(`.${key.toLowerCase()}`),
    );
    const path = join(directory, entry);
    if (dependency === undefined || !isDirectory(path)) continue;

    const owner = sources.unitOf(entry.slice(0, entry.lastIndexOf(".")));
    for (const name of readdirSync(path).sort()) {
      const wanted = include(collection, sources.unitOf(name));
      if (wanted?.name.isTemplate === false) link(collection, owner, dependency, wanted);
    }
  }
}

/** Makes `owner` pull a unit in. Returns false if it is neither in the folder nor a target of the boot. */
function link(collection: Collection, owner: string, dependency: string, wanted: Draft): boolean {
  const { name } = wanted.name;
  const draft = include(collection, owner);
  draft?.add("Unit", dependency, name);
  if (BUILTIN_TARGETS.has(owner)) collection.enabled.add(name);
  return draft !== undefined || BUILTIN_TARGETS.has(owner);
}

/** A drop-in for all services also reaches their handler. As in systemd, that is not its own handler. */
function dropOwnHandlers(draft: Draft): void {
  const { name, template = name } = draft.name;
  for (const line of draft.lines("Unit").filter(({ key }) => HANDLERS.includes(key))) {
    rewriteWords(draft, line, (word) => (splitInstance(word)[0] === template ? undefined : word));
  }
}
