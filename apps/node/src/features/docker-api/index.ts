import type { Server } from "node:http";
import { resolve } from "node:path";
import { messageOf } from "@flotilla/internal";
import type { ProxyDrain } from "../../agent/traffic/leaving-units.js";
import { CONFINED_PIN } from "../../state/capabilities/confined.js";
import { COPY_PIN } from "../../state/units/copy-pin.js";
import { projectOfFile } from "../../state/units/project-of-file.js";
import type { ResolveRequest } from "../../state/units/unit-resolver.js";
import { devicesFeature } from "../devices/index.js";
import type { Feature, FeatureContext, FeatureDefinition, RunningParts } from "../feature.js";
import { type Images, imagesFeature } from "../images/index.js";
import { localPathsFeature } from "../local-paths/index.js";
import { networkFeature } from "../network/index.js";
import { PROJECT_LEFTOVERS, type Projects, projectsFeature } from "../projects/index.js";
import { SECRET_CONSUMERS, type Secrets, secretsFeature } from "../secrets/index.js";
import { volumesFeature } from "../volumes/index.js";
import { type DockerClient, MACHINE_CLIENT } from "./access/clients.js";
import { containerDeputy } from "./access/deputy.js";
import { socketResolver } from "./access/resolver.js";
import { grantedValues } from "./access/variables.js";
import type { DockerApi } from "./endpoints/docker-api.js";
import { socketFindings } from "./findings.js";
import { DOCKER_API_FOLLOWERS } from "./followers.js";
import { grantLeftovers, grantRoutes } from "./grant-routes.js";
import { type DockerServers, GuardSockets } from "./guard/sockets.js";
import { SocketHook } from "./hook.js";
import { proxyDrain } from "./proxy-drain.js";
import { DOCKER_API_KINDS } from "./records.js";
import { Refusals } from "./refusals.js";
import { socketRoutes } from "./routes.js";
import { MachineSocket } from "./sockets/machine-socket.js";
import { dockerServer } from "./sockets/server.js";
import { hasAppArmor } from "./view/read-proc.js";

interface Needs {
  readonly images: Images;
  readonly projects: Projects;
  readonly secrets: Secrets;
}

/** Docker's API, for the containers that mount its socket and for each machine. */
export const dockerApiFeature: FeatureDefinition<Feature, Needs> = {
  name: "docker-api",
  kinds: DOCKER_API_KINDS,
  followers: DOCKER_API_FOLLOWERS,
  needs: {
    devices: devicesFeature,
    images: imagesFeature,
    localPaths: localPathsFeature,
    network: networkFeature,
    projects: projectsFeature,
    secrets: secretsFeature,
    volumes: volumesFeature,
  },
  open: openDockerApi,
};

async function openDockerApi(
  context: FeatureContext,
  { images, projects, secrets }: Needs,
): Promise<Feature> {
  const { ownership } = projects;
  const { config, directory, store, keys, view, models, planner, peers, machineId } = context;
  const log = context.log.child({ part: "docker-api" });
  const refusals = new Refusals({
    view,
    machine: { id: machineId, name: config.name },
    now: Date.now,
  });
  const { promise: started, resolve: markStarted } = Promise.withResolvers<RunningParts>();
  // Most machines never get a request, and need not load the endpoints.
  let api: Promise<DockerApi> | undefined;
  async function loadApi(): Promise<DockerApi> {
    const { units, presence } = await started;
    const { DockerApi } = await import("./endpoints/docker-api.js");
    return new DockerApi(context, {
      directory,
      view,
      models,
      machineId,
      ownership,
      images,
      units,
      presence,
      secrets,
      refusals,
    });
  }
  const serverOf: DockerServers = (answer) =>
    dockerServer((exchange) => {
      api ??= loadApi();
      api.then((one) => answer(one, exchange)).catch(() => exchange.response.destroy());
    }).on("error", (error) => log.warn({ reason: messageOf(error) }, "a Docker socket has failed"));
  const serverFor = (caller: () => DockerClient): Server =>
    serverOf((one, exchange) => one.handle({ ...exchange, caller }));
  const guard = new GuardSockets(context, serverOf);
  // A job that systemd orders after the daemon must find them.
  await guard.update();
  const requested = config["docker-socket"];
  const own = new MachineSocket(
    requested || resolve(directory.path, "docker.sock"),
    serverFor(() => MACHINE_CLIENT),
  );
  const hook = new SocketHook({
    directory,
    view,
    machineId,
    log,
    serverFor,
    isDockerAt: (path) => own.isDockerAt(path),
    models,
    ownership,
  });
  const runsDocker = () => own.isDockerAt("/var/run/docker.sock");
  const choice = { view, models, peers, machineId, runsDocker };
  let drainOf: ProxyDrain | undefined;
  return {
    containerHost: images.runtime
      ? { runtime: images.runtime, hasAppArmor: hasAppArmor() }
      : undefined,
    contributions: [
      PROJECT_LEFTOVERS.contribute(grantLeftovers(context)),
      SECRET_CONSUMERS.contribute((machine) =>
        grantedValues(machine, { view, models, planner, ownership }),
      ),
    ],
    hooks: [hook],
    proxyDrain: (unit) => drainOf?.(unit),
    resolver: socketResolver(choice, (request) => isScoped(request, projects)),
    checks: {
      machine: async () => [
        ...(await socketFindings(config.name, requested ? own : undefined, hook)),
        ...refusals.findings(),
        ...guard.findings(),
      ],
    },
    start(running) {
      const { router, units } = running;
      router.deputize(containerDeputy({ view, models, machineId, ownership }));
      socketRoutes(router, {
        store,
        keys,
        view,
        models,
        peers,
        machineId,
        runsDocker,
        supervisor: units.supervisor,
      });
      grantRoutes(router, context);
      drainOf = proxyDrain(context, units.supervisor);
      hook.start(units.supervisor).catch((error: unknown) => {
        log.warn({ reason: messageOf(error) }, "cannot delete the sockets of earlier containers");
      });
      guard.start(running);
      markStarted(running);
    },
    async close() {
      hook.close();
      await Promise.all([own.close(), guard.close()]);
      void api?.then(
        (one) => one.close(),
        () => undefined,
      );
    },
  };
}

/** Tells whether a file is of a limited caller or of a copy. Their pins are made at the same time. */
function isScoped(request: ResolveRequest, { ownership }: Projects): boolean {
  const { name, content, project, pins, copyOf } = request;
  if (project !== undefined || copyOf !== undefined || CONFINED_PIN in pins || COPY_PIN in pins)
    return true;
  return (
    ownership.copy(projectOfFile(name, content) ?? ownership.ownerOf("unit", name) ?? "") !==
    undefined
  );
}
