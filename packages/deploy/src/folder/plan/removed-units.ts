/** Checks that nothing depends on the units that a deployment removes, before any of them stops. */
import { harmless } from "@flotilla/client/internal";
import { type Diagnostic, formatDiagnostic, serviceNameOf } from "@flotilla/units";
import type { DeployContext } from "../../context.js";
import { DeployError } from "../../errors.js";
import type { Draft, Line } from "../compiler/draft.js";
import { draftsOf, type Folder } from "../compiler/folder.js";
import { HANDLERS, type Link, linksOf } from "../compiler/links.js";
import { splitInstance } from "../compiler/sources.js";
import { type Deployed, readUnits, SECTION } from "./deployed.js";

/** The links without whose other unit a unit stops, or cannot do its work. */
const NEEDS = ["Requires", "BindsTo", "Requisite", "MachineOf", "Triggers", "Sockets"];
/** The links that only lose their effect. */
const WISHES = ["Wants", "Upholds", "PartOf", ...HANDLERS];

/** Throws if a unit of the folder or of the cluster needs one that the folder no longer defines. */
export async function refuseBrokenDependencies(
  { api, warn }: DeployContext,
  folder: Folder,
  deployed: Deployed,
): Promise<void> {
  const drafts = folder.units.flatMap(draftsOf);
  const removed = removedUnits(drafts, deployed);
  if (removed.size === 0) return;

  // A unit that is only submitted does not run, and may be meant for another time.
  const outside = (await api.units()).filter(
    ({ name, desired, compose }) => !deployed.has(name) && !compose && desired !== "inactive",
  );
  const others = await readUnits(
    api,
    outside.map(({ name }) => name).filter((name) => !drafts.some((own) => own.name.name === name)),
  );
  const problems = [
    ...drafts.flatMap((draft) => brokenLinks(draft, removed, hintInFolder)),
    ...[...others.values()].flatMap(({ draft }) => brokenLinks(draft, removed, hintOutside)),
  ];

  const errors = problems.filter(({ severity }) => severity === "error");
  if (errors.length === 0) {
    for (const text of new Set(problems.map((problem) => formatDiagnostic(problem))))
      warn({ code: "unit-file", message: harmless(text) });
    return;
  }
  throw new DeployError(
    "bad-unit",
    `cannot deploy ${folder.directory}: it removes units that others need`,
    {
      details: errors.flatMap((error) => formatDiagnostic(error).split("\n")),
    },
  );
}

/** Returns the file that each removed unit came from. A scaled instance stays as long as its template. */
function removedUnits(drafts: readonly Draft[], deployed: Deployed): Map<string, string> {
  const defined = new Set(drafts.map(({ name }) => name.name));
  const removed = new Map<string, string>();
  for (const { name, draft } of deployed.values()) {
    const isScaled = draft.value(SECTION, "Template") && defined.has(draft.name.template ?? "");
    if (!defined.has(name) && !isScaled) removed.set(name, draft.value(SECTION, "File") ?? name);
  }
  return removed;
}

function brokenLinks(
  draft: Draft,
  removed: ReadonlyMap<string, string>,
  hintOf: (draft: Draft, file: string) => string,
): Diagnostic[] {
  return linksOf(draft).flatMap((link): Diagnostic[] => {
    const unit = serviceNameOf(link.unit);
    const file = removed.get(unit) ?? removed.get(splitInstance(unit)[0]);
    const isNeeded = NEEDS.includes(link.kind);
    if (file === undefined || !(isNeeded || WISHES.includes(link.kind))) return [];

    const subject = link.kind === "Triggers" ? `${draft.name.name} starts` : `${link.kind}= names`;
    return [
      {
        severity: isNeeded ? "error" : "warning",
        code: "removed-unit",
        message: `${subject} ${unit}, which this deployment removes.`,
        hint: hintOf(draft, file),
        ...draft.placeOf(lineOf(draft, link)),
      },
    ];
  });
}

/** An implicit link may still follow from a line. */
function lineOf(draft: Draft, { kind, line }: Link): Line | undefined {
  if (line !== undefined) return line;
  if (kind !== "Triggers") return draft.lines("Unit", "RequiresMountsFor").at(-1);
  const [named] = [
    ...draft.lines("Timer", "Unit"),
    ...draft.lines("Path", "Unit"),
    ...draft.lines("Socket", "Service"),
  ];
  return named;
}

function hintInFolder(_: Draft, file: string): string {
  return `If you have renamed ${file}, name the new unit here. Otherwise restore that file, or remove the dependency.`;
}

function hintOutside({ name }: Draft, file: string): string {
  return `${name.name} is not in the folder. Deploy it without this dependency or destroy it first, or restore ${file}.`;
}
