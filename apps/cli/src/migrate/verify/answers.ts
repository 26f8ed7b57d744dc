import { isIPv4 } from "node:net";
import { concurrently } from "@flotilla/internal";
import type { DockerContainer } from "../docker/types.js";
import { overlaps } from "../plan/networks.js";
import { ephemeralPorts, listenersOf } from "./listeners.js";
import { type Answer, ask, isSameAnswer, type Probe } from "./probe.js";
import { sitesOf } from "./sites.js";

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
  /** The container may route by host name. */
  readonly isProxy: boolean;
}

/** Servers on these ports would log a request as an attack, or print it. */
const NOT_HTTP = [22, 25, 53, 445, 515, 1883, 3306, 5432, 5672, 6379, 9100, 11211, 27017];
const WEB_PORTS = [80, 443];

/**
 * Asks each fixed port that these containers have on the server, and each proxy for their sites. It skips
 * the server's addresses in `movingSubnets`, which come and go with the containers of those networks.
 */
export async function recordAnswers(
  containers: readonly DockerContainer[],
  movingSubnets: readonly string[] = [],
): Promise<RecordedAnswer[]> {
  const rules = containers.flatMap(({ Config }) => sitesOf(Config));
  const sites = new Map(rules.map((rule) => [rule.host + rule.path, rule]));
  const probes: Probe[] = [];
  const ports = await Promise.all(containers.map(portsOf));
  const isLasting = ({ probe: { address } }: PublishedPort): boolean =>
    !isIPv4(address) || !movingSubnets.some((subnet) => overlaps(subnet, `${address}/32`));
  await concurrently(ports.flat().filter(isLasting), async (published) => {
    const { probe, isProxy } = published;
    probes.push(probe);
    const protocol = await webProtocolOf(published);
    if (protocol === undefined) return;
    probes.push({ ...probe, protocol });
    for (const site of isProxy ? sites.values() : []) probes.push({ ...probe, ...site, protocol });
  });

  // An answer that is an error already, or that changes by itself, says nothing about the move.
  const recorded: RecordedAnswer[] = [];
  await concurrently(probes, async (probe) => {
    const answer = await ask(probe);
    const isError = answer === "none" || answer === 429 || Number(answer) >= 500;
    if (!isError && isSameAnswer(answer, await ask(probe))) recorded.push({ probe, answer });
  });
  return recorded;
}

/** UDP has no general question, so only name servers are asked. */
async function portsOf(container: DockerContainer): Promise<PublishedPort[]> {
  const { HostConfig, Mounts } = container;
  const isOnHost = HostConfig.NetworkMode === "host";
  const bindings = isOnHost ? await hostBindings(container) : publishedBindings(container);
  const hasSocket = Mounts.some(({ Source }) => Source.endsWith("/docker.sock"));
  return bindings.flatMap(({ protocol, address, port, containerPort }): PublishedPort[] => {
    const isDns = protocol === "udp" && containerPort === 53;
    if (protocol !== "tcp" && !isDns) return [];
    const probe: Probe = { protocol: isDns ? "dns" : "tcp", address: localAddress(address), port };
    const isProxy = hasSocket || WEB_PORTS.includes(port) || WEB_PORTS.includes(containerPort);
    return [{ probe, containerPort, isProxy }];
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
