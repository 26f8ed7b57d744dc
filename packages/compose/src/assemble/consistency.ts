import { dependencyOrder } from "../dependency-order.js";
import { entriesAt, formatPath, type Node, textAt } from "../document/node.js";
import { ComposeError } from "../errors.js";
import type { KeyPath, Project } from "../model/project.js";
import type { Service } from "../model/service.js";
import { invalid } from "../schema/shape.js";

/** A conflict in a service: the key to point at, the rest of the sentence, and a hint. */
type Conflict = [path: KeyPath, problem: string, hint: string];

/** Checks the rules that involve several keys of a service, and refuses dependency cycles. */
export function checkServices(project: Project): void {
  for (const [name, service] of Object.entries(project.services)) {
    for (const [path, problem, hint] of conflictsOf(service, project)) {
      throw new ComposeError("invalid-value", `service ${name} ${problem}`, {
        location: project.locate(["services", name, ...path]),
        hint,
      });
    }
  }
  dependencyOrder(project);
}

/** Checks that each secret and config has one source, and that external volumes have no settings. */
export function checkResources(root: Node): void {
  for (const section of ["secrets", "configs"]) {
    const sources =
      section === "secrets" ? ["file", "environment"] : ["file", "environment", "content"];
    for (const [name, node] of entriesAt(root, section)) {
      const given = sources.filter((key) => entriesAt(node).has(key));
      const path = [section, name];
      if (given.length > 1)
        throw invalid(node, path, `has both ${given.join(" and ")}`, "keep one");
      if (given.length === 0 && textAt(node, "external") !== "true") {
        throw invalid(node, path, "has no source", `add ${sources.join(", ")} or external`);
      }
    }
  }
  for (const [name, node] of entriesAt(root, "volumes")) {
    if (textAt(node, "external") !== "true") continue;
    for (const [key, value] of entriesAt(node)) {
      if (key === "name" || key === "external" || key.startsWith("x-")) continue;
      throw invalid(
        value,
        ["volumes", name],
        `is external, so it cannot set ${key}`,
        `remove ${key}`,
      );
    }
  }
}

function* conflictsOf(service: Service, project: Project): Generator<Conflict> {
  const { build, deploy, platform } = service;
  if (build === undefined && service.image === undefined && service.provider === undefined) {
    yield [["image"], "has neither image nor build", 'add "image:" or "build:"'];
  }
  if (build?.dockerfile !== undefined && build.dockerfile_inline !== undefined) {
    yield [["build", "dockerfile"], "has both dockerfile and dockerfile_inline", "keep one"];
  }
  if (platform !== undefined && build?.platforms?.includes(platform) === false) {
    yield [["platform"], `is not built for its platform ${platform}`, "add it to build.platforms"];
  }
  for (const [key, context] of Object.entries(build?.additional_contexts ?? {})) {
    const [, other] = /^service:(.*)/.exec(context) ?? [];
    if (other === undefined || project.services[other]?.build !== undefined) continue;
    if (project.disabledServices.includes(other)) continue;
    const problem = `uses "${other}" as a build context, but no such service is built`;
    yield [["build", "additional_contexts", key], problem, 'name a service that has "build:"'];
  }
  if (service.network_mode !== undefined && service.networks !== undefined) {
    yield [["network_mode"], "has both network_mode and networks", "keep one"];
  }
  if (!/^(CMD|CMD-SHELL|NONE)$/.test(service.healthcheck?.test?.[0] ?? "NONE")) {
    const hint = "start the list with CMD, CMD-SHELL or NONE, or write a string";
    yield [["healthcheck", "test"], "has an invalid healthcheck.test", hint];
  }
  const { limits, reservations } = deploy?.resources ?? {};
  const synonyms = [
    ["scale", "replicas", deploy?.replicas],
    ["cpus", "resources.limits.cpus", limits?.cpus],
    ["mem_limit", "resources.limits.memory", limits?.memory],
    ["pids_limit", "resources.limits.pids", limits?.pids],
    ["mem_reservation", "resources.reservations.memory", reservations?.memory],
  ] as const;
  for (const [key, other, value] of synonyms) {
    if (service[key] === undefined || value === undefined || service[key] === value) continue;
    yield [[key], `has different values for ${key} and deploy.${other}`, "keep one"];
  }
  if (service.container_name !== undefined && (service.scale ?? deploy?.replicas ?? 1) > 1) {
    yield [
      ["container_name"],
      "has several replicas but one container_name",
      "remove container_name",
    ];
  }
  yield* mountConflicts(service);
}

function* mountConflicts({ tmpfs = [], volumes = [] }: Service): Generator<Conflict> {
  const mounts: [string, KeyPath][] = [
    ...tmpfs.map((entry, i): [string, KeyPath] => [entry.split(":", 1)[0]!, ["tmpfs", i]]),
    ...volumes.map(({ target }, i): [string, KeyPath] => [target, ["volumes", i]]),
  ];
  const seen = new Map<string, KeyPath>();
  for (const [target, path] of mounts) {
    const earlier = seen.get(target);
    if (earlier !== undefined) {
      yield [path, `mounts ${target} twice`, `remove this entry or ${formatPath(earlier)}`];
    }
    seen.set(target, path);
  }
}
