import type { Client, CopyPlan, CopyRequest, ImageInfo } from "@flotilla/client";
import type { ConvertedService } from "@flotilla/compose/convert";
import { serviceFacts } from "@flotilla/compose/internal";
import { containersIn, renderDefinition } from "@flotilla/units/internal";
import { definitionOf } from "../project/definitions.js";
import { ifAbsent } from "../project/ownership.js";

/** Returns the volumes that a copy is about to get, or undefined if the project is no copy. */
export async function comingVolumes(
  api: Client,
  project: string,
  copy: CopyRequest | undefined,
): Promise<readonly string[] | undefined> {
  if (copy === undefined && !(await api.projects.get(project).catch(ifAbsent))?.copy)
    return undefined;
  const request = { action: "up", services: [], ...(copy && { copy }) } as const;
  const plan = await api.deployments.plan(project, request);
  return plan.copy && Object.values(plan.copy.volumes);
}

/**
 * Lists the images with the tags of a project, and those that it inherits as a copy of `source`. The
 * cluster lacks the tags that a limited credential has pulled, and a new pull could get a newer image.
 */
export async function imagesOf(
  api: Client,
  project: string,
  source: string | undefined,
): Promise<ImageInfo[]> {
  const own = await api.images.list({ project });
  if (source === undefined) return own;
  // The plan has the better message if there can be no such source.
  const inherited = await api.images.list({ project: source }).catch(() => []);
  const known = new Set(own.flatMap(({ tags }) => tags));
  return own.map((image) => {
    const { tags = [] } = inherited.find(({ digest }) => digest === image.digest) ?? {};
    return { ...image, tags: [...image.tags, ...tags.filter((tag) => !known.has(tag))] };
  });
}

/** Returns the services with the files that the cluster deploys for a copy. */
export function asDeployed(
  services: readonly ConvertedService[],
  { files = {} }: CopyPlan,
): ConvertedService[] {
  const rewritten = services.map((service) => {
    const { unit, file, content, pod, timer } = service;
    const bundle = pod && files[pod.unit];
    if (!pod || !bundle) {
      const own = timer && { timer: { ...timer, content: files[timer.unit] ?? timer.content } };
      return { ...service, content: files[unit] ?? content, ...own };
    }
    const whole = definitionOf({ unit: pod.unit, content: bundle });
    const member = containersIn(whole).get(file);
    const sections = whole.sections.filter(({ container }) => container === undefined);
    return {
      ...service,
      content: member ? renderDefinition(member) : content,
      pod: { ...pod, content: renderDefinition({ ...whole, sections }) },
    };
  });
  return rewritten.map((service) => ({ ...service, facts: serviceFacts(service) }));
}
