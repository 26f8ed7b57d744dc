/** Finds the dependencies that name no unit, but nearly one of the folder. Their unit would wait in vain. */

import { type Diagnostic, serviceNameOf } from "@flotilla/units";
import { closest } from "@flotilla/units/internal";
import type { DeployContext } from "../../context.js";
import type { Draft } from "../compiler/draft.js";
import { draftsOf, type Folder } from "../compiler/folder.js";
import { linksOf } from "../compiler/links.js";
import { type Deployed, findVisibleUnit } from "./deployed.js";

const NEEDS = ["Requires", "BindsTo", "Requisite"];

/** The name may be that of a unit of the machine's own systemd. So it is an error only in an edit of a unit in use. */
export async function mistypedUnits(
  { api }: DeployContext,
  folder: Folder,
  deployed: Deployed,
): Promise<Diagnostic[]> {
  const drafts = folder.units.flatMap(draftsOf);
  const defined = drafts.map(({ name }) => name.name);
  const problems: Diagnostic[] = [];
  for (const draft of drafts) {
    const before = deployed.get(draft.name.name);
    const others = defined.filter((name) => name !== draft.name.name);
    for (const { kind, unit: written, line } of linksOf(draft)) {
      const unit = serviceNameOf(written);
      const isKnown = defined.includes(unit) || deployed.has(unit) || needs(before?.draft, unit);
      const meant = line && NEEDS.includes(kind) && !isKnown ? similar(unit, others) : undefined;
      if (meant === undefined || (await findVisibleUnit(api, unit))) continue;

      const isInUse = before !== undefined && before.desired !== "inactive";
      const otherwise = isInUse
        ? `, run flotilla destroy ${before.pod ?? before.name} first`
        : ", nothing is wrong";
      problems.push({
        severity: isInUse ? "error" : "warning",
        code: "unknown-unit",
        message: `${kind}= names ${unit}, which is neither in the folder nor in the cluster.`,
        hint: `Did you mean ${meant}? If the machine's own systemd has it${otherwise}.`,
        ...draft.placeOf(line),
      });
    }
  }
  return problems;
}

function needs(draft: Draft | undefined, unit: string): boolean {
  const links = draft ? linksOf(draft) : [];
  return links.some((link) => NEEDS.includes(link.kind) && serviceNameOf(link.unit) === unit);
}

/** Compares services without their suffix, which would make all short names alike. */
function similar(unit: string, candidates: readonly string[]): string | undefined {
  const stemsOf = (names: readonly string[]): string[] =>
    names.flatMap((name) => /^([^@]+)\.service$/.exec(name)?.[1] ?? []);
  const [stem] = stemsOf([unit]);
  const found = stem && closest(stem, stemsOf(candidates));
  // `docker` is no misspelling of `docker-proxy`.
  return found && found.length <= stem.length + 2 ? `${found}.service` : undefined;
}
