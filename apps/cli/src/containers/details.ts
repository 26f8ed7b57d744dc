import type { Client } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import {
  type DockerDetails,
  describeContainer,
  type ImageConfig,
} from "@flotilla/client/internal/docker";
import { ifAbsent } from "@flotilla/deploy/internal/light";
import { concurrently } from "@flotilla/internal";
import { type ContainerSection, loadUnit, parseUnitFile, type UnitModel } from "@flotilla/units";
import { exitCodeOf, isStopped } from "../projects/containers.js";
import type { DockerContainer } from "./names.js";

/** A container with its definition and its context. */
export type Detailed = DockerDetails<ContainerSection> & { readonly model: UnitModel };

/** Reads the details of containers. One that is destroyed meanwhile is left out. */
export async function withDetails(
  api: Client,
  containers: readonly DockerContainer[],
): Promise<Detailed[]> {
  if (containers.length === 0) return [];
  const [{ attachments }, volumes] = await Promise.all([api.network(), api.volumes.list()]);
  const images = new Map<string, Promise<{ readonly config: ImageConfig } | undefined>>();
  const found = new Map<DockerContainer, Detailed>();
  await concurrently(containers, async (container) => {
    const { unit, state } = container;
    const { content = "" } = (await api.findUnit(unit.name)) ?? {};
    const { source, pins } = splitPins(content);
    const model = loadUnit(unit.name, parseUnitFile(source)).unit;
    if (model?.container === undefined) return;
    const section = model.container;
    const digest = Object.entries(pins).find(([key]) => key.startsWith("image:"))?.[1] ?? "";
    if (!images.has(digest)) images.set(digest, api.images.inspect(digest).catch(ifAbsent));
    const config = (await images.get(digest))?.config ?? {};
    const attachment = attachments.find(
      (one) => one.unit === (unit.pod ?? unit.name) && one.machine === state?.machine,
    );
    const hasEnded = isStopped(container) || container.status === "restarting";
    const exitCode = hasEnded ? await exitCodeOf(api, container) : undefined;
    const files = [...(model.flotilla.secrets ?? []), ...(model.flotilla.configs ?? [])];
    const facts = { content, files, section, config, attachment, volumes, exitCode };
    found.set(container, { ...describeContainer(container, facts), model });
  });
  return containers.flatMap((container) => found.get(container) ?? []);
}
