import type { Client, CopyPlan, CopyRequest, ImageInfo } from "@flotilla/client";
import { type ConvertedService, serviceFacts } from "@flotilla/compose/convert";
import { parseUnitFile, podContainerFiles, withoutPodContainers } from "@flotilla/units";
import { CliError } from "../../errors.js";
import { numberOption } from "../../options/number-option.js";
import { spanOption } from "../../options/span-option.js";
import { longTime } from "../../output/times.js";
import { ifAbsent } from "../ownership.js";

/** The options of `up` that make the project a copy of another. */
export interface CopyOptions {
  readonly from?: string;
  readonly checkpointOf?: string;
  readonly host?: readonly string[];
  readonly allowEgress?: boolean;
  readonly expire?: string;
}

/** A bare number would mean seconds, and remove the copy at once. */
const HAS_UNIT = /[a-z]\s*$/i;

/** Returns the part of the request that the options ask for. Throws if they are not valid. */
export function copyRequest(options: CopyOptions): { readonly copy?: CopyRequest } {
  const { from, checkpointOf, host: hosts, allowEgress, expire } = options;
  if (from === undefined) {
    const given = {
      "checkpoint-of": checkpointOf,
      host: hosts,
      "allow-egress": allowEgress,
      expire,
    };
    const [name] = Object.entries(given).find(([, value]) => value !== undefined) ?? [];
    if (name === undefined) return {};
    throw new CliError(`--${name} applies to a copy`, { hint: "add --from PROJECT", exitCode: 2 });
  }
  const expireMs = expire === undefined ? undefined : spanOption("--expire", expire);
  if (
    expireMs !== undefined &&
    !(HAS_UNIT.test(expire ?? "") && expireMs > 0 && expireMs < 2 ** 50)
  ) {
    throw new CliError(`--expire: "${expire}" is not a time span such as 12h or 2d`, {
      exitCode: 2,
    });
  }
  const revision =
    checkpointOf === undefined ? undefined : numberOption("--checkpoint-of", checkpointOf);
  return {
    copy: {
      from,
      ...(revision !== undefined && { checkpointOf: revision }),
      ...(hosts && { hosts }),
      ...(allowEgress && { allowEgress }),
      ...(expireMs && { expireMs }),
    },
  };
}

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
    const member = podContainerFiles(parseUnitFile(bundle)).find((one) => one.file === file);
    const head = withoutPodContainers(parseUnitFile(bundle));
    return { ...service, content: member?.content ?? content, pod: { ...pod, content: head } };
  });
  return rewritten.map((service) => ({ ...service, facts: serviceFacts(service) }));
}

/** Returns a copy's rows of the plan: verb, object, explanation. */
export function copyRows({ from, allowEgress, expiresAt, changes }: CopyPlan): string[][] {
  const egress = allowEgress
    ? ["allow", "egress", `it can reach whatever ${from} can, with the same credentials`]
    : ["block", "egress", "it reaches only its own services; --allow-egress lifts that"];
  return [
    ...changes.map((row) => [...row]),
    egress,
    ...(expiresAt ? [["expire", longTime(expiresAt), "the copy and its data are removed"]] : []),
  ];
}
