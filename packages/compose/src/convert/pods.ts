import { isPodOwnedKey } from "@flotilla/units/internal";
import type { KeyPath, Project } from "../model/project.js";
import { type ProjectContext, replicasOf, type ServiceContext } from "./context.js";
import { checkJobsWithinPods } from "./jobs-within-pods.js";
import type { Report } from "./report.js";
import type { ConvertedPod } from "./types.js";
import { type UnitKey, UnitWriter } from "./unit-writer.js";

/** As in Docker, only the service that owns the network can set these. */
const OF_OWNER = [
  "ports",
  "hostname",
  "mac_address",
  "extra_hosts",
  "dns",
  "dns_opt",
  "dns_search",
  "links",
] as const;

/**
 * Returns the service whose network a service uses: itself, unless it has `network_mode: service:…`.
 * `known` holds the earlier results, so that a chain is followed once.
 */
function networkOwner({ services }: Project, name: string, known: Map<string, string>): string {
  const seen = new Set([name]);
  let owner = name;
  while (!known.has(owner)) {
    const next = /^service:(.+)/.exec(services[owner]?.network_mode ?? "")?.[1];
    if (next === undefined || seen.has(next) || !Object.hasOwn(services, next)) break;
    owner = next;
    seen.add(owner);
  }
  owner = known.get(owner) ?? owner;
  for (const one of seen) known.set(one, owner);
  return owner;
}

/** Builds the pod of the services that share one service's network. */
export class PodWriter {
  /** The service that owns the network. */
  readonly owner: string;
  /** `shop-web` for the service `web`. */
  readonly #stem: string;
  readonly #project: Project;
  readonly #unit: UnitWriter;
  #shmBytes = 0;

  private constructor(project: Project, owner: string, report: Report) {
    this.owner = owner;
    this.#project = project;
    this.#stem = `${project.name}-${owner}`;
    this.#unit = new UnitWriter(report, owner);
  }

  /** Returns the pod of each of these services that has one. */
  static plan(names: readonly string[], context: ProjectContext): ReadonlyMap<string, PodWriter> {
    const { project, report } = context;
    const pods = new Map<string, PodWriter>();
    const owners = new Map<string, string>();
    for (const name of names) {
      const owner = networkOwner(project, name, owners);
      if (owner === name) continue;
      const pod = pods.getOrInsertComputed(owner, () => new PodWriter(project, owner, report));
      pods.set(name, pod);
    }
    if (pods.size > 0) checkJobsWithinPods(names, (name) => pods.get(name)?.owner, context);
    return pods;
  }

  /** A pod's services have as many replicas as its owner. */
  get replicas(): number {
    return replicasOf(this.#project.services[this.owner]!);
  }

  /** Takes a line of a service if it belongs in the pod's file. */
  take(service: string, key: UnitKey, value: string, from: KeyPath): boolean {
    const [section = "", name = ""] = key.split(".");
    if (!isPodOwnedKey(section, name)) return false;
    const own = key.replace("Container.", "Pod.") as UnitKey;
    if (own === "Pod.ShmSize") this.#shmBytes = Math.max(this.#shmBytes, Number(value));
    else if (own === "X-Fleet.Conflicts") this.#unit.once(own, `${this.#stem}-pod@*.service`);
    else if (own !== "X-Flotilla.Spread" || service === this.owner)
      this.#unit.once(own, value, service === this.owner ? from : []);
    return true;
  }

  /** Returns the values that its services have given to a key of the pod's file. */
  values(key: UnitKey): string[] {
    return this.#unit.values(key);
  }

  /** Makes a service a container of the pod, and refuses what a pod cannot do. */
  add({ name, service, mode, unit }: ServiceContext): void {
    const { owner } = this;
    unit.raw("Container.Pod", `${this.#stem}@.pod`);
    if (mode !== "replicated") {
      const subject = mode === "job" ? "a job" : "a global service";
      const hint = "put the services on one network, and address each by its name";
      unit.refuse([], `${subject} cannot share a network through network_mode`, hint);
    }
    if (name === owner) return;
    const given = service.scale ?? service.deploy?.replicas;
    if (given !== undefined && given !== this.replicas) {
      const path = service.scale === undefined ? ["deploy", "replicas"] : ["scale"];
      unit.refuse(path, `it runs once with each replica of ${owner}`, `scale ${owner} instead`);
    }
    for (const key of OF_OWNER.filter((one) => service[one]?.length)) {
      unit.refuse([key], `it uses the network of ${owner}`, `move ${key} to ${owner}`);
    }
  }

  /** Call it after all of its services are converted. */
  finish(replicas: number): ConvertedPod {
    const { owner } = this;
    const [unit, project, stem] = [this.#unit, this.#project, this.#stem];
    if (Object.hasOwn(project.services, `${owner}-pod`)) {
      unit.refuse(
        [],
        `its pod would have the name of the service ${owner}-pod`,
        "rename one of them",
      );
    }
    unit.plain(
      "Unit.Description",
      `Pod of Compose service ${owner} of project ${project.name}`,
      [],
    );
    if (this.#shmBytes > 0) unit.raw("Pod.ShmSize", this.#shmBytes);
    // Compose restarts only what has a restart policy, and reports the rest as exited.
    unit.raw("Pod.ExitPolicy", "continue");
    unit.plain("X-Compose.Project", project.name, []);
    unit.plain("X-Compose.Service", owner, []);
    return {
      service: owner,
      file: `${stem}@.pod`,
      unit: `${stem}-pod@.service`,
      content: unit.finish(`${stem}-pod@.service`),
      instances: Array.from({ length: replicas }, (_, i) => `${stem}-pod@${i + 1}.service`),
    };
  }
}
