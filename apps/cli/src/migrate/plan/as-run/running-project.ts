// Describes a project as its containers run, with the files' own words wherever those still apply.
import { posix } from "node:path";
import type { FileReference, Mount, Project, Service } from "@flotilla/compose";
import { familiar, isSameMount } from "../drift.js";
import { serviceOf } from "../inventory.js";
import { byRank, type Observed } from "../observed.js";
import { fileUsesOf, hasFile } from "./file-uses.js";
import { omit, stated } from "./keys.js";
import { type Engine, Resources } from "./resources.js";
import { type RunningService, runningService } from "./running-service.js";

/** A project as Docker runs it. */
export interface RunningProject {
  readonly name: string;
  /** Their definitions refer to `resources`. */
  readonly services: readonly RunningService[];
  readonly resources: Resources;
}

/**
 * Defines a project by its containers. Each service is compared with the first of `sources` that
 * defines it. `isGenerated` means that it has no files at all. Throws if
 * the replicas of a service differ from each other.
 */
export function runningProject(
  name: string,
  observed: readonly Observed[],
  sources: readonly Project[],
  engine: Engine,
  isGenerated = false,
): RunningProject {
  const siblings = observed.map(({ container }) => container);
  const resources = new Resources(name, engine, isGenerated);
  const services = [...new Set(siblings.map(serviceOf))].sort().map((service) => {
    const replicas = observed.filter(({ container }) => serviceOf(container) === service);
    const files = sources.find(({ services }) => Object.hasOwn(services, service));
    const imageName = privateImageName(name, replicas, observed);
    return runningService(replicas, files, { siblings, imageName });
  });

  // The services that the files still describe get the files' keys first.
  const linked = services
    .toSorted((a, b) => Number(b.isWritten) - Number(a.isWritten))
    .map((running) => {
      const files = running.files ?? sources[0];
      const withFiles = linkFiles(running, resources);
      const service = linkResources(withFiles, running.isWritten, files, resources);
      return { ...running, service };
    });
  return { name, services: linked, resources };
}

/** Names an image that its tag must not stand for: an older version than a sibling's, or a substitute. */
function privateImageName(
  project: string,
  replicas: readonly Observed[],
  all: readonly Observed[],
): string | undefined {
  const [{ container, lacksImage }] = replicas.toSorted(byRank) as [Observed];
  const id = container.Image.replace("sha256:", "");
  const tag = container.Config.Image;
  const [newest] = all
    .filter((other) => familiar(other.container.Config.Image) === familiar(tag))
    .sort(byRank);
  const isOlder = container.State.Running && newest?.container.Image !== container.Image;
  const isId = /^(?:sha256:)?[\da-f]{12,}$/.test(tag);
  if (!isOlder && !isId && !lacksImage) return undefined;
  const words = `${project} ${serviceOf(container)}`.toLowerCase().match(/[a-z\d]+/g) ?? [];
  return `localhost/moved/${words.join("-")}:${id.slice(0, 12)}`;
}

/** Gives a service the secrets and configs that its container has. */
function linkFiles(running: RunningService, resources: Resources): Service {
  const { name, service, files, leader } = running;
  const written = files?.services[name];
  const uses = files && written ? fileUsesOf(files, written) : [];
  const kept = uses.filter((use) => hasFile(leader, use));
  const references: Record<"secrets" | "configs", FileReference[]> = { secrets: [], configs: [] };
  for (const { section, reference, definition, target } of kept) {
    const source = definition ? resources.file(section, reference.source, definition) : "";
    references[section].push({ ...reference, source, target });
  }

  const isKept = (path: string): boolean => kept.some(({ target }) => target === path);
  for (const [target, content] of Object.entries(leader.copiedFiles ?? {})) {
    if (isKept(target)) continue;
    const key = `${name}-${posix.basename(target)}`.replace(/[^\w.-]/g, "-");
    const source = resources.file("secrets", key, { name: key, environment: key, content });
    const earlier = uses.find((use) => use.target === target)?.reference;
    references.secrets.push({ ...earlier, source, target });
  }

  const volumes = service.volumes?.filter(({ target }) => !isKept(target));
  const rest = omit(service, ["secrets", "configs", "volumes"]);
  return { ...rest, ...stated<Service>({ ...references, volumes }) };
}

/** Makes a service refer to its networks and volumes by their keys in `resources`. */
function linkResources(
  service: Service,
  isWritten: boolean,
  files: Project | undefined,
  resources: Resources,
): Service {
  const networks = Object.entries(service.networks ?? {}).map(([key, settings]) => {
    const name = isWritten ? (files?.networks[key]?.name ?? key) : key;
    return [resources.network(name, files), settings] as const;
  });

  // The files' own entry may have options that Docker does not record.
  const writtenMounts = Object.values(files?.services ?? {}).flatMap(({ volumes = [] }) => volumes);
  const volumes = service.volumes?.map((actual): Mount => {
    const isSame = (other: Mount): boolean =>
      files !== undefined && other.type !== "tmpfs" && isSameMount(files, other, actual);
    const written = isWritten ? actual : writtenMounts.find(isSame);
    const mount = written ?? actual;
    if (mount.type !== "volume" || mount.source === undefined) return mount;
    const name = (written && files?.volumes[mount.source]?.name) ?? mount.source;
    return { ...mount, source: resources.volume(name, files) };
  });
  return { ...service, ...stated<Service>({ networks: Object.fromEntries(networks), volumes }) };
}
