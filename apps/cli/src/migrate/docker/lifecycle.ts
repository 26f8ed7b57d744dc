// Stops and starts Docker's containers. Each function can be repeated after an interruption.
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "@flotilla/internal";
import { syncPath } from "@flotilla/internal/node";
import { CliError } from "../../errors.js";
import { allSettled, inOrder } from "../all-settled.js";
import type { SavedContainer } from "../journal/records.js";
import { someOf } from "../plan/rows.js";
import type { Session } from "../session.js";
import { whileReporting } from "../while-reporting.js";
import type { DockerClient } from "./client.js";
import { composeLabel, nameOf, projectOf } from "./labels.js";
import { graceMsOf } from "./time-limits.js";
import type { DockerContainer, RestartPolicy } from "./types.js";

const NO_RESTART: RestartPolicy = { Name: "no", MaximumRetryCount: 0 };
/** After this time, a container starts although its dependency is not ready, as it does at a boot. */
const DEPENDENCY_MS = 120_000;
const POLL_MS = 200;

/** Returns all containers of these projects. */
export async function containersOfProjects(
  docker: DockerClient,
  projects: readonly { readonly name: string }[],
): Promise<DockerContainer[]> {
  const lists = projects.map(({ name }) =>
    docker.containers({ label: [`com.docker.compose.project=${name}`] }),
  );
  return (await Promise.all(lists)).flat().filter((container) => projectOf(container));
}

/** Returns those of these containers that still exist. */
export async function existingContainers(
  docker: DockerClient,
  saved: readonly SavedContainer[],
): Promise<DockerContainer[]> {
  const found = await Promise.all(saved.map(({ id }) => docker.container(id)));
  return found.filter((container) => container !== undefined);
}

/** Stops containers so that no boot starts them. The journal gets their restart policies first. */
export async function retire(
  session: Session,
  containers: readonly DockerContainer[],
): Promise<void> {
  const { journal } = session;
  const restarting = containers.filter(
    ({ HostConfig }) => !["", "no"].includes(HostConfig.RestartPolicy.Name),
  );
  for (const { Id, HostConfig } of restarting)
    journal.state.policies[Id] = HostConfig.RestartPolicy;
  if (restarting.length > 0) await journal.save();
  await allSettled(restarting, ({ Id }) => setPolicy(session, Id, NO_RESTART));

  const dependantsOf = (container: DockerContainer): DockerContainer[] =>
    containers.filter((other) => conditionOn(container, other) !== undefined);
  await forContainers(session, containers, dependantsOf, async (container) => {
    await stopContainer(session, container);
    await syncContainer(session, container.Id);
  });
}

/** Stops a container, and waits for as long as Docker does. */
export async function stopContainer(
  { docker, daemonSettings }: Session,
  container: DockerContainer,
): Promise<void> {
  const graceMs = graceMsOf(container, daemonSettings);
  await docker.call("POST", `/containers/${container.Id}/stop`, { graceMs });
}

/** Undoes {@link retire}: restores the restart policies, and starts the containers that ran. */
export async function revive(session: Session, saved: readonly SavedContainer[]): Promise<void> {
  const containers = await existingContainers(session.docker, saved);
  await allSettled(containers, async ({ Id }) => {
    const policy = session.journal.state.policies[Id];
    if (policy) await setPolicy(session, Id, policy);
  });
  const running = saved.filter(({ wasRunning }) => wasRunning).map(({ id }) => id);
  await startContainers(
    session,
    containers.filter(({ Id }) => running.includes(Id)),
  );
}

/** Starts containers at once, as far as `depends_on` allows. One that fails holds up no other. */
function startContainers(session: Session, containers: readonly DockerContainer[]): Promise<void> {
  const { docker } = session;
  const dependenciesOf = (container: DockerContainer): DockerContainer[] =>
    containers.filter((other) => conditionOn(other, container) !== undefined);

  return forContainers(session, containers, dependenciesOf, async (container) => {
    for (const dependency of dependenciesOf(container)) {
      await awaitCondition(docker, dependency.Id, conditionOn(dependency, container));
    }
    await docker.call("POST", `/containers/${container.Id}/start`).catch((cause: unknown) => {
      throw new CliError(`cannot start ${nameOf(container)}: ${messageOf(cause)}`, { cause });
    });
    await syncContainer(session, container.Id);
  });
}

/** Like `inOrder`, and names the unfinished containers every few seconds. */
function forContainers(
  session: Session,
  containers: readonly DockerContainer[],
  predecessorsOf: (container: DockerContainer) => DockerContainer[],
  work: (container: DockerContainer) => Promise<void>,
): Promise<void> {
  const pending = new Set(containers);
  const tracked = (container: DockerContainer): Promise<void> =>
    work(container).finally(() => pending.delete(container));
  const describe = (): string => `Waiting for ${someOf([...pending].map(nameOf))}`;
  return whileReporting(session, describe, () => inOrder(containers, predecessorsOf, tracked));
}

/** Returns the condition of `depends_on` by which `dependant` waits for `dependency`, if it does. */
function conditionOn(dependency: DockerContainer, dependant: DockerContainer): string | undefined {
  const isSameProject = composeLabel(dependency, "project") === composeLabel(dependant, "project");
  const entries = isSameProject ? composeLabel(dependant, "depends_on")?.split(",") : undefined;
  for (const entry of entries ?? []) {
    const [service, condition = "service_started"] = entry.split(":");
    if (service === composeLabel(dependency, "service")) return condition;
  }
  const sharesNetwork = dependant.HostConfig.NetworkMode === `container:${dependency.Id}`;
  return sharesNetwork ? "service_started" : undefined;
}

async function awaitCondition(
  docker: DockerClient,
  id: string,
  condition: string | undefined,
): Promise<void> {
  if (condition === "service_started") return;
  const deadline = performance.now() + DEPENDENCY_MS;
  while (performance.now() < deadline) {
    const state = (await docker.container(id))?.State;
    if (!state?.Running) return;
    if (condition === "service_healthy" && state.Health?.Status !== "starting") return;
    await sleep(POLL_MS);
  }
}

async function setPolicy(session: Session, id: string, policy: RestartPolicy): Promise<void> {
  await session.docker.call("POST", `/containers/${id}/update`, {
    body: { RestartPolicy: policy },
  });
  await syncContainer(session, id);
}

/** Docker renames a container's new settings into place, but does not sync the directory. */
function syncContainer({ info }: Session, id: string): Promise<void> {
  return syncPath(join(info.DockerRootDir, "containers", id));
}
