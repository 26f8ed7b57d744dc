import type { Client } from "@flotilla/client";
import { ContainerLifecycle, type DockerContainer } from "@flotilla/client/internal/docker";
import type { Context } from "../command-context.js";
import { CliError } from "../errors.js";
import { ClusterPoller } from "./cluster-poller.js";
import { exitCodeOf } from "./containers.js";
import { lastLines } from "./deployment/last-lines.js";
import { deploy } from "./deployment/submit.js";
import { muted } from "./muted.js";

/** Returns the operations that start and stop containers. They follow the cluster through its API. */
export function lifecycleOf(context: Context): ContainerLifecycle {
  const { api } = context;
  return new ContainerLifecycle({
    api,
    async *watch() {
      using poller = new ClusterPoller(api);
      for (;;) yield await poller.next();
    },
    exitCodeOf: (container) => exitCodeOf(api, container),
    startError: (container) => startError(api, container),
    async deploy(project, request) {
      await deploy(muted(context), project, request);
    },
  });
}

async function startError(api: Client, container: DockerContainer): Promise<CliError> {
  const { name, service, status, unit } = container;
  const { awaits, unplaced } = await api.unit(unit.name);
  return new CliError(`cannot start ${name}: ${unplaced ?? awaits ?? `it is ${status}`}`, {
    code: "service-failed",
    details: await lastLines(api, unit.name, { replaced: false }),
    hint: `flotilla ${service ? `compose logs ${service}` : `status ${unit.name}`} shows more`,
  });
}
