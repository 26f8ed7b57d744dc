import type { VolumeInfo } from "@flotilla/client";
import { listVolumes } from "../../volumes/index.js";
import { type DockerCall, DockerError, type Endpoint, reply, visible } from "./call.js";
import { byFlag, byLabel, byPattern, readFilters, testOf } from "./filters.js";
import { resourceLabels } from "./networks.js";
import { NEVER } from "./zero-values.js";

interface Volume extends VolumeInfo {
  readonly labels: Readonly<Record<string, string>>;
  readonly isUsed: boolean;
}

/** `GET /volumes`. */
export const listDockerVolumes: Endpoint = (call) => {
  const test = testOf<Volume>(readFilters(call), {
    name: byPattern(({ name }) => [name]),
    label: byLabel(({ labels }) => labels),
    driver: (value) => () => value === "local",
    dangling: byFlag(({ isUsed }) => !isUsed),
  });
  reply(call.response, { Volumes: volumesOf(call).filter(test).map(volumeObject), Warnings: null });
};

/** `GET /volumes/NAME`. */
export const inspectVolume: Endpoint = (call) => {
  const volume = volumesOf(call).find(({ name }) => name === call.name);
  if (volume === undefined) throw new DockerError(404, `get ${call.name}: no such volume`);
  reply(call.response, volumeObject(volume));
};

function volumesOf(call: DockerCall): Volume[] {
  const { client, backend } = call;
  const used = new Set(
    visible(call).flatMap(({ details }) => details.mounts.map((one) => one.source)),
  );
  const volumes = new Map<string, Volume>();
  for (const copy of listVolumes(backend)) {
    const { name, state, machine } = copy;
    if (state === "orphaned" || state === "deleting") continue;
    const project = backend.ownership.ownerOf("volume", name);
    const isOwn = client.project === undefined || client.project === project || used.has(name);
    if (!isOwn || (client.machine ?? machine) !== machine) continue;
    const labels = resourceLabels("volume", name, project);
    volumes.set(name, { ...copy, labels, isUsed: used.has(name) });
  }
  return [...volumes.values()];
}

/** Its directory may be on another machine, so it has no `Mountpoint`. */
function volumeObject({ name, labels }: Volume): object {
  return {
    CreatedAt: NEVER,
    Driver: "local",
    Labels: labels,
    Mountpoint: "",
    Name: name,
    Options: null,
    Scope: "local",
  };
}
