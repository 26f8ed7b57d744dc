import type { RequestOp } from "@flotilla/kv";
import { NodeError } from "../../errors.js";
import { encodeRecord } from "../../state/records.js";
import { deleteOp, putOp } from "../../state/writes/registry.js";
import type { RevisionLog, RevisionLogOptions } from "./revisions/revision-log.js";

/** What another feature keeps under a project's name. A later project of that name must not get it. */
export interface ProjectLeftovers {
  /** Throws NodeError to refuse the removal, before anything is deleted. */
  check?(project: string): Promise<void>;
  remove(project: string): Promise<void>;
}

/** The parts of the daemon that {@link removeProject} uses. */
export interface RemovalOptions extends RevisionLogOptions {
  readonly revisions: RevisionLog;
  readonly leftovers?: readonly ProjectLeftovers[];
}

/** Returns the error for a project that cannot be removed yet. */
export function cannotRemove(project: string, cause: string, hint: string): NodeError {
  return new NodeError("project-conflict", `cannot remove project ${project}: ${cause}`, { hint });
}

/** Removes a project and revokes its readers. Its volumes, secrets and images stay, without an owner. */
export async function removeProject(name: string, options: RemovalOptions): Promise<void> {
  const { view, writer, revisions, leftovers = [] } = options;
  await view.refresh();
  await writer.update(name, async () => {
    refuseUnits(name, options);
    const revocations = revokeCredentials(name, options);
    for (const one of leftovers) await one.check?.(name);
    for (const one of leftovers) await one.remove(name);
    await writer.commit(revocations.map((op) => ({ compare: [], success: [op] })));
    const declaration = deleteOp(options.keys.of("declaration", name));
    return { record: undefined, also: [declaration, ...revisions.deletions(name)] };
  });
  await writer.release(writer.owned(name));
}

function refuseUnits(project: string, { view, models, ownership }: RemovalOptions): void {
  const services = [...view.units].map(([unit, { value }]) => models.get(unit, value).compose);
  const service = services.find((one) => one?.project === project)?.service;
  if (service !== undefined) {
    const hint = `flotilla compose -p ${project} down`;
    throw cannotRemove(project, `it has the service ${service}`, hint);
  }
  const unit = [...view.units.keys()].find((one) => ownership.ownerOf("unit", one) === project);
  if (unit !== undefined) {
    throw cannotRemove(project, `it has the unit ${unit}`, `flotilla destroy ${unit}`);
  }
  // These grants end with the project, and that would stop the containers that use them.
  for (const [other, { value }] of view.records.project) {
    for (const kind of other === project ? [] : (["volume", "network"] as const)) {
      const name = value.grants[`${kind}s`].find((one) => ownership.ownerOf(kind, one) === project);
      if (name === undefined) continue;
      const hint = `flotilla project revoke ${other} --${kind} ${name}`;
      throw cannotRemove(project, `its ${kind} ${name} is granted to project ${other}`, hint);
    }
  }
}

/** A job that could deploy would create the project again, so its credential refuses the removal. */
function revokeCredentials(project: string, { view, keys }: RemovalOptions): RequestOp[] {
  const isValid = (one: { project?: string; revoked?: boolean; expiresAt?: number }): boolean =>
    one.project === project && !one.revoked && (one.expiresAt ?? Infinity) > Date.now();
  const tokens = [...view.tokens].filter(([, { value }]) => isValid(value));
  const contexts = [...view.records.client].filter(([, { value }]) => isValid(value));
  // A dashboard login is deleted with the rest. Only the credential that made it refuses the removal.
  const makers = { token: tokens.filter(([, { value }]) => !value.login), context: contexts };
  const deployers = Object.entries(makers).flatMap(([kind, all]) => {
    const names = all.flatMap(([, { value }]) => (value.role === "deploy" ? value.name : []));
    return names.length === 0 ? [] : { kind, names: [...new Set(names)].sort() };
  });
  if (deployers.length > 0) {
    const who = deployers.flatMap(({ kind, names }) => names.map((name) => `the ${kind} ${name}`));
    const commands = deployers.map(
      ({ kind, names }) => `flotilla ${kind} revoke ${names.join(" ")}`,
    );
    throw cannotRemove(project, `${who.join(", ")} can deploy to it`, commands.join("; "));
  }
  return [
    ...tokens.map(([id]) => deleteOp(keys.token(id))),
    ...contexts.map(([id, { value }]) =>
      putOp(keys.of("client", id), encodeRecord("client", { ...value, revoked: true })),
    ),
  ];
}
