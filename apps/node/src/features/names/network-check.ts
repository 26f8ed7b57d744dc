// Tests the paths of an application's traffic on the running network, with two containers and a Caddy.
// The check needs no image, changes no route, and stores nothing in the cluster.

import { randomBytes } from "node:crypto";
import { connect } from "node:net";
import { resolve as resolvePath } from "node:path";
import { readOutcome } from "@flotilla/client/internal";
import { hasCapability, messageOf, sleep } from "@flotilla/internal";
import { contains, DNS_PORT } from "@flotilla/network/internal";
import * as v from "valibot";
import { checked } from "../../api/checked.js";
import { streamJob } from "../../api/job-stream.js";
import { type Router, readJson } from "../../api/router.js";
import { NodeError } from "../../errors.js";
import { findProgram } from "../../find-program.js";
import { limited } from "../../limited.js";
import { isDistant } from "../../state/membership/distant.js";
import { nameOfMachine } from "../../state/membership/roster.js";
import { type RunTrial, withTrialContainers } from "../../trial-containers.js";
import type { FeatureContext } from "../feature.js";
import type { MachineNetwork } from "../network/index.js";
import CLIENT from "./check-client.pl?raw";
import SERVER from "./check-server.pl?raw";
import { answersThroughCaddy } from "./trial-proxy.js";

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

const IN_FIREWALL = "in this machine's firewall";

type Attached = Awaited<ReturnType<MachineNetwork["attach"]>>;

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
        const name = `check-${randomBytes(8).toString("hex")}`;
        const units = [`${name}-server.service`, `${name}-client.service`] as const;
        const request = {
          networks: [{ name, aliases: [], internal: false }],
          outsideOnly: true,
          localOnly: true,
          signal: limited(signal, CHECK_MS),
        };
        try {
          const server = await network.attach({ ...request, name: units[0] });
          const client = await network.attach({ ...request, name: units[1] });
          await flushNames();
          return await withTrialContainers(
            context.config["oci-runtime"],
            context.directory.path,
            (run) => checkPaths(context, run, server, client, request.signal),
          );
        } finally {
          for (const unit of units) await network.detach(unit).catch(() => undefined);
        }
      }),
    )
    .on(
      REACH_ROUTE,
      async ({ request, response, caller, signal }) => {
        const schema = v.object({ address: v.pipe(v.string(), v.ipv4()) });
        const { address } = checked(schema, await readJson(request));
        // A machine checks only its own containers. One with the peer key has no ID.
        const allowed = (): string | undefined =>
          caller.machineId === undefined
            ? network.applied?.range
            : context.view.records.subnet.get(caller.machineId)?.value.subnet;
        const isContainer = (): boolean => contains(allowed() ?? "0.0.0.0/32", address);
        await streamJob(response, async () => ({
          isReached: await reaches(address, signal, isContainer),
        }));
      },
      { workers: true },
    );
}

async function checkPaths(
  context: FeatureContext,
  run: RunTrial,
  server: Attached,
  client: Attached,
  given: AbortSignal,
): Promise<PathCheck[]> {
  const { address, dnsServers } = server;
  const done = new AbortController();
  const signal = AbortSignal.any([given, done.signal]);
  let serving: Promise<unknown> | undefined;
  try {
    const hasNames = await new Promise<boolean>((resolve, reject) => {
      const onOutput = (output: string): void => {
        if (/answered$/m.test(output)) resolve(!output.includes("unanswered"));
      };
      const serverArguments = [CHECK_MS / 1_000, PORT, address, ...dnsServers].map(String);
      serving = run({
        program: SERVER,
        arguments: serverArguments,
        network: server,
        signal,
        onOutput,
      }).then(reject, reject);
    }).catch(containerFailed);
    const clientArguments = [REACH_MS / 1_000, PORT, address].map(String);
    const [printed, ingress, remote] = await Promise.all([
      run({ program: CLIENT, arguments: clientArguments, network: client, signal }).catch(
        containerFailed,
      ),
      checkIngress(context, address, signal),
      reachFromPeer(context, address, signal),
    ]);
    const forwarding = `accept forwarding from and to flotilla* ${IN_FIREWALL}`;
    const names = `accept UDP and TCP port ${DNS_PORT} from flotillav* ${IN_FIREWALL}`;
    const checks = [
      outcome(hasNames, "a container", "look up names", names),
      outcome(printed.includes("reached"), "a container", "reach another", forwarding),
      ingress,
    ];
    if (remote === undefined) return checks;
    const hint = `${forwarding}, and output to flotilla* on ${remote.name}`;
    return [...checks, outcome(remote.isReached, remote.name, "reach a container here", hint)];
  } finally {
    done.abort();
    await serving;
  }
}

function containerFailed(cause: unknown): never {
  throw new NodeError("failed", `a trial container failed: ${messageOf(cause)}`, { cause });
}

function outcome(works: boolean, subject: string, verb: string, hint: string): PathCheck {
  return works ? { what: `${subject} can ${verb}` } : { what: `${subject} cannot ${verb}`, hint };
}

/** A machine that serves no ingress still connects to its containers, as for health checks. */
async function checkIngress(
  { config }: FeatureContext,
  address: string,
  signal: AbortSignal,
): Promise<PathCheck> {
  const caddy = config.ingress ? findProgram("caddy", process.env["PATH"] ?? "") : undefined;
  const verb = "reach a container";
  const hint = `accept output to flotilla* ${IN_FIREWALL} (ufw allow out on flotilla+)`;
  if (caddy === undefined)
    return outcome(await reaches(address, signal), "this machine", verb, hint);
  try {
    const limit = limited(signal, REACH_MS);
    const isAnswered = await answersThroughCaddy(resolvePath(caddy), `${address}:${PORT}`, limit);
    return outcome(isAnswered, "Caddy", verb, hint);
  } catch (error) {
    const what = `Caddy does not start: ${messageOf(error)}`;
    return { what, hint: `check that every user can run ${caddy}, or install it again` };
  }
}

/** Asks up to three machines in turn, because one may not answer. */
async function reachFromPeer(
  { view, peers, machineId, log }: FeatureContext,
  address: string,
  signal: AbortSignal,
): Promise<{ readonly name: string; readonly isReached: boolean } | undefined> {
  const live = [...view.machines].filter(([, { value }]) => hasCapability(value, "network"));
  // A worker may follow none of them.
  const known = new Map<string, unknown>([
    ...live,
    ...(view.isPartial ? view.records.networkPeer : []),
  ]);
  // The firewall keeps a distant machine from the trial container.
  const helpers = [...known.keys()].filter((id) => id !== machineId && !isDistant(view, id));
  for (const id of helpers.slice(0, 3)) {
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
