import { type Client, ClientError, type UnitDetail, type UnitInfo } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import type { UnitArgument } from "@flotilla/deploy/internal/units";
import {
  dropInOwner,
  hasContainerSection,
  instanceDropIns,
  readTemplateFile,
  withDropIns,
} from "@flotilla/deploy/internal/units";
import { parseUnitName } from "@flotilla/units";
import { CliError } from "../errors.js";

/** The units at the time of a command's first question. `scale` asks once for each instance. */
const listed = new WeakMap<Client, Promise<readonly UnitInfo[]>>();

/**
 * Returns the file for a new instance: the cluster's template, or else the local one. The result
 * keeps existing pins, so that all instances run the same image even if its tag has moved.
 */
export async function instanceContent(api: Client, unit: UnitArgument): Promise<string> {
  const { name, template } = unit.name;
  if (template !== undefined) {
    const stored = await findTemplateSource(api, template);
    if (stored !== undefined) {
      const owner = dropInOwner(unit, hasContainerSection(stored.content));
      return withDropIns(name, stored.content, instanceDropIns(owner));
    }
    const local = readTemplateFile(unit);
    if (local !== undefined) return withSiblingPins(api, template, local);
  }
  const also = template === undefined ? "" : `, nor is its template ${template}`;
  throw new CliError(`unit ${name} is neither in the cluster nor a file at ${unit.path}${also}`, {
    code: "unknown-unit",
    hint: "give the path of its unit file",
  });
}

/**
 * Returns the unit whose file new instances get. That is the template, unless a failed update has left its
 * version on an instance: the template's earlier image must not start on that data.
 */
export async function findTemplateSource(
  api: Client,
  template: string,
): Promise<UnitDetail | undefined> {
  const rollout = await api.rollout(template).catch(ifNone);
  const isKept = rollout?.phase === "failed" && rollout.failure?.newerData !== undefined;
  const kept = isKept ? rollout.units.find(({ updated }) => updated) : undefined;
  return api.findUnit(kept?.name ?? template);
}

/** A limited credential is refused the rollout of a template that its project does not have. */
function ifNone(error: unknown): undefined {
  if (ClientError.is(error) && (error.status === 404 || error.status === 403)) return undefined;
  throw error;
}

async function withSiblingPins(api: Client, template: string, local: string): Promise<string> {
  if (!/\[(?:Container|Pod)\]/.test(local)) return local;
  const units = listed.get(api) ?? api.units();
  listed.set(api, units);
  const sibling = (await units).find(({ name }) => parseUnitName(name).template === template);
  const content = sibling && (await api.findUnit(sibling.name))?.content;
  return content !== undefined && splitPins(content).source === local ? content : local;
}
