// The wait of a `docker compose up` without `-d`. A systemd service runs its `down` as soon as it ends.
import { setTimeout as sleep } from "node:timers/promises";
import { type Client, ClientError } from "@flotilla/client";
import { isActiveDeployment } from "@flotilla/client/internal";
import { deployedServices } from "@flotilla/deploy/internal";
import type { Snapshot } from "@flotilla/deploy/internal/light";
import { ClusterPoller } from "../../projects/cluster-poller.js";
import { containersOf, exitCodeOf, hasProcess, isStopped } from "../../projects/containers.js";
import { type Invocation, projectNameOf } from "../../projects/invocation.js";
import { exitText } from "./wait.js";

const POLL_MS = 2_000;
/** The containers outlast a restart or an update of the daemon, so the wait must too. */
const OUTAGE_MS = 600_000;

/** A moment at which nothing runs or is about to. */
interface Rest {
  /** The ID of the project's last deployment. */
  readonly deployment: string | undefined;
  readonly lines: readonly string[];
}

/** `flotilla compose stay-attached`. It ends once all containers are stopped at the same time. */
export async function stayAttached(
  invocation: Invocation,
  names: readonly string[],
): Promise<void> {
  const { api, output } = invocation.context;
  const project = await projectNameOf(invocation);
  using poller = new ClusterPoller(api, POLL_MS);

  let earlier: Rest | undefined;
  for (;;) {
    const rest = await despiteOutage(async () => restOf(api, project, names, await poller.next()));
    // A deployment may have ended just after the first snapshot, so a second one must agree.
    if (rest && earlier && rest.deployment === earlier.deployment)
      return output.say(rest.lines.join(""));
    earlier = rest;
  }
}

async function restOf(
  api: Client,
  project: string,
  names: readonly string[],
  snapshot: Snapshot,
): Promise<Rest | undefined> {
  const deployed = [...deployedServices(snapshot.units, project).values()];
  const services = deployed.filter(({ service }) => names.length === 0 || names.includes(service));
  const containers = containersOf(services, snapshot);
  if (containers.some((container) => !isStopped(container) || hasProcess(container)))
    return undefined;

  const deployments = await api.deployments.list(project);
  if (deployments.some(isActiveDeployment)) return undefined;

  const lines: string[] = [];
  for (const container of containers) {
    const code = await exitCodeOf(api, container);
    // A unit that is about to start also looks like one that has exited, but has no code.
    if (code === undefined && container.status === "exited") return undefined;
    lines.push(exitText(container, code));
  }
  return { deployment: deployments.at(-1)?.id, lines };
}

async function despiteOutage<T>(read: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + OUTAGE_MS;
  for (;;) {
    try {
      return await read();
    } catch (error) {
      if (!ClientError.is(error) || performance.now() > deadline) throw error;
    }
    await sleep(POLL_MS);
  }
}
