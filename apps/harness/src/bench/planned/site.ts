import { existsSync } from "node:fs";
import { join } from "node:path";
import { TestNetwork } from "@flotilla/test-support";
import { REPOSITORY } from "../../cluster/executables.js";
import { NO_SYSTEMD } from "../../cluster/systemd-host.js";
import { Machine } from "../docker/machine.js";
import { serveStorage } from "../docker/registry.js";
import { DOCKER } from "../docker/sides.js";
import type { Cleanup } from "../docker/trial.js";
import { createProject, type Project } from "./project.js";
import { Server } from "./server.js";
import type { Side } from "./sides.js";

/** The output of scripts/application-images/build.sh. */
const IMAGES = join(REPOSITORY, ".cache/application-images/registry");

/** A side's running machines. */
export interface Site {
  readonly side: Side;
  readonly project: Project;
  /** Sends the requests. */
  readonly client: Machine;
  /** The addresses that serve the application. */
  readonly addresses: readonly string[];
  /** Flotilla's machines. Docker has none. */
  readonly servers: readonly Server[];
  /** Runs `flotilla` or `docker` in the project's directory. Rejects if it fails. */
  cli(...args: string[]): Promise<string>;
}

/** Options of {@link startSite}. */
export interface SiteOptions {
  /** An empty directory for the machines' files. */
  readonly directory: string;
  /** The root of a built checkout. */
  readonly release: string;
  /** Further options of each flotillad. The benchmark gives none. */
  readonly daemonFlags?: readonly string[];
  /** Gets the steps that remove the site, even if its start fails. */
  readonly cleanups: Cleanup[];
}

/** The parts that both engines build on. */
interface Base extends SiteOptions, Pick<Site, "side" | "project" | "client"> {
  readonly network: TestNetwork;
  /** The path of the registry's certificate. */
  readonly certificate: string;
}

/** Returns the reason why no site can start here, if there is one. */
export function siteUnavailable(): string | undefined {
  const hasImages = ["postgres", "redis", "python", "wordpress"].every((name) =>
    existsSync(join(IMAGES, "docker/registry/v2/repositories", name, "_manifests/tags/2")),
  );
  if (!hasImages) return "needs npm run conformance:fetch and scripts/install-test-tools.sh --full";
  return existsSync("/dev/loop-control") ? NO_SYSTEMD : "needs loop devices";
}

/** Starts a side's machines, in a network that has no uplink. */
export async function startSite(side: Side, options: SiteOptions): Promise<Site> {
  const { directory, cleanups } = options;
  const project = await createProject(directory, side.proxy);
  const network = await TestNetwork.create();
  cleanups.push(() => network[Symbol.asyncDispose]());
  const registry = await serveStorage(network, directory, IMAGES);
  cleanups.push(() => registry[Symbol.asyncDispose]());
  const client = await Machine.boot(await network.addHost("client"), join(directory, "client"));
  cleanups.push(() => client[Symbol.asyncDispose]());

  const base = { ...options, side, project, client, network, certificate: registry.certificate };
  return side.engine === "docker" ? startDocker(base) : startFlotilla(base);
}

async function startDocker(base: Base): Promise<Site> {
  const { side, project, client, network, directory, cleanups } = base;
  const machine = await Machine.boot(await network.addHost("m1"), join(directory, "m1"));
  cleanups.push(() => machine[Symbol.asyncDispose]());
  machine.environment["SSL_CERT_FILE"] = base.certificate;
  await DOCKER.start([machine]);

  const cli: Site["cli"] = (...args) => machine.run(["docker", ...args], project.directory);
  return { side, project, client, addresses: [machine.host.ip], servers: [], cli };
}

async function startFlotilla(base: Base): Promise<Site> {
  const { side, project, client, network, directory, release, daemonFlags = [], cleanups } = base;
  const servers: Server[] = [];
  let token: string | undefined;
  for (let number = 1; number <= side.machines; number++) {
    const roundTripMs = number === side.machines ? side.roundTripMs : undefined;
    const options = { network, directory, release, programs: project.programs, roundTripMs };
    const server = new Server(await network.addHost(`m${number}`), options);
    cleanups.push(() => server[Symbol.asyncDispose]());
    servers.push(server);
    const setUp = token ? ["join", token] : ["init"];
    const flags = [...setUp, "--network-backend=vxlan", ...daemonFlags];
    const printed = await server.install(base.certificate, flags);
    token ??= /flj1_[\w-]+/.exec(printed)![0];
  }

  const flotilla = [process.execPath, join(release, "bin/flotilla")];
  const cli: Site["cli"] = (...args) => client.run([...flotilla, ...args], project.directory);
  const context = await servers[0]!.run("flotilla", "context", "create", "client", "--role=admin");
  await cli("context", "import", /flc1_\S+/.exec(context)![0]);
  return { side, project, client, addresses: servers.map(({ host }) => host.ip), servers, cli };
}
