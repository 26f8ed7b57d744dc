// The plan's rows for a project that moves.
import { basename } from "node:path";
import { bytes } from "../../output/times.js";
import { replicasOf } from "../cluster/projects.js";
import { layerFiles, type VolumeMove } from "../data/index.js";
import type { DockerClient } from "../docker/client.js";
import { nameOf } from "../docker/labels.js";
import { counted, note, type Row, someOf } from "../plan/rows.js";
import type { Candidate } from "./examine.js";

/** Says what moves, and each difference that may need action. */
export async function describe(
  docker: DockerClient,
  candidate: Candidate,
  volumes: readonly VolumeMove[],
): Promise<Row[]> {
  const { moved, location, read, pairs } = candidate;
  const { name } = moved;
  const own = volumes.filter(({ project }) => project === name);
  const size = bytes(own.reduce((sum, volume) => sum + volume.bytes, 0));
  const text = `${counted(pairs.length, "container")} and ${counted(own.length, "volume")} (${size}), from ${location.directory}`;
  const warnings = read.data.conversion.notices.filter(
    ({ kind, message }) => kind === "warning" && !message.includes("as in Docker"),
  );
  const rows: Row[] = [
    { action: "move", subject: name, text },
    ...optionNotes(candidate),
    ...serviceNotes(candidate),
    ...warnings.map(({ key, message }) => note(name, `${key}: ${message}`)),
  ];

  for (const { container } of pairs) {
    const files = await layerFiles(docker, container);
    if (files.length === 0) continue;
    const lost = `these files are only in the layer of ${nameOf(container)}, and stay there: ${someOf(files)}`;
    rows.push(
      note(
        name,
        lost,
        "if you need them, copy them with docker cp to a path that the service mounts",
      ),
    );
  }
  return rows;
}

function optionNotes({ moved, additions, location, read }: Candidate): Row[] {
  const { name, remembered, profiles, grants } = moved;
  const variables = Object.keys({ ...additions.variables, ...remembered.identity });
  const options = [
    ...(remembered.hasDefaultName ? [] : [`-p ${name}`]),
    ...(remembered.hasDefaultFiles ? [] : remembered.files.map((file) => `-f ${basename(file)}`)),
    ...remembered.envFiles.map((file) => `--env-file ${basename(file)}`),
    ...(variables.length > 0 ? [`the shell's ${someOf(variables)}`] : []),
  ];
  const clients = [...new Set(grants.map(({ service }) => service))];

  const rows: Row[] = [];
  if (options.length > 0)
    rows.push(note(name, `flotilla compose remembers for its folder: ${options.join(", ")}`));
  if (profiles.length > 0) rows.push(note(name, `its active profiles are ${profiles.join(", ")}`));
  if (read.machines.length > 1)
    rows.push(
      note(name, "its services are pinned to this machine, which has their ports and files"),
    );
  if (location.manager)
    rows.push(
      note(
        name,
        `its files are in the data of ${location.manager.name}`,
        "keep that data when you remove Docker",
      ),
    );
  for (const service of clients) {
    const hint = `flotilla docker socket ${name}/${service} --revoke RIGHT narrows that`;
    rows.push(
      note(
        name,
        `${service} keeps its access to the socket, with the rights control and variables`,
        hint,
      ),
    );
  }
  return rows;
}

function serviceNotes({ moved, read, pairs }: Candidate): Row[] {
  const rows: Row[] = [];
  for (const [service, definition] of Object.entries(read.project.services)) {
    const add = (text: string, hint?: string): void =>
      void rows.push(note(moved.name, `${service} ${text}`, hint));
    const own = pairs.filter((pair) => pair.service === service);
    const [first] = own;
    if (first === undefined) {
      if (replicasOf(definition) > 0) add("has no container, and gets one at its next up");
      continue;
    }

    const isIdle = own.some(
      ({ unit }) => !moved.running.includes(unit) && !moved.completed.includes(unit),
    );
    if (isIdle) add("stays stopped until its next up or start");

    const policy = first.container.HostConfig.RestartPolicy.Name || "no";
    const [written] = (definition.restart ?? "no").split(":");
    if (!definition.deploy?.restart_policy && policy !== written) {
      add(
        `has the restart policy ${policy} in Docker, and gets ${written} from its file`,
        `write restart: ${policy} to keep it`,
      );
    }

    const pullPolicy = read.services.find((converted) => converted.service === service)?.image
      .policy;
    if (pullPolicy === "always" || pullPolicy === "build")
      add("may get a newer image at each up, because of its pull_policy");
  }
  return rows;
}
