// Decides the definition with which one service moves.
import { isDeepStrictEqual } from "node:util";
import type { Dependency, Deploy, Project, Service } from "@flotilla/compose";
import { CliError } from "../../../errors.js";
import { nameOf } from "../../docker/labels.js";
import type { DockerContainer } from "../../docker/types.js";
import { findDrift, hasImageOf } from "../drift.js";
import { serviceOf } from "../inventory.js";
import { byRank, type Observed } from "../observed.js";
import { containerService } from "./container-service.js";
import { omit, pick, stated } from "./keys.js";

/** Docker does not record these keys, so only the files have them. */
const UNRECORDED: readonly (keyof Service)[] = [
  "profiles",
  "depends_on",
  "platform",
  "post_start",
  "pre_stop",
  "x-flotilla",
];

/** A service as its containers run. */
export interface RunningService {
  readonly name: string;
  /** The container that stands for all of its replicas. */
  readonly leader: Observed;
  /** The files that define it, if any do. */
  readonly files: Project | undefined;
  /** If `isWritten`, it refers to the resources of `files`. Otherwise it has their names in Docker. */
  readonly service: Service;
  /** It is the definition of the files, apart from its image and dependencies. */
  readonly isWritten: boolean;
  /** The settings in which the files differ from it. */
  readonly changes: readonly string[];
  /** The keys whose present values Flotilla cannot give it. It has those of its files instead. */
  readonly unsupported: readonly string[];
}

/** The facts about a service's surroundings. */
export interface Surroundings {
  /** The containers of its project. */
  readonly siblings: readonly DockerContainer[];
  /** The name for its image, if the container's own name for that cannot be used. */
  readonly imageName: string | undefined;
}

/** Defines a service by its containers. Throws if no single definition fits those that run. */
export function runningService(
  replicas: readonly Observed[],
  files: Project | undefined,
  { siblings, imageName }: Surroundings,
): RunningService {
  const [leader, ...others] = replicas.toSorted(byRank) as [Observed, ...Observed[]];
  refuseUnlikeReplicas(leader, others, siblings);
  const name = serviceOf(leader.container);
  const { service: actual, unsupported } = containerService(leader, siblings);
  const written = files?.services[name];

  const differences = files && written ? findDrift(files, written, leader) : [];
  const drift = differences.filter((key) => !unsupported.some((other) => other === key));
  const isWritten = written !== undefined && drift.length === 0 && !leader.lacksImage;
  let service = actual;
  if (isWritten) service = written;
  else if (files && written) {
    const unknown = leader.container.HostConfig.CgroupnsMode ? [] : (["cgroup"] as const);
    service = { ...actual, ...keptKeys(written, [...unsupported, ...unknown]) };
    if (hasImageOf(files, written, leader.container))
      service = { ...omit(service, ["image"]), ...pick(written, ["image", "build"]) };
    if (unsupported.includes("network_mode") && written.networks) {
      const named = Object.entries(written.networks).map(([key, settings]) => [
        files.networks[key]?.name ?? key,
        settings,
      ]);
      service = { ...service, networks: Object.fromEntries(named) };
    }
  }

  const changes = [...drift];
  if (imageName !== undefined) {
    service = { ...omit(service, ["build", "pull_policy"]), image: imageName };
    changes.push("image");
  }
  if (others.length > 0) service = omit(service, ["container_name"]);
  const met = withMetDependencies(service, siblings);
  if (!isDeepStrictEqual(met.depends_on, service.depends_on)) changes.push("depends_on");
  const distinct = [...new Set(changes)];
  return { name, leader, files, service: met, isWritten, changes: distinct, unsupported };
}

/** An unsupported key that the files still have stays, so that the conversion refuses it with its hint. */
function keptKeys(written: Service, unsupported: readonly (keyof Service)[]): Partial<Service> {
  const kept = pick(written, [...UNRECORDED, ...unsupported]);
  if (written.deploy === undefined) return kept;
  const deploy = omit<Deploy>(written.deploy, ["replicas", "restart_policy"]);
  return { ...kept, deploy: { ...deploy, resources: {} } };
}

/** Drops the dependencies for which the service would wait forever, as after an edit that has added one. */
function withMetDependencies(service: Service, siblings: readonly DockerContainer[]): Service {
  const containerOf = (name: string | undefined): DockerContainer | undefined =>
    siblings.find((sibling) => serviceOf(sibling) === name);
  const dependencies = Object.entries(service.depends_on ?? {}).filter(
    ([name, dependency]) => !dependency.required || canMeet(containerOf(name), dependency),
  );
  const isPresent = (entry: string): boolean => containerOf(entry.split(":")[0]) !== undefined;
  const references = stated<Service>({
    depends_on: Object.fromEntries(dependencies),
    links: service.links?.filter(isPresent),
  });
  return { ...omit(service, ["depends_on", "links"]), ...references };
}

function canMeet(container: DockerContainer | undefined, { condition }: Dependency): boolean {
  if (container === undefined) return false;
  const [kind = "NONE"] = container.Config.Healthcheck?.Test ?? [];
  return condition !== "service_healthy" || kind !== "NONE";
}

function refuseUnlikeReplicas(
  leader: Observed,
  others: readonly Observed[],
  siblings: readonly DockerContainer[],
): void {
  const settingsOf = (observed: Observed): Record<string, unknown> => {
    const { service } = containerService(observed, siblings);
    // Compose records the dependencies only of the services that an `up` includes.
    const own = omit(service, ["container_name", "depends_on"]);
    return { ...own, image: observed.container.Image };
  };
  const wanted = settingsOf(leader);
  for (const other of others.filter(({ container }) => container.State.Running)) {
    const actual = settingsOf(other);
    const keys = Object.keys({ ...wanted, ...actual }).filter(
      (key) => !isDeepStrictEqual(wanted[key], actual[key]),
    );
    if (keys.length === 0) continue;
    const [first, second] = [leader, other].map(({ container }) => nameOf(container));
    throw new CliError(
      `the replicas ${first} and ${second} differ in ${keys.join(", ")}, but a service has one definition`,
      { hint: `after docker stop ${second}, it moves with its data and the settings of ${first}` },
    );
  }
}
