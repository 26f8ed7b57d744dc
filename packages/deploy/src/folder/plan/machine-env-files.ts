/**
 * Applies or names the edits of env files with absolute paths. A machine reads those when a unit starts, so
 * a unit has missed an edit exactly if its file is newer than its start.
 */

import type { Stats } from "node:fs";
import { stat } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { ClientError } from "@flotilla/client";
import { harmless } from "@flotilla/client/internal";
import { expandSpecifiers } from "@flotilla/units";
import type { DeployContext } from "../../context.js";
import { localMachine } from "../../data/local-machine.js";
import { DIRECTORIES } from "../compiler/directories.js";
import type { Draft } from "../compiler/draft.js";
import { contentOf, draftsOf, type Folder } from "../compiler/folder.js";
import { isJob } from "../compiler/graph.js";
import { type Deployed, type DeployedUnit, SECTION } from "./deployed.js";

/** It holds the time of the last edit that a deployment has applied. A digest would expose a weak password. */
const KEY = "EnvFileEdited";

/** A running unit, and an env file that it may have missed an edit of. */
interface Finding {
  readonly unit: string;
  readonly path: string;
  /** The time of the edit in milliseconds since the epoch, if there certainly was one. */
  readonly editedAt?: number;
}

/** Names the env files that were edited or cannot be checked. With `replace`, an edit changes its units' text. */
export async function applyMachineEnvFiles(
  context: DeployContext,
  folder: Folder,
  deployed: Deployed,
  { replace }: { readonly replace: boolean },
): Promise<void> {
  const unchecked = new Map<string, Set<string>>();
  for (const unit of folder.units) {
    const doubts: Finding[] = [];
    for (const draft of draftsOf(unit)) {
      const findings = await findEdits(context, folder, runningFrom(draft, deployed));
      const edits = replace ? findings.flatMap(({ editedAt }) => editedAt ?? []) : [];
      const known = deployed.get(draft.name.name)?.draft.value(SECTION, KEY);
      const stamp = edits.length > 0 ? new Date(Math.max(...edits)).toISOString() : known;
      if (stamp !== undefined) draft.add(SECTION, KEY, stamp);

      for (const { path, unit: name } of findings.filter(({ editedAt }) => editedAt)) {
        const message = `${path} was edited after ${name} started`;
        const hint = `flotilla restart ${name} applies it`;
        await context.report({ type: "note", message, ...(!replace && { hint }) });
      }
      doubts.push(...findings.filter(({ editedAt }) => editedAt === undefined));
    }

    // A unit with a new text restarts, and so reads its files.
    if (contentOf(unit) !== deployed.get(unit.name.name)?.source) continue;
    for (const { path, unit: name } of doubts) {
      unchecked.getOrInsert(path, new Set()).add(name);
    }
  }

  for (const [path, units] of unchecked) {
    context.warn({
      code: "folder",
      message: harmless(`cannot tell whether ${path} was edited, so no edit of it applies`),
      hint: `if it was, run flotilla restart ${[...units].join(" ")}`,
    });
  }
}

/** Returns the running units that have a draft's text: itself, or the scaled instances of a template. */
function runningFrom(draft: Draft, deployed: Deployed): DeployedUnit[] {
  const { name } = draft.name;
  const isScaled = (unit: Draft): boolean =>
    unit.name.template === name && unit.value(SECTION, "Template") !== undefined;
  return [...deployed.values()].filter(
    (unit) =>
      (unit.name === name || isScaled(unit.draft)) &&
      unit.desired !== "inactive" &&
      !isJob(unit.draft),
  );
}

async function findEdits(
  { api }: DeployContext,
  { directory }: Folder,
  units: readonly DeployedUnit[],
): Promise<Finding[]> {
  const findings: Finding[] = [];
  for (const { name: unit, draft, run } of units) {
    const paths = envFilesOf(draft);
    if (paths.length === 0) continue;

    const here = await localMachine(api, await api.machines(), resolve(directory));
    const reports = await api.status(unit).catch(ifUnanswered);
    if (reports.length === 0 && run?.type === "running") {
      findings.push(...paths.map((path) => ({ unit, path })));
    }
    for (const { machine, changedAt } of reports.filter(({ active }) => active === "active")) {
      for (const path of paths) {
        const edit = machine === here?.id ? await editSince(path, changedAt) : "unknown";
        if (edit === "unknown") findings.push({ unit, path });
        else if (edit !== "none") findings.push({ unit, path, editedAt: edit });
      }
    }
  }
  return findings;
}

/** The unit has no machine, or that does not respond. */
function ifUnanswered(error: unknown): [] {
  if (!ClientError.is(error)) throw error;
  return [];
}

/** A deployed unit has only paths of the machine, because its relative files have become a secret. */
function envFilesOf(draft: Draft): string[] {
  const ofService = draft.lines("Service", "EnvironmentFile").map(({ value }) => value);
  const ofContainer = draft.quadletSection ? draft.model()?.container?.environmentFiles : [];
  return [...ofService, ...(ofContainer ?? [])].map(
    (path) => expandSpecifiers(path.replace(/^-/, ""), draft.name, DIRECTORIES).text,
  );
}

/** Returns the time of a local file's edit, if that came after `startedAt`. */
async function editSince(path: string, startedAt: number): Promise<number | "none" | "unknown"> {
  // Only the machine resolves a pattern or the other specifiers.
  if (/[%*?[$]/.test(path)) return "unknown";
  const statOf = (one: string): Promise<Stats | undefined> => stat(one).catch(() => undefined);

  const file = await statOf(path);
  if (file !== undefined && Math.floor(file.mtimeMs) > startedAt) return Math.floor(file.mtimeMs);
  // A file may have been replaced by an older one, or deleted. A new mode looks the same.
  const changed = file ?? (await statOf(dirname(path)));
  return changed === undefined || Math.floor(changed.ctimeMs) > startedAt ? "unknown" : "none";
}
