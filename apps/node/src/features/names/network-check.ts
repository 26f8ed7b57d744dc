// Tests the paths of an application's traffic on the running network, from a container's namespace.
// The namespace is attached like a build's, so the check needs no image and changes no route of Caddy.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import { createInterface } from "node:readline";
import { readOutcome } from "@flotilla/client";
import { messageOf, sleep } from "@flotilla/internal";
import { contains, DNS_PORT } from "@flotilla/network";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { streamJob } from "../../api/job-stream.js";
import { type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { limited } from "../../limited.js";
import { nameOfMachine } from "../../state/roster.js";
import type { FeatureContext } from "../feature.js";
import type { MachineNetwork } from "../network/index.js";

export const NETWORK_CHECK_ROUTE = "POST /flotilla/v1/local/network-check";
const REACH_ROUTE = "POST /flotilla/v1/local/network-check/reach";

/** The outcome of one path. It has a hint if it failed. */
export interface PathCheck {
  readonly what: string;
  readonly hint?: string;
}

const PORT = 7979;
/** A new machine's routes reach the others within this time. */
const REACH_MS = 20_000;
const CHECK_MS = 120_000;

/** Listens, looks up its own address, prints whether an answer came, and waits for its input to end. */
const PROGRAM = `use Socket; $| = 1; my ($address, $server) = @ARGV; my ($listener, $dns);
socket($listener, PF_INET, SOCK_STREAM, 0) && bind($listener, sockaddr_in(${PORT}, INADDR_ANY))
  && listen($listener, 64) && socket($dns, PF_INET, SOCK_DGRAM, 0) or die "$!\\n";
my $query = pack "n6 (C/a)6 x n2", 1, 256, 1, 0, 0, 0, reverse(split /[.]/, $address), "in-addr", "arpa", 12, 1;
my $answered;
for (1 .. 15) {
  send $dns, $query, 0, sockaddr_in(53, inet_aton($server));
  vec(my $ready, fileno $dns, 1) = 1;
  last if $answered = select($ready, undef, undef, 1) > 0;
}
print $answered ? "yes\\n" : "no\\n";
<STDIN>`;

/** Adds the route for `flotillad check`, and the one with which another machine helps. */
export function networkCheckRoutes(
  router: Router,
  context: FeatureContext,
  network: MachineNetwork,
  flushNames: () => Promise<void>,
): void {
  router
    .on(NETWORK_CHECK_ROUTE, ({ response, signal }) =>
      streamJob(response, async () => {
        const name = `check-${randomBytes(8).toString("hex")}.service`;
        const request = {
          name,
          networks: [],
          outsideOnly: true,
          signal: limited(signal, CHECK_MS),
        };
        const attached = await network.attach(request);
        try {
          await flushNames();
          return await checkPaths(context, attached, request.signal);
        } finally {
          await network.detach(name).catch(() => undefined);
        }
      }),
    )
    .on(
      REACH_ROUTE,
      async ({ request, response, signal }) => {
        const schema = v.object({ address: v.pipe(v.string(), v.ipv4()) });
        const { address } = checked(schema, await readJson(request));
        const isContainer = (): boolean =>
          contains(network.applied?.range ?? "0.0.0.0/32", address);
        await streamJob(response, async () => ({
          isReached: await reaches(address, signal, isContainer),
        }));
      },
      { workers: true },
    );
}

async function checkPaths(
  context: FeatureContext,
  { namespacePath, address, dnsServers }: Awaited<ReturnType<MachineNetwork["attach"]>>,
  signal: AbortSignal,
): Promise<PathCheck[]> {
  const args = [`--net=${namespacePath}`, "perl", "-e", PROGRAM, address, ...dnsServers];
  const child = spawn("nsenter", args, { stdio: ["pipe", "pipe", "ignore"], signal });
  child.on("error", () => undefined);
  try {
    const { value } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
    if (value === undefined)
      throw new NodeError("failed", "cannot run Perl in a container's network");
    const outcome = (works: boolean, subject: string, verb: string, hint: string): PathCheck =>
      works ? { what: `${subject} can ${verb}` } : { what: `${subject} cannot ${verb}`, hint };
    const [isLocal, remote] = await Promise.all([
      reaches(address, signal),
      reachFromPeer(context, address, signal),
    ]);
    const firewall = "in this machine's firewall";
    return [
      outcome(
        value === "yes",
        "a container",
        "look up names",
        `accept UDP and TCP port ${DNS_PORT} from flotillav* ${firewall}`,
      ),
      outcome(
        isLocal,
        "this machine's ingress",
        "reach a container",
        `accept output to flotilla* ${firewall} (ufw allow out on flotilla+)`,
      ),
      ...(remote
        ? [
            outcome(
              remote.isReached,
              remote.name,
              "reach a container here",
              `accept forwarding from and to flotilla* ${firewall}, and output to flotilla* on ${remote.name}`,
            ),
          ]
        : []),
    ];
  } finally {
    child.kill();
  }
}

/** Asks up to three machines in turn, because an older release cannot help. */
async function reachFromPeer(
  { view, peers, machineId, log }: FeatureContext,
  address: string,
  signal: AbortSignal,
): Promise<{ readonly name: string; readonly isReached: boolean } | undefined> {
  const live = [...view.machines].filter(([, { value }]) =>
    value.capabilities?.includes("network"),
  );
  // A worker may follow none of them.
  const known = new Map<string, unknown>([
    ...live,
    ...(view.isPartial ? view.records.networkPeer : []),
  ]);
  for (const id of [...known.keys()].filter((one) => one !== machineId).slice(0, 3)) {
    const name = nameOfMachine(view, id);
    try {
      const answer = await peers.open(id, { route: REACH_ROUTE, body: { address }, signal });
      return { name, ...(await readOutcome<{ isReached: boolean }>(answer)) };
    } catch (error) {
      log.debug({ machine: name, reason: messageOf(error) }, "no help with the network check");
    }
  }
  return undefined;
}

async function reaches(host: string, given: AbortSignal, isAllowed = () => true): Promise<boolean> {
  const signal = limited(given, REACH_MS);
  for (; !signal.aborted; await sleep(200, signal)) {
    if (!isAllowed()) continue;
    const socket = connect({ host, port: PORT, timeout: 2_000 });
    const isOpen = await new Promise<boolean>((resolve) => {
      socket.on("connect", () => resolve(true));
      socket.on("error", () => resolve(false)).on("timeout", () => resolve(false));
    });
    socket.destroy();
    if (isOpen) return true;
  }
  return false;
}
