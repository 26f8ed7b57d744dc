import type { UnitModel } from "@flotilla/units";
import { attachmentOf, readDefinition, renderDefinition } from "@flotilla/units/internal";
import { COPY_PIN } from "../../../state/units/copy-pin.js";
import { withContainers } from "../../../state/units/pods.js";
import { projectOfFile } from "../../../state/units/project-of-file.js";
import type { UnitResolver } from "../../../state/units/unit-resolver.js";
import { DataMap, grantCommand, mountedBy, writersBesideCopy } from "../../data/index.js";
import type { FeatureContext } from "../../feature.js";
import { type CopyRecord, inNamespace, type Ownership } from "../../projects/index.js";
import { listVolumes } from "../../volumes/index.js";
import { isolate } from "./isolate.js";
import type { CopyRules } from "./setting-rules.js";

/** The cluster's state. */
export interface CopySource extends Pick<FeatureContext, "view" | "models"> {
  readonly ownership: Ownership;
}

/** Returns the name that a volume or network of the source has in the copy. */
export function nameInCopy(
  { project, from }: Pick<CopyRules, "project" | "from">,
  kind: "volume" | "network",
  name: string,
): string {
  if (inNamespace(from, kind, name)) return project + name.slice(from.length);
  return `${project}${kind === "volume" ? "." : "_"}${name}`;
}

/** Returns the host names and published ports of units, together with those that are `known`. */
export function addressesOf(
  units: readonly UnitModel[],
  known?: CopyRules["withheld"],
): CopyRecord["withheld"] {
  const all = units.flatMap(withContainers);
  const hosts = all.flatMap(({ flotilla }) => flotilla.ingress ?? []).map(({ host }) => host);
  const ports = units
    .flatMap((unit) => attachmentOf(unit)?.publishedPorts ?? [])
    .flatMap(({ host, protocol }) => (host ? `${host.first}-${host.last}/${protocol}` : []));
  return {
    hosts: [...new Set([...(known?.hosts ?? []), ...hosts])],
    ports: [...new Set([...(known?.ports ?? []), ...ports])],
  };
}

/** Combines a copy's record with the present state of its source. */
export function rulesOf(project: string, copy: CopyRecord, source: CopySource): CopyRules {
  const { view, models, ownership } = source;
  const { from, allowEgress, hosts } = copy;
  const deployed = [...view.units].flatMap(([name, { value }]) => {
    const { model, compose } = name.startsWith(`${from}-`) ? models.get(name, value) : {};
    return model && compose?.project === from ? model : [];
  });

  const isOwn = (kind: "volume" | "network", name: string): boolean =>
    inNamespace(project, kind, name) && (ownership.ownerOf(kind, name) ?? project) === project;
  const ownVolume = (name: string): string => nameInCopy({ project, from }, "volume", name);
  const isCopied = (name: string): boolean =>
    ownership.ownerOf("volume", name) === from ||
    ownership.ownerOf("volume", ownVolume(name)) === project;
  // Such a volume is a directory of a machine, which may be the source's.
  const linked = listVolumes(source).flatMap(({ name, path }) => (path === undefined ? [] : name));
  const writerOf = writersBesideCopy(source, project);

  return {
    project,
    from,
    allowEgress,
    hosts,
    origin: copy.origin ?? from,
    withheld: addressesOf(deployed, copy.withheld),

    volumeFor(name) {
      if (isOwn("volume", name)) return linked.includes(name) ? undefined : name;

      // A volume of the source, or one that does not exist yet, gets a name in the copy.
      const isNew = !ownership.exists("volume", name);
      // The file may derive the name from COMPOSE_PROJECT_NAME.
      const candidates = isNew ? [name, name.replaceAll(project, from)] : [name];
      const copied = candidates.find(isCopied);
      const own = ownVolume(copied ?? name);
      return (copied !== undefined || isNew) && isOwn("volume", own) ? own : undefined;
    },

    whyNotShared(name) {
      const writer = writerOf(name);
      // A copy that has the mount already gets a finding instead.
      if (!writer || mountedBy(source, new DataMap(source), project).has(name)) return undefined;
      const create = ownership.project(project) ? "" : `flotilla project create ${project}, then `;
      return {
        cause: `it mounts ${name}, which is not copied, and could reach those who write to it through a socket there`,
        hint: `remove the mount in an override file for the copy, or accept that with ${create}${grantCommand(project, name)}`,
      };
    },

    networkFor(name) {
      const isGranted = ownership.project(project)?.grants.networks.includes(name);
      if (isGranted || isOwn("network", name)) return name;
      const own = nameInCopy({ project, from }, "network", name);
      return isOwn("network", own) ? own : `${project}_copy.${name}`;
    },
  };
}

/** Isolates the units that reach a copy without a deployment: one-offs, and those written directly. */
export function copyResolver(source: CopySource): UnitResolver {
  const projectOf = (name: string, content: string, limitedTo?: string): string =>
    limitedTo ?? projectOfFile(name, content) ?? source.ownership.ownerOf("unit", name) ?? "";

  // Marks a container's file with the copy's source. `alongside` means that a deployment submits
  // it, whose project may not be stored as a copy yet.
  const resolve: UnitResolver = async ({ name, content, project, model, alongside, copyOf }) => {
    const from = alongside
      ? copyOf
      : source.ownership.copy(projectOf(name, content, project))?.from;
    return from && attachmentOf(model) ? { [COPY_PIN]: from } : {};
  };

  const rewrite: UnitResolver["rewrite"] = (name, content, submitter) => {
    const project = projectOf(name, content, submitter.project);
    const copy = source.ownership.copy(project);
    if (copy === undefined) return content;
    return renderDefinition(isolate(readDefinition(name, content), rulesOf(project, copy, source)));
  };
  return Object.assign(resolve, { rewrite });
}
