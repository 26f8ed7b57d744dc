// Each `pre_start` hook becomes a job that its service waits for.
import { generatedImageName } from "@flotilla/internal/compose";
import {
  type Dict,
  dict,
  entriesAt,
  get,
  itemsAt,
  type Node,
  nodeOf,
  scalar,
  settle,
  sizeOf,
  textAt,
} from "../document/node.js";
import { anything } from "../schema/collections.js";
import { CONTAINER_KEYS, service as serviceShape } from "../schema/service.js";
import { invalid, merge } from "../schema/shape.js";
import type { Session } from "../session.js";

/** The keys of a network that give a container its identity. A hook may run beside an earlier replica. */
const IDENTITY = ["aliases", "ipv4_address", "ipv6_address", "link_local_ips", "mac_address"];

/** The keys of `x-flotilla` that choose a machine. */
const PLACEMENT = ["machine", "metadata", "sticky"];

/** Adds a job for each `pre_start` hook to `services`, and makes its service wait for the last. Returns the jobs. */
export function addPreStartJobs(root: Dict, project: string, session: Session): Dict[] {
  const jobs: Dict[] = [];
  const services = entriesAt(root, "services");
  for (const [name, service] of [...services]) {
    let previous: string | undefined;
    for (const [index, hook] of itemsAt(service, "pre_start").entries()) {
      const path = ["services", name, "pre_start", index];
      const jobName = `${name}-pre_start-${index}`;
      if (hook.kind !== "dict") throw invalid(hook, path, "has no value", 'add "command:"');
      if (services.has(jobName)) {
        throw invalid(hook, path, `needs the name ${jobName}`, "rename the service that has it");
      }
      session.spend("values", sizeOf(service).values, hook.at);
      session.spend("characters", sizeOf(service).characters, hook.at);

      const image = textAt(service, "image") ?? generatedImageName(project, name);
      const job = jobOf(hook, service, image);
      job.entries.set("hook", nodeOf({ service: name, index }, hook.at));
      if (previous !== undefined) awaitJob(job, previous, hook);
      services.set(jobName, job);
      jobs.push(job);
      previous = jobName;
    }
    if (previous !== undefined) awaitJob(service, previous, get(service, "pre_start")!);
  }
  return jobs;
}

/** Completes a hook with what it inherits, by the rules for merging two files. */
function jobOf(hook: Dict, service: Node, image: string): Dict {
  const { at } = hook;
  const inherited = settle(dict(pick(service, [...CONTAINER_KEYS, "profiles", "depends_on"]), at));
  // These exclude each other.
  if (hook.entries.has("networks")) inherited.entries.delete("network_mode");
  if (hook.entries.has("network_mode")) inherited.entries.delete("networks");
  const own = dict(
    [...hook.entries].filter(([key]) => key !== "per_replica"),
    at,
  );
  const job = { ...settle(merge(serviceShape, inherited, own) as Dict), at };

  const build = get(service, "build");
  if ((textAt(job, "image") ?? image) === image) {
    job.entries.set("image", scalar(image, at));
    if (build !== undefined) job.entries.set("build", settle(build));
  } else if (textAt(job, "pull_policy") === "build") job.entries.delete("pull_policy");

  // A restart of the service's dependencies repeats no hook.
  for (const dependency of entriesAt(job, "depends_on").values())
    entriesAt(dependency).delete("restart");
  dropInherited(job, service, ["mac_address"]);
  for (const [key, network] of entriesAt(job, "networks")) {
    dropInherited(network, get(service, "networks", key), IDENTITY);
  }

  if (textAt(service, "scale") === "0" || textAt(service, "deploy", "replicas") === "0") {
    job.entries.set("scale", scalar(0, at));
  }

  // A path on the host must be that of the service's machine.
  const constraints = pick(get(service, "deploy", "placement"), ["constraints"]);
  if (constraints.length > 0)
    job.entries.set("deploy", dict([["placement", dict(constraints, at)]], at));
  const placement = pick(get(service, "x-flotilla"), PLACEMENT);
  job.entries.set("x-flotilla", dict([...placement, ...entriesAt(hook, "x-flotilla")], at));
  return job;
}

/** Makes a service wait for a job. As under Docker Compose, a changed hook restarts what follows it. */
function awaitJob(service: Node, job: string, { at }: Node): void {
  const dependency = nodeOf({ condition: "service_completed_successfully", restart: true }, at);
  const dependencies = dict([...entriesAt(service, "depends_on"), [job, dependency]], at);
  entriesAt(service).set("depends_on", dependencies);
}

/** Deletes those of the keys whose values are the service's. */
function dropInherited(node: Node, ofService: Node | undefined, keys: readonly string[]): void {
  for (const key of keys) {
    if (jsonOf(get(node, key)) === jsonOf(get(ofService, key))) entriesAt(node).delete(key);
  }
}

function pick(node: Node | undefined, keys: readonly string[]): [string, Node][] {
  return [...entriesAt(node)].filter(([key]) => keys.includes(key));
}

function jsonOf(node: Node | undefined): string | undefined {
  return node && JSON.stringify(anything.write(node, []));
}
