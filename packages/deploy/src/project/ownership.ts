import { ClientError, type PostDeployment } from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import type { ConvertedService } from "@flotilla/compose/convert";
import type { DeployContext } from "../context.js";

/** Returns the resources that these services define, and those that they only use. */
export function resourcesOf(
  project: Project,
  services: readonly ConvertedService[],
): PostDeployment {
  const all = (names: (service: ConvertedService) => readonly string[]): string[] => [
    ...new Set(services.flatMap(names)),
  ];
  const external = (kind: string): string[] =>
    all(({ externals }) => externals.flatMap((one) => (one.kind === kind ? one.name : [])));
  const networks = (isExternal: boolean): string[] =>
    Object.values(project.networks).flatMap((one) =>
      (one.external === true) === isExternal ? one.name : [],
    );
  return {
    defines: {
      unit: all(({ unit, pod }) => [unit, ...(pod ? [pod.unit] : [])]),
      volume: all(({ volumes }) => volumes),
      network: networks(false),
      image: all(({ image }) => image.build?.tags ?? []),
    },
    external: { volume: external("volume"), network: networks(true) },
  };
}

/** Throws, before anything changes, if another project has one of the names. Warns of shared ones. */
export async function checkOwners(
  { api, warn }: Pick<DeployContext, "api" | "warn">,
  project: Project,
  services: readonly ConvertedService[],
): Promise<void> {
  const resources = resourcesOf(project, services);
  const warnings = await api.projects.checkResources(project.name, resources);
  for (const message of warnings) warn({ code: "shared-resource", message });
}

/** For `catch`: turns the error `not-found` into undefined, and rethrows any other. */
export function ifAbsent(error: unknown): undefined {
  if (!ClientError.is(error) || error.code !== "not-found") throw error;
}
