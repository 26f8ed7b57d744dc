// The new machine's side of a join through the underlay.
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { detectWireguard, observeHost } from "@flotilla/network";
import {
  foreignRoutes,
  UNDERLAY_LINK,
  type UnderlayState,
  wireguardPublicKey,
} from "@flotilla/network/internal";
import { MachineUnderlay, NEEDS_WIREGUARD } from "../../agent/underlay/machine-underlay.js";
import { UnderlayFiles } from "../../agent/underlay/underlay-files.js";
import { isReachable } from "../../api/is-reachable.js";
import { openDataDirectory } from "../../config/data-directory.js";
import { loadConfig } from "../../config/load-config.js";
import { NodeError } from "../../errors.js";
import { closedPort, INVITATION, REQUEST, withListeners } from "../../features/underlay/index.js";
import { Enrollment } from "../../pki/enrollment.js";
import { readIfPresent } from "../../pki/files.js";
import type { JoinToken } from "../../pki/join-token.js";
import type { Environment, Invocation } from "../arguments.js";
import { routedAddress } from "./network.js";
import type { GivenOptions } from "./options.js";

/** The side behind NAT repeats its handshake every 5 s, and may first need a relay. */
const CONNECT_MS = 30_000;
const POLL_MS = 250;
const ROUTES_MAX = 512;

/** Runs `flotillad underlay-request`, and returns its line. It changes only the data directory. */
export async function underlayRequest(
  { flags }: Invocation,
  environment: Environment,
): Promise<string> {
  if ((await detectWireguard()) === undefined) {
    throw new NodeError("failed", "this machine cannot use WireGuard", { hint: NEEDS_WIREGUARD });
  }
  const path = resolve(loadConfig({ flags, environment })["data-dir"]);
  const machineId = readIfPresent(join(path, "machine-id"))?.trim() || createMachineId(path);
  const observed = await observeHost();
  const routes = [...foreignRoutes(observed), ...(observed.policyRoutes ?? [])]
    .filter(({ link, destination }) => link !== UNDERLAY_LINK && !/\/[0-7]$/.test(destination))
    .map(({ destination }) => destination);
  return REQUEST.encode({
    machineId,
    publicKey: wireguardPublicKey(new UnderlayFiles(path).privateKey()),
    routes: [...new Set(routes)].slice(0, ROUTES_MAX),
    localEndpoint: routedAddress(),
  });
}

function createMachineId(path: string): string {
  using directory = openDataDirectory(path, "");
  return directory.machineId;
}

/** Returns the underlay of an invitation. Throws `bad-option` unless it is for this machine. */
export function readInvitation(text: string, given: GivenOptions): UnderlayState {
  const hint = "repeat flotilla machine add";
  const invitation = INVITATION.decode(text);
  if (invitation === undefined) {
    throw new NodeError("bad-option", "--underlay: the invitation is incomplete or mistyped", {
      hint,
    });
  }
  const { publicKey, state } = invitation;
  const files = new UnderlayFiles(given.load()["data-dir"]);
  if (publicKey !== wireguardPublicKey(files.privateKey())) {
    throw new NodeError("bad-option", "--underlay: the invitation is for another machine", {
      hint,
    });
  }
  if ((given.options["public-ip"] ?? state.address) !== state.address) {
    throw new NodeError(
      "bad-option",
      `--public-ip: the tunnel gives this machine ${state.address}`,
      {
        hint: "leave out --public-ip",
      },
    );
  }
  return withListeners(state, given.load());
}

/**
 * Runs the rest of a join while the machine's underlay is up. `invited` replaces the saved one. If the
 * machine has not joined in the end, the underlay is removed again; if no manager answers through a new
 * one, the previous one returns.
 */
export async function withUnderlay<T>(
  {
    dataDirectory,
    token,
    invited,
  }: {
    readonly dataDirectory: string;
    readonly token: JoinToken | undefined;
    readonly invited: UnderlayState | undefined;
  },
  work: () => Promise<T>,
): Promise<T> {
  await using underlay = new MachineUnderlay(dataDirectory);
  try {
    if (invited === undefined) await underlay.sync();
    else await connect(underlay, invited, token?.apis ?? []);
    return await work();
  } catch (error) {
    if (!new Enrollment(dataDirectory).exists) await underlay.remove().catch(() => undefined);
    throw error;
  }
}

async function connect(
  underlay: MachineUnderlay,
  state: UnderlayState,
  apis: readonly string[],
): Promise<void> {
  const previous = underlay.files.readState();
  underlay.files.writeState(state);
  await underlay.sync();
  const deadline = performance.now() + CONNECT_MS;
  while (underlay.failure === undefined && performance.now() < deadline) {
    if ((await Promise.all(apis.map(isReachable))).includes(true)) return;
    await sleep(POLL_MS);
  }

  const error = underlay.failure ?? silence(underlay, state, apis);
  if (previous !== undefined) underlay.files.writeState(previous);
  await underlay.sync();
  throw error;
}

function silence(
  { paths }: MachineUnderlay,
  state: UnderlayState,
  apis: readonly string[],
): NodeError {
  const managers = state.peers.filter(({ role }) => role === "manager").map(({ id }) => id);
  const up = paths.find((path) => managers.includes(path.id) && path.state === "up");
  if (up !== undefined) {
    return new NodeError(
      "machine-unreachable",
      `the tunnel is up, but no manager answers at ${apis.join(", ")}`,
      {
        hint: `on ${up.name}, allow the cluster's TCP ports from ${state.address}`,
      },
    );
  }
  return new NodeError("machine-unreachable", "no manager answers through the tunnel", {
    hint: `check that ${closedPort(state, managers[0] ?? "", "this machine")}`,
  });
}
