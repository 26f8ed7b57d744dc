import { type DockerDetails, inspectContainer } from "@flotilla/client/internal/docker";
import type { ProbeLog } from "../../../agent/health/probe-log.js";
import { readsSettings } from "../access/clients.js";
import { readSecretVariables } from "../access/variables.js";
import type { Entry } from "../view/entries.js";
import { readProc } from "../view/read-proc.js";
import { remoteFields } from "../view/remote-fields.js";
import {
  type DockerCall,
  type Endpoint,
  findContainer,
  reply,
  replyWith,
  visible,
} from "./call.js";

/** The parts of an inspection that can change, or differ between clients, while its entry is the same. */
interface LiveFields {
  readonly isLocal: boolean;
  readonly runtime: string | undefined;
  /** Only for the container of another machine. */
  readonly appArmorProfile?: string | undefined;
  readonly probes: object;
  readonly execIds: readonly string[];
  readonly volumesFrom: readonly string[] | null;
}

/**
 * Each entry's last answer, and the live fields in it, both as JSON. Traefik inspects every container
 * after each event, although few have changed.
 */
const answers = new WeakMap<Entry, { readonly key: string; readonly json: string }>();

/** `GET /containers/ID/json`. Some fields are known only for the containers of this machine. */
export const inspect: Endpoint = async (call) => {
  const { client, backend, response, signal } = call;
  const entry = findContainer(call);
  const live = await liveFields(call, entry);

  // An inspection with secret variables is never cached.
  if (client.seesAllVariables && readsSettings(client, entry)) {
    const variables = await readSecretVariables(entry, backend, signal);
    return reply(response, inspectionOf(entry, live, variables));
  }

  const key = JSON.stringify(live);
  let answer = answers.get(entry);
  if (answer?.key !== key) {
    answer = { key, json: JSON.stringify(inspectionOf(entry, live)) };
    answers.set(entry, answer);
  }
  replyWith(response, answer.json);
};

async function liveFields(call: DockerCall, { details, machine = "" }: Entry): Promise<LiveFields> {
  const { backend, execs } = call;
  const { name } = details.unit;
  const remote =
    machine === backend.machineId ? undefined : remoteFields(backend.view, name, machine);
  return {
    isLocal: remote === undefined,
    runtime: remote ? remote.Runtime : (await backend.runtimes).used,
    appArmorProfile: remote?.AppArmorProfile,
    probes: remote
      ? { FailingStreak: remote.FailingStreak }
      : probeFields(backend.units.probesOf(name)),
    execIds: execs.idsIn(details.id),
    volumesFrom: volumesFrom(call, details),
  };
}

function inspectionOf(entry: Entry, live: LiveFields, variables?: Record<string, string>): object {
  const { details, createdAt, hostName } = entry;
  const known = inspectContainer(details, variables);
  const { Health } = known.State;
  const isOwnProcess = live.isLocal && live.runtime !== undefined;
  return {
    ...known,
    Created: new Date(createdAt).toISOString(),
    AppArmorProfile: isOwnProcess ? appArmorProfile(details.state?.mainPid) : live.appArmorProfile,
    State: { ...known.State, Health: Health && { ...Health, ...live.probes } },
    ExecIDs: live.execIds.length > 0 ? live.execIds : null,
    Config: { ...known.Config, Hostname: hostName },
    HostConfig: { ...known.HostConfig, Runtime: live.runtime, VolumesFrom: live.volumesFrom },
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
