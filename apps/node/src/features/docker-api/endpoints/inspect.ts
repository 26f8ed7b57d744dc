import {
  type ContainerInspection,
  type DockerDetails,
  inspectContainer,
} from "@flotilla/client/docker";
import type { ProbeLog } from "../../../agent/health/probe-log.js";
import { readsSettings } from "../access/clients.js";
import { readSecretVariables } from "../access/variables.js";
import type { Entry } from "../view/entries.js";
import { readProc } from "../view/read-proc.js";
import { remoteFields } from "../view/remote-fields.js";
import { type DockerCall, type Endpoint, findContainer, reply, visible } from "./call.js";

/** Traefik inspects every container after each event, although few have changed. */
const inspections = new WeakMap<Entry, ContainerInspection>();

/** `GET /containers/ID/json`. Some fields are known only for the containers of this machine. */
export const inspect: Endpoint = async (call) => {
  const { backend, execs } = call;
  const entry = findContainer(call);
  const { details, machine = "" } = entry;
  const known = await inspectionFor(call, entry);

  // These can change while the entry does not.
  const { Health } = known.State;
  const { name } = details.unit;
  const remote = machine !== backend.machineId && remoteFields(backend.view, name, machine);
  const probes = remote
    ? { FailingStreak: remote.FailingStreak }
    : probeFields(backend.units.probesOf(name));
  const commands = execs.idsIn(details.id);
  reply(call.response, {
    ...known,
    ...(remote && { AppArmorProfile: remote.AppArmorProfile }),
    State: { ...known.State, Health: Health && { ...Health, ...probes } },
    ExecIDs: commands.length > 0 ? commands : null,
    HostConfig: {
      ...known.HostConfig,
      ...(remote && { Runtime: remote.Runtime }),
      VolumesFrom: volumesFrom(call, details),
    },
  });
};

/** An inspection with secret variables is never cached. */
async function inspectionFor(call: DockerCall, entry: Entry): Promise<ContainerInspection> {
  const { client, backend, signal } = call;
  if (client.seesAllVariables && readsSettings(client, entry)) {
    return inspectionOf(call, entry, await readSecretVariables(entry, backend, signal));
  }

  const inspection = inspections.get(entry) ?? (await inspectionOf(call, entry));
  inspections.set(entry, inspection);
  return inspection;
}

async function inspectionOf(
  { backend }: DockerCall,
  entry: Entry,
  variables?: Record<string, string>,
): Promise<ContainerInspection> {
  const { details, createdAt, hostName, machine } = entry;
  const known = inspectContainer(details, variables);
  const Runtime = machine === backend.machineId ? (await backend.runtimes).used : undefined;
  return {
    ...known,
    Created: new Date(createdAt).toISOString(),
    ...(Runtime && { AppArmorProfile: appArmorProfile(details.state?.mainPid) }),
    Config: { ...known.Config, Hostname: hostName },
    HostConfig: { ...known.HostConfig, Runtime },
  };
}

/** The kernel adds the mode, as in `NAME (enforce)`. Without AppArmor or a process, there is none. */
function appArmorProfile(pid: number | undefined): string {
  return pid ? readProc(`/proc/${pid}/attr/apparmor/current`).replace(/\s.*/s, "") : "";
}

function probeFields({ failingStreak, results }: ProbeLog): object {
  const Log = results.map(({ startedAt, endedAt, hasPassed }) => ({
    Start: new Date(startedAt).toISOString(),
    End: new Date(endedAt).toISOString(),
    // Docker's API defines 0 as healthy, and 1 as unhealthy.
    ExitCode: hasPassed ? 0 : 1,
  }));
  return { FailingStreak: failingStreak, Log };
}

/** Docker Compose replaces each service of `volumes_from` by the ID of its first container. */
function volumesFrom(call: DockerCall, { declared, project }: DockerDetails): string[] | null {
  if (!declared?.volumesFrom?.length) return null;
  const replicas = visible(call)
    .map(({ details }) => details)
    .filter((other) => other.project === project && !other.isOneOff);

  return declared.volumesFrom.flatMap((source) => {
    const [service] = source.split(":");
    return replicas.findLast((replica) => replica.service === service)?.id ?? [];
  });
}
