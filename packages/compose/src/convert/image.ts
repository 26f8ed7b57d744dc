import { isAbsolute, resolve } from "node:path";
import type { Build } from "../model/service.js";
import type { ServiceContext } from "./context.js";
import type { BuildPlan, ImagePlan } from "./types.js";

/** Converts `image`, `pull_policy` and `build`. */
export async function writeImage(context: ServiceContext): Promise<ImagePlan> {
  const { project, name, service, unit } = context;
  // No registry is ever asked for a name under localhost/.
  const generated = `${project.name}-${name}`.toLowerCase().replace(/[._-]{2,}/g, "-");
  const reference = service.image ?? `localhost/${generated.replace(/[._-]$/, "")}`;
  unit.plain("Container.Image", reference, ["image"]);
  // `up` fetches the image first, with the user's logins and a progress display.
  unit.raw("Container.Pull", "missing");
  return {
    reference,
    policy: policyOf(context),
    platform: service.platform,
    build: service.build && (await buildPlan(context, service.build, reference)),
  };
}

function policyOf({ service: { pull_policy: policy }, unit }: ServiceContext): ImagePlan["policy"] {
  if (policy === "always" || policy === "never" || policy === "build") return policy;
  if (policy === undefined || policy === "missing" || policy === "if_not_present") return "missing";
  unit.ignore(["pull_policy"], "the cluster keeps no pull times, so every up checks the registry");
  return "always";
}

async function buildPlan(
  { unit, uploads }: ServiceContext,
  build: Build,
  reference: string,
): Promise<BuildPlan> {
  const { context, dockerfile = "Dockerfile", dockerfile_inline: content, network } = build;
  if (!isAbsolute(context)) {
    unit.refuse(["build", "context"], "a remote context is not supported", "use a local clone");
  }
  if (build.platforms?.length) {
    unit.ignore(["build", "platforms"], "the image is built for one platform of the cluster");
  }
  const secrets: [string, Uint8Array][] = [];
  for (const [index, { source, target }] of (build.secrets ?? []).entries()) {
    const value = await uploads.valueOf("secret", source);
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
    network: network === "host" || network === "none" ? network : undefined,
    noCache: build.no_cache === true || (build.no_cache_filter ?? []).length > 0,
    pull: build.pull ?? false,
    secrets: Object.fromEntries(secrets),
  };
}
