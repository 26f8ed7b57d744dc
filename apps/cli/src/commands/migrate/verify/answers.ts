import { concurrently } from "../../../units/concurrently.js";
import type { DockerContainer } from "../docker/types.js";
import { hostRulesOf } from "./host-rules.js";
import { type Answer, ask, isSameAnswer, type Probe } from "./probe.js";

/** An answer that a move must keep. */
export interface RecordedAnswer {
  readonly probe: Probe;
  readonly answer: Answer;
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

/** Asks each fixed published port of these containers, and each proxy among them for their sites. */
export async function recordAnswers(
  containers: readonly DockerContainer[],
): Promise<RecordedAnswer[]> {
  const rules = containers.flatMap(({ Config }) => hostRulesOf(Config));
  const sites = new Map(rules.map((rule) => [rule.host + rule.path, rule]));
  const probes: Probe[] = [];
  await concurrently(containers.flatMap(publishedPorts), async (published) => {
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
function publishedPorts({ HostConfig, Mounts }: DockerContainer): PublishedPort[] {
  const hasSocket = Mounts.some(({ Source }) => Source.endsWith("/docker.sock"));
  return Object.entries(HostConfig.PortBindings ?? {}).flatMap(([key, bindings]) => {
    if (!key.endsWith("/tcp") && key !== "53/udp") return [];
    const protocol = key === "53/udp" ? "dns" : "tcp";
    const containerPort = Number.parseInt(key, 10);
    const fixed = (bindings ?? []).filter(({ HostPort }) => Number(HostPort) > 0);
    return fixed.map(({ HostIp, HostPort }): PublishedPort => {
      const port = Number(HostPort);
      const isProxy = hasSocket || WEB_PORTS.includes(port) || WEB_PORTS.includes(containerPort);
      return { probe: { protocol, address: localAddress(HostIp), port }, containerPort, isProxy };
    });
  });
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
