// These use the operation of `flotilla docker`, so the same rules and audit entries apply. As in Docker, a
// change goes on if its client disconnects, as one that restarts itself does.

import { constants } from "node:os";
import {
  type ContainerChange,
  ContainerLifecycle,
  hasEnded,
  refusalOf,
} from "@flotilla/client/internal/docker";
import { apiFor } from "../access/deputy.js";
import type { Entry } from "../view/entries.js";
import {
  type DockerCall,
  DockerError,
  type Endpoint,
  findContainer,
  findRunning,
  Refusal,
} from "./call.js";

/** The time limit for a deployment, once it has left the queue. */
const DEPLOYMENT_MS = 900_000;
/** The time for a change to reach this machine's view. */
const SEEN_MS = 5_000;
const TIMEOUT_MS_MAX = 2 ** 30;

/** `POST /containers/ID/start`. */
export const start: Endpoint = async (call) => {
  const entry = findContainer(call);
  const isRunning = entry.details.dockerState === "running" && !entry.isStopping;
  if (!isRunning) await apply(call, entry, { action: "start" });
  call.response.writeHead(isRunning ? 304 : 204).end();
};

/** `POST /containers/ID/stop`. */
export const stop: Endpoint = async (call) => {
  const entry = findContainer(call);
  const isStopped = hasEnded(entry.details.status);
  if (!isStopped) await apply(call, entry, { action: "stop", ...timeoutOf(call) });
  call.response.writeHead(isStopped ? 304 : 204).end();
};

/** `POST /containers/ID/restart`. */
export const restart: Endpoint = async (call) => {
  const entry = findContainer(call);
  await apply(call, entry, { action: "restart", ...timeoutOf(call) });
  call.catalog.events.add([{ entry, action: "restart" }]);
  call.response.writeHead(204).end();
};

/** `POST /containers/ID/kill`. */
export const kill: Endpoint = async (call) => {
  const entry = findRunning(call);
  const api = apiFor(call.client, false, call.backend);
  const given = (call.query.get("signal") || "KILL").toUpperCase();
  const [name, number] =
    Object.entries(constants.signals).find((pair) =>
      [pair[0], pair[0].slice(3), `${pair[1]}`].includes(given),
    ) ?? [];
  if (name === undefined) throw new DockerError(400, `invalid signal: ${given}`);
  call.catalog.events.add([{ entry, action: "kill", attributes: { signal: `${number}` } }]);
  await api.containers.kill(entry.details.unit.name, name, { machine: entry.machine });
  if (name === "SIGKILL")
    await seen(call, entry, ({ details }) => details.dockerState !== "running");
  call.response.writeHead(204).end();
};

/** Reads the parameter `t`, in seconds. A negative value means no limit. */
function timeoutOf({ query }: DockerCall): Pick<ContainerChange, "stopTimeoutMs"> {
  const given = query.get("t");
  if (!given) return {};
  if (!/^-?\d+$/.test(given)) throw new DockerError(400, `invalid timeout: ${given}`);
  const ms = given.startsWith("-") ? Infinity : Number(given) * 1_000;
  return { stopTimeoutMs: Math.min(ms, TIMEOUT_MS_MAX) };
}

async function apply(call: DockerCall, entry: Entry, change: ContainerChange): Promise<void> {
  const { unit, startedAt } = entry.details;
  const machines = call.backend.view.states.get(unit.name)?.size ?? 0;
  const refusal = refusalOf(change.action, entry.details, machines <= 1);
  if (refusal) throw new Refusal({ kind: "unsupported", ...refusal }, 409);

  await lifecycleOf(call, entry).change([entry.details], change);
  await seen(call, entry, ({ details }) =>
    change.action === "stop" ? details.status === "stopped" : details.startedAt !== startedAt,
  );
}

/** A container may not list the cluster's units, so the change is followed in this machine's view. */
function lifecycleOf(call: DockerCall, entry: Entry): ContainerLifecycle {
  const { client, backend, catalog, submissions } = call;
  const api = apiFor(client, false, backend);
  return new ContainerLifecycle({
    api,
    watch: () => catalog.watch(entry.details.unit.name),
    exitCodeOf: async ({ state }) => state?.container?.exitCode,
    startError: async ({ name, unit }) =>
      new DockerError(500, `cannot start ${name}; flotilla status ${unit.name} shows why`),
    async deploy(project, { stopTimeoutMs, ...request }) {
      // Managers accept no timeout in a container's deployment.
      const { unit, state } = entry.details;
      if (stopTimeoutMs !== undefined && state?.mainPid) {
        await api.containers.setStopTimeout(unit.name, stopTimeoutMs, { machine: state.machine });
      }

      const id = await submissions.submit(api, project, { request });
      const signal = AbortSignal.timeout(DEPLOYMENT_MS);
      await api.deployments.wait(project, id, { signal });
    },
  });
}

/** The change is done. Clients expect their next inspection to show it, so this waits briefly for that. */
async function seen(
  { catalog }: DockerCall,
  { details }: Entry,
  test: (entry: Entry) => boolean,
): Promise<void> {
  await catalog.until(details.id, test, AbortSignal.timeout(SEEN_MS)).catch(() => undefined);
}
