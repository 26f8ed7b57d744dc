import { isAbsolute, resolve } from "node:path";
import { generatedImageName } from "@flotilla/internal/compose";
import type { Build } from "../model/service.js";
import type { ServiceContext } from "./context.js";
import type { BuildPlan, ImagePlan } from "./types.js";

/** Converts `image`, `pull_policy` and `build`. */
export async function writeImage(context: ServiceContext): Promise<ImagePlan> {
  const { name, service, unit } = context;
  const reference = service.image ?? generatedImageName(context.project.name, name);
  unit.plain("Container.Image", reference, ["image"]);
  // `up` fetches the image first, with the user's logins and a progress display.
  unit.raw("Container.Pull", "missing");
  return {
    reference,
    policy: policyOf(context),
    platform: service.platform,
    build: service.build && (await buildPlan(context, service.build, reference, [name])),
  };
}

function policyOf({ service: { pull_policy: policy }, unit }: ServiceContext): ImagePlan["policy"] {
  if (policy === "always" || policy === "never" || policy === "build") return policy;
  if (policy === undefined || policy === "missing" || policy === "if_not_present") return "missing";
  unit.ignore(["pull_policy"], "Flotilla keeps no pull times, so every up checks the registry");
  return "always";
}

/** Converts `additional_contexts`. `chain` has the services whose builds wait for this one. */
async function namedContexts(
  scope: ServiceContext,
  build: Build,
  chain: readonly string[],
): Promise<Pick<BuildPlan, "contexts" | "prerequisites">> {
  if (build.additional_contexts === undefined) return {};
  const contexts = new Map<string, string>();
  const prerequisites: BuildPlan[] = [];
  for (const [name, value] of Object.entries(build.additional_contexts)) {
    const refuse = (problem: string, hint: string): void =>
      void scope.unit.refuse(["build", "additional_contexts", name], problem, hint);
    const [, other] = /^service:(.*)/.exec(value) ?? [];
    const service = other === undefined ? undefined : scope.project.services[other];
    if (other === undefined) {
      if (isAbsolute(value) || value.startsWith("docker-image://")) contexts.set(name, value);
      else refuse("a remote context is not supported", "use a local clone");
    } else if (service?.build === undefined) {
      refuse(`the service ${other} is not enabled`, "enable its profile, or use scale: 0 instead");
    } else if (chain.includes(other)) {
      refuse(`the builds ${[...chain, other].join(" -> ")} form a cycle`, "remove one context");
    } else {
      const reference = service.image ?? generatedImageName(scope.project.name, other);
      const plan = await buildPlan(scope, service.build, reference, [...chain, other]);
      // With no_cache, each user would get another image than the service itself.
      prerequisites.push({ ...plan, noCache: false });
      contexts.set(name, `docker-image://${reference}`);
    }
  }
  return { contexts: Object.fromEntries(contexts), prerequisites };
}

const BUILD_NETWORKS = ["bridge", "host", "private", "none"] as const;

async function buildPlan(
  scope: ServiceContext,
  build: Build,
  reference: string,
  chain: readonly string[],
): Promise<BuildPlan> {
  const { unit, storedValues } = scope;
  const { context, dockerfile = "Dockerfile", dockerfile_inline: content, network } = build;
  if (!isAbsolute(context)) {
    unit.refuse(["build", "context"], "a remote context is not supported", "use a local clone");
  }
  if (build.platforms?.length) {
    unit.ignore(["build", "platforms"], "the image is built for one platform");
  }
  const secrets: [string, Uint8Array][] = [];
  for (const [index, { source, target }] of (build.secrets ?? []).entries()) {
    const value = await storedValues.valueOf("secret", source);
    if (value !== "external") secrets.push([target ?? source, value]);
    else unit.refuse(["build", "secrets", index], "a build cannot read an external secret");
  }
  return {
    context,
    dockerfile: content === undefined ? resolve(context, dockerfile) : { content },
    tags: [reference, ...(build.tags ?? [])],
    args: build.args ?? {},
    labels: build.labels ?? {},
    target: build.target,
    network: BUILD_NETWORKS.find((name) => name === network),
    ...(await namedContexts(scope, build, chain)),
    noCache: build.no_cache === true || (build.no_cache_filter ?? []).length > 0,
    pull: build.pull ?? false,
    secrets: Object.fromEntries(secrets),
  };
}
