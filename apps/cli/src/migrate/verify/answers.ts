import { isIPv4 } from "node:net";
import { concurrently } from "@flotilla/internal";
import type { DockerContainer } from "../docker/types.js";
import { overlaps } from "../plan/networks.js";
import { ephemeralPorts, listenersOf } from "./listeners.js";
import { type Answer, ask, isSameAnswer, type Probe, steadyAnswer } from "./probe.js";
import { familyOf, isOnHost, listProcesses, type ServerProcess } from "./processes.js";
import { configuredSites, proxiesAmong } from "./proxies/index.js";
import { distinctSites, type Site, sitesOf } from "./sites.js";

/** An answer that a move must keep. */
export interface RecordedAnswer {
  readonly probe: Probe;
  readonly answer: Answer;
}

/** A port of the server that leads to a container. */
interface Binding {
  readonly protocol: string;
  readonly address: string;
  readonly port: number;
  readonly containerPort: number;
}

interface PublishedPort {
  readonly probe: Probe;
  readonly containerPort: number;
  /** The sites that it may serve. */
  readonly sites: readonly Site[];
}

/** Servers on these ports would log a request as an attack, or print it. */
const NOT_HTTP = [22, 25, 53, 445, 515, 1883, 3306, 5432, 5672, 6379, 9100, 11211, 27017];
const WEB_PORTS = [80, 443];

/**
 * Asks each fixed port that these containers have on the server, and each proxy for its sites. It skips
 * the server's addresses in `movingSubnets`, which come and go with the containers of those networks.
 */
export async function recordAnswers(
  containers: readonly DockerContainer[],
  movingSubnets: readonly string[] = [],
): Promise<RecordedAnswer[]> {
  const declared = containers.flatMap(({ Config }) => sitesOf(Config));
  const processes = await listProcesses();
  const ports = await Promise.all(containers.map((one) => portsOf(one, declared, processes)));
  return answersOf(ports.flat(), movingSubnets);
}

/** Asks the proxies that run outside any container for their sites, which may lead to moving containers. */
export async function recordHostProxies(
  processes: readonly ServerProcess[],
  movingSubnets: readonly string[] = [],
): Promise<RecordedAnswer[]> {
  const ports: PublishedPort[] = [];
  for (const proxy of proxiesAmong(processes)) {
    const sites = (await isOnHost(proxy)) ? await configuredSites(proxy) : [];
    if (sites.length === 0) continue;
    const listeners = (await listenersOf(proxy.pid)).filter(({ protocol }) => protocol === "tcp");
    for (const { address, port } of listeners) {
      const probe: Probe = { protocol: "tcp", address: localAddress(address), port };
      ports.push({ probe, containerPort: port, sites });
    }
  }
  return answersOf(ports, movingSubnets);
}

/** Selects the answers that are still the recorded ones. */
export async function unchangedAnswers(
  answers: readonly RecordedAnswer[],
): Promise<RecordedAnswer[]> {
  const kept: RecordedAnswer[] = [];
  await concurrently(answers, async (recorded) => {
    if (isSameAnswer(recorded.answer, await ask(recorded.probe))) kept.push(recorded);
  });
  return kept;
}

async function answersOf(
  ports: readonly PublishedPort[],
  movingSubnets: readonly string[],
): Promise<RecordedAnswer[]> {
  const isLasting = ({ probe: { address } }: PublishedPort): boolean =>
    !isIPv4(address) || !movingSubnets.some((subnet) => overlaps(subnet, `${address}/32`));
  const probes: Probe[] = [];
  await concurrently(ports.filter(isLasting), async (published) => {
    const { probe, sites } = published;
    probes.push(probe);
    const protocol = await webProtocolOf(published);
    if (protocol === undefined) return;
    const others = distinctSites(sites).filter(({ host, path }) => host || path !== "/");
    probes.push({ ...probe, protocol }, ...others.map((site) => ({ ...probe, ...site, protocol })));
  });

  const recorded: RecordedAnswer[] = [];
  await concurrently(probes, async (probe) => {
    const answer = await steadyAnswer(probe);
    if (answer !== undefined) recorded.push({ probe, answer });
  });
  return recorded;
}

/** UDP has no general question, so only name servers are asked. */
async function portsOf(
  container: DockerContainer,
  declared: readonly Site[],
  processes: readonly ServerProcess[],
): Promise<PublishedPort[]> {
  const { HostConfig, Mounts, State } = container;
  const sharesNetwork = HostConfig.NetworkMode === "host";
  const bindings = sharesNetwork ? await hostBindings(container) : publishedBindings(container);
  const hasSocket = Mounts.some(({ Source }) => Source.endsWith("/docker.sock"));
  const proxies = bindings.length > 0 ? proxiesAmong(familyOf(State.Pid, processes)) : [];
  const configured = (await Promise.all(proxies.map(configuredSites))).flat();
  return bindings.flatMap(({ protocol, address, port, containerPort }): PublishedPort[] => {
    const isDns = protocol === "udp" && containerPort === 53;
    if (protocol !== "tcp" && !isDns) return [];
    const probe: Probe = { protocol: isDns ? "dns" : "tcp", address: localAddress(address), port };
    const mayRoute = hasSocket || WEB_PORTS.includes(port) || WEB_PORTS.includes(containerPort);
    return [{ probe, containerPort, sites: [...configured, ...(mayRoute ? declared : [])] }];
  });
}

function publishedBindings({ HostConfig }: DockerContainer): Binding[] {
  const bindings = Object.entries(HostConfig.PortBindings ?? {}).flatMap(([key, hostSides]) => {
    const [containerPort, protocol = "tcp"] = key.split("/");
    return (hostSides ?? []).map(({ HostIp, HostPort }) => ({
      protocol,
      address: HostIp,
      port: Number(HostPort),
      containerPort: Number(containerPort),
    }));
  });
  return bindings.filter(({ port }) => port > 0);
}

/** A port that the kernel may have chosen differs after each start, so it counts only if it is exposed. */
async function hostBindings({ State, Config }: DockerContainer): Promise<Binding[]> {
  const isEphemeral = await ephemeralPorts();
  const exposed = Object.keys(Config.ExposedPorts ?? {});
  const listeners = await listenersOf(State.Pid);
  return listeners
    .filter(({ protocol, port }) => !isEphemeral(port) || exposed.includes(`${port}/${protocol}`))
    .map((listener) => ({ ...listener, containerPort: listener.port }));
}

function localAddress(bound: string): string {
  if (bound === "::") return "::1";
  return bound === "" || bound === "0.0.0.0" ? "127.0.0.1" : bound;
}

async function webProtocolOf({
  probe,
  containerPort,
}: PublishedPort): Promise<"http" | "https" | undefined> {
  if (NOT_HTTP.includes(containerPort) || (await ask(probe)) !== "open") return undefined;
  if (containerPort === 443 || probe.port === 443) return "https";
  // A TLS server responds to plain HTTP with status 400, or closes the connection.
  const answer = await ask({ ...probe, protocol: "http" });
  return answer === "none" || answer === 400 ? "https" : "http";
}
