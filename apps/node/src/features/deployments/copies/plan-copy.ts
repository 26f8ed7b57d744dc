import type { CopyPlan, CopyRequest, ProjectResources } from "@flotilla/client";
import { unitPrefix } from "@flotilla/internal/compose";
import type { UnitModel } from "@flotilla/units";
import type { Caller } from "../../../api/auth/caller.js";
import { NodeError } from "../../../errors.js";
import { withContainers } from "../../../state/pods.js";
import { nameOfMachine } from "../../../state/roster.js";
import { volumesOf } from "../../../state/ties.js";
import { parseUnit } from "../../../state/unit-models.js";
import { hostsOverlap } from "../../ingress/index.js";
import {
  type CopyRecord,
  importVolume,
  listData,
  ownedVolumes,
  type ProjectLeftovers,
  type Projects,
  readHost,
} from "../../projects/index.js";
import { type Fill, findCheckpoint, withFill } from "../checkpoints/index.js";
import type { PlanRequest } from "../plan/index.js";
import type { Target } from "../plan/plan-up.js";
import type { Program } from "../plan/program.js";
import { withoutEgress } from "./egress.js";
import { type CopyRules, isolate } from "./isolate.js";
import { addressesOf, COPIES_CAPABILITY, type CopySource, nameInCopy, rulesOf } from "./rules.js";

/** The parts of the daemon that copies use. */
export interface CopyOptions extends CopySource, Pick<Projects, "writer" | "revisions"> {}

/** A request, as it applies to a project that may be a copy. */
export interface CopyChange {
  readonly request: PlanRequest;
  /** The project's record as a copy, once the deployment is accepted. */
  readonly record: CopyRecord | undefined;
  readonly plan?: CopyPlan;
  readonly fill?: Fill;
}

/** Applies the rules for copies to a request. It changes nothing, and throws NodeError to refuse. */
export async function planCopy(
  project: string,
  request: PlanRequest,
  caller: Caller,
  options: CopyOptions,
): Promise<CopyChange> {
  const stored = options.ownership.copy(project);
  const known = stored && isEmptied(project, stored, options) ? undefined : stored;
  if (!("services" in request && (request.action === "up" || request.action === "rollback"))) {
    const isRemoval = request.action === "down" && request.volumes && !request.services;
    return { request, record: known && isRemoval ? { ...known, state: "removing" } : stored };
  }
  const asked = request.copy;
  if (stored && !known && !asked) throw emptiedCopy(project, stored);
  if (asked !== undefined && known?.state !== "ready")
    refuseUngranted(project, asked.from, caller, options);
  const record = asked ? await recordFor(project, request, asked, known, options) : known;
  if (record === undefined) return { request, record };
  const { from, allowEgress, expiresAt, state } = record;
  if (state === "filling") refuseUngranted(project, from, caller, options);
  const rules = rulesOf(project, record, options);
  const changes = new Map<string, readonly string[]>();
  const files: Record<string, string> = {};
  const isolated = <T extends { unit: string; content: string }>(file: T): T => {
    const content = isolate(file.unit, file.content, rules, (...note) =>
      changes.set(note[1], note),
    );
    files[file.unit] = content;
    return { ...file, content };
  };
  const rewritten = request.services.map((one) => ({
    ...isolated(one),
    ...(one.timer && { timer: isolated(one.timer) }),
  }));
  // A client may plan without services, to learn which volumes the copy gets.
  const blocksEgress = !allowEgress && request.action === "up" && rewritten.length > 0;
  const services = blocksEgress
    ? withoutEgress(project, { ...request, services: rewritten }, options)
    : rewritten;
  const fill = state === "filling" ? await fillOf(project, record, options) : undefined;
  const { volumes = {} } = fill ?? {};
  if (known === undefined) refuseUsed(project, Object.values(volumes), options);
  for (const name of fill ? unfilledVolumes(services, volumes, rules) : []) {
    changes.set(`volume ${name}`, ["create", `volume ${name}`, `${from} has no such volume`]);
  }
  return {
    request: { ...request, services, defines: definedBy(request.defines, volumes, rules) },
    record: state === "filling" ? record : { ...record, state: "ready" },
    plan: {
      from,
      allowEgress,
      ...(expiresAt && { expiresAt }),
      volumes,
      changes: [...changes.values()],
      files,
    },
    ...(fill && { fill }),
  };
}

/** Adds a copy's part to a program. */
export function withCopy(
  program: Program,
  { plan, request, fill }: CopyChange,
  options: Parameters<typeof withFill>[2],
): Program {
  if (plan === undefined) return program;
  const { files: _, ...copy } = plan;
  // Its settings may be all that changes.
  const settled = program.plan.settled && !("copy" in request);
  const described = { ...program, plan: { ...program.plan, copy, settled } };
  return fill ? withFill(described, fill, options) : described;
}

/** Stores what {@link planCopy} has decided. */
export async function saveCopy(
  project: string,
  { record: copy, fill }: CopyChange,
  { writer, ownership }: CopyOptions,
): Promise<void> {
  await writer.update(project, (known) => {
    const { copy: before, ...rest } = known;
    const isSame = JSON.stringify(before) === JSON.stringify(copy);
    return { record: isSame ? known : { ...rest, ...(copy && { copy }) } };
  });
  for (const name of Object.values(fill?.volumes ?? {})) {
    await ownership.claim(project, "volume", name);
  }
}

/** A grant to copy a project ends with it, or it would cover the next project of that name. */
export function copyGrants({ view, writer }: CopyOptions): ProjectLeftovers {
  return {
    async remove(project) {
      for (const [other, { value }] of [...view.records.project]) {
        if (other === project || !value.grants.copies?.includes(project)) continue;
        await writer.changeGrants(other, { revoke: { copies: [project] } });
      }
    },
  };
}

/** Tells whether a project has neither units nor volumes. */
export function isEmpty(project: string, source: CopySource): boolean {
  const { view, models, ownership } = source;
  const hasUnit = [...view.units].some(
    ([name, { value }]) =>
      name.startsWith(unitPrefix(project)) &&
      (ownership.ownerOf("unit", name) ?? models.get(name, value).compose?.project) === project,
  );
  return !hasUnit && ownedVolumes(project, source).size === 0;
}

/** Tells whether `down -v` or an expiry has removed everything that a copy had. */
function isEmptied(project: string, { state }: CopyRecord, source: CopySource): boolean {
  return (state === "removing" || state === "removed") && isEmpty(project, source);
}

/** As an ordinary project, it would get the source's own volumes, directories and host names. */
function emptiedCopy(project: string, { from }: CopyRecord): NodeError {
  const message = `cannot deploy project ${project}: it is a copy of ${from} that has expired or was removed`;
  return new NodeError("project-conflict", message, {
    hint: `flotilla compose -p ${project} up --from ${from} makes a new copy; flotilla project rm ${project} frees the name`,
  });
}

async function recordFor(
  project: string,
  { services }: Target,
  { from, checkpointOf, hosts = [], allowEgress = false, expireMs }: CopyRequest,
  known: CopyRecord | undefined,
  options: CopyOptions,
): Promise<CopyRecord> {
  const refuse = (cause: string, hint: string): never => {
    const message = `cannot make project ${project} a copy of ${from}: ${cause}`;
    throw new NodeError("project-conflict", message, { hint });
  };
  const another = `choose a new name, as in flotilla compose -p ${from}-try up --from ${from}`;
  if (project === from) refuse("it is the same project", another);
  if (options.ownership.copy(from)?.from === project) {
    const hint = `to upgrade it, run flotilla compose -p ${project} up --checkpoint with the same file`;
    refuse("it is the source of that copy", hint);
  }
  if (known === undefined && !isEmpty(project, options)) refuse("it exists already", another);
  const isKept = known !== undefined && known.state !== "filling";
  if (
    isKept &&
    (known.from !== from || (checkpointOf ?? known.checkpointOf) !== known.checkpointOf)
  ) {
    const cause = `it has other data of ${known.from} already`;
    refuse(cause, `remove it first with flotilla compose -p ${project} down -v`);
  }
  const older = olderManager(options);
  if (older !== undefined)
    refuse(`the flotillad of ${older} is too old`, "update all managers first");
  const exists = options.ownership.project(from) !== undefined;
  if (!exists && !isKept) refuse("there is no such project", "flotilla project ls lists them");
  // The source may be down, or return to an earlier revision.
  const revisions = exists ? await options.revisions.known(from) : [];
  const stored = revisions.flatMap(({ groups }) => groups);
  const withheld = addressesOf(
    stored.flatMap(({ name, content }) => parseUnit(name, content).model ?? []),
    known?.withheld ?? options.ownership.copy(from)?.withheld,
  );
  const wanted = services.flatMap(({ unit, content }) => parseUnit(unit, content).model ?? []);
  const { expiresAt: _expiry, checkpointOf: _revision, ...kept } = known ?? {};
  const { from: further, origin = further } = options.ownership.copy(from) ?? {};
  const revision = isKept ? known.checkpointOf : checkpointOf;
  return {
    ...kept,
    from,
    allowEgress,
    withheld,
    state: known?.state ?? "filling",
    // A client may plan without services, to learn which volumes the copy gets.
    hosts: wanted.length === 0 ? {} : readHosts(hosts, wanted, withheld.hosts),
    ...(!isKept && origin && { origin }),
    ...(revision && { checkpointOf: revision }),
    ...(expireMs && { expiresAt: Date.now() + expireMs }),
  };
}

/** Such a manager would accept the copy's units as they are. */
function olderManager({ view }: CopySource): string | undefined {
  const [id] =
    [...view.machines].find(
      ([id, { value }]) =>
        view.records.member.get(id)?.value.role !== "worker" &&
        !value.capabilities?.includes(COPIES_CAPABILITY),
    ) ?? [];
  return id && nameOfMachine(view, id);
}

function readHosts(
  given: readonly string[],
  wanted: readonly UnitModel[],
  withheld: readonly string[],
): Record<string, string> {
  const inFiles = addressesOf(wanted).hosts;
  const rules = wanted.flatMap(withContainers).flatMap(({ flotilla }) => flotilla.ingress ?? []);
  const served = inFiles.filter((host) => rules.some((one) => one.host === host && !one.redirect));
  // A bare name replaces the only one that has a backend.
  const candidates = served.length > 0 ? served : inFiles;
  const pairs = given.map((text) => {
    const refuse = (cause: string, hint: string): never => {
      throw new NodeError("bad-request", `cannot use the host name ${text}: ${cause}`, { hint });
    };
    const names = text.split("=").map(readHost);
    const [old, next] = names.length === 1 ? [candidates[0], names[0]] : names;
    if (names.length > 2 || names.includes(undefined) || next === undefined) {
      return refuse("it is not valid", "write it like try.example.com, or as OLD=NEW");
    }
    if (inFiles.length === 0) {
      refuse("no service has x-flotilla.ingress", "add it to the service that the name is for");
    }
    if (!inFiles.includes(old ?? "") || (names.length === 1 && candidates.length > 1)) {
      const hint = `name the one that it replaces, as in --host ${candidates[0]}=${next}`;
      refuse(`the services have ${inFiles.join(", ")}`, hint);
    }
    const taken = withheld.find((host) => hostsOverlap(host, next));
    if (taken !== undefined) refuse(`the source has ${taken}`, "choose another name");
    return [old, next];
  });
  return Object.fromEntries(pairs);
}

/** The message does not depend on the source, so it does not reveal whether that exists. */
function refuseUngranted(project: string, from: string, caller: Caller, options: CopySource): void {
  const granted = options.ownership.project(project)?.grants.copies;
  if (caller.project === undefined || granted?.includes(from)) return;
  throw new NodeError("not-allowed", `project ${project} may not copy the data of ${from}`, {
    hint: `an admin can run flotilla project grant ${project} --copy-of ${from}`,
  });
}

/** The copy would start on that data, and delete it when it expires. */
function refuseUsed(project: string, volumes: readonly string[], { ownership }: CopySource): void {
  for (const name of volumes) {
    const reason = ownership.whyNotClaim(project, "volume", name);
    if (!ownership.exists("volume", name) || reason === undefined) continue;
    throw new NodeError("project-conflict", `cannot create the volume ${name}: ${reason}`, {
      hint: "choose another project name with -p",
    });
  }
}

async function fillOf(
  project: string,
  { from, checkpointOf }: CopyRecord,
  options: CopyOptions,
): Promise<Fill> {
  const volumes = listData(from, options).flatMap((one) => (one.isExternal ? [] : one.volumes));
  const owned = volumes.flatMap(({ name, anonymous }) => (anonymous ? [] : name));
  // A checkpoint may have volumes that the source has removed since.
  const checkpoint =
    checkpointOf === undefined ? undefined : findCheckpoint(from, checkpointOf, options);
  const kept = (checkpoint?.parts ?? []).flatMap(({ name, id, owner }) =>
    id && !owner ? name : [],
  );
  const named = [...new Set([...owned.sort(), ...kept])].filter(
    (name) => !isSharedUpload(from, name),
  );
  // The data is copied only once, so services that this request leaves out get theirs too.
  const units = [
    ...volumes.flatMap(({ anonymous, units }) => (anonymous ? units : [])),
    ...(checkpoint?.parts ?? []).flatMap(({ owner }) => owner?.unit ?? []),
  ]
    .map((name) => [name, project + name.slice(from.length)] as const)
    .filter(([, own]) => (options.ownership.ownerOf("unit", own) ?? project) === project);
  return {
    source: from,
    last: (await options.revisions.known(from)).at(-1),
    ...(checkpointOf && { revision: checkpointOf }),
    volumes: Object.fromEntries(
      named.map((name) => [name, nameInCopy({ project, from }, "volume", name)]),
    ),
    units: Object.fromEntries(units),
  };
}

/** Returns the copy's named volumes that no volume of the source fills, as after a change of name. */
function unfilledVolumes(
  services: Target["services"],
  filled: Readonly<Record<string, string>>,
  rules: CopyRules,
): string[] {
  return services
    .flatMap(({ unit, content }) => parseUnit(unit, content).model ?? [])
    .flatMap(withContainers)
    .flatMap(volumesOf)
    .filter((name) => rules.volumeFor(name) === name && !isSharedUpload(rules.project, name))
    .filter((name) => !Object.values(filled).includes(name));
}

/** The name of such a volume depends on the project, so a copy uploads it again. */
function isSharedUpload(project: string, volume: string): boolean {
  return importVolume(project, volume).source.type === "shared-upload";
}

function definedBy(
  defines: ProjectResources = {},
  filled: Readonly<Record<string, string>>,
  rules: CopyRules,
): ProjectResources {
  const volumes = (defines.volume ?? []).flatMap((name) => rules.volumeFor(name) ?? []);
  return {
    ...defines,
    volume: [...new Set([...volumes, ...Object.values(filled)])],
    network: (defines.network ?? []).map((name) => rules.networkFor(name)),
  };
}
