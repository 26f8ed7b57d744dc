import { createSocket } from "node:dgram";
import type { UnderlayPath } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { Launcher, NetworkError } from "@flotilla/network";
import {
  chooseRelays,
  HostUnderlay,
  type PeerTraffic,
  PROBE_PORT,
  type UnderlayState,
} from "@flotilla/network/internal";
import { NodeError } from "../../errors.js";
import { Serial } from "../../serial.js";
import { Answers } from "./answers.js";
import { UnderlayFiles } from "./underlay-files.js";

const INTERVAL_MS = 5_000;
/** After a change, passes are more frequent until every path is up, for this long at most. */
const SETTLING = { intervalMs: 500, forMs: 15_000 };
/** Another firewall may be reloaded, and so lose the underlay's rules, without any other sign. */
const FIREWALLS_MS = 30_000;

/** The hint for a machine that cannot create a WireGuard link. */
export const NEEDS_WIREGUARD =
  "run flotillad as root, and install wireguard-tools; a kernel without WireGuard also needs wireguard-go and /dev/net/tun";

/**
 * Keeps the host's underlay as its saved state says, and chooses the relays. It needs no store, so it
 * runs before the node and outlasts its restarts. Without a saved state it has no timer and runs nothing.
 */
export class MachineUnderlay implements AsyncDisposable {
  readonly files: UnderlayFiles;
  /** Why the last pass failed. */
  failure: NodeError | undefined;
  /** Its process starts with the first command. */
  #launcher = new Launcher();
  readonly #host = new HostUnderlay((command, input) => this.#launcher.run(command, input));
  readonly #answers = new Answers();
  readonly #serial = new Serial();
  readonly #onFailure: (error: NodeError) => void;
  #paths: readonly UnderlayPath[] = [];
  #timer: NodeJS.Timeout | undefined;
  #changedAtMs = -Infinity;
  #firewallsAtMs = -Infinity;
  #isClosed = false;

  /** `onFailure` is called when a pass fails for a new reason. */
  constructor(dataDirectory: string, onFailure: (error: NodeError) => void = () => undefined) {
    this.files = new UnderlayFiles(dataDirectory);
    this.#onFailure = onFailure;
  }

  /** The paths to the peers at the last pass. */
  get paths(): readonly UnderlayPath[] {
    return this.#paths;
  }

  /**
   * Applies the saved state now, and again every few seconds, also after a failure. Each pass reads the
   * file, which `flotillad join` may replace. Never rejects: see {@link MachineUnderlay.failure}.
   */
  sync(): Promise<void> {
    return this.#serial.run(async () => {
      clearTimeout(this.#timer);
      if (this.#isClosed) return;
      try {
        const state = this.files.readState();
        if (state !== undefined) await this.#apply(state);
        this.failure = undefined;
        if (state === undefined) return;
      } catch (error) {
        this.#failed(error);
      }
      const isRecent = performance.now() - this.#changedAtMs < SETTLING.forMs;
      const isSettling = isRecent && this.#paths.some(({ state, via }) => via || state === "down");
      const waitMs = isSettling ? SETTLING.intervalMs : INTERVAL_MS;
      this.#timer = setTimeout(() => void this.sync(), waitMs).unref();
    });
  }

  /** Takes the underlay off the host, and returns whether the machine had one. The saved state stays. */
  takeDown(): Promise<boolean> {
    return this.#serial.run(() => this.#takeDown());
  }

  /** Takes the underlay off the host, and deletes the saved state. */
  remove(): Promise<void> {
    return this.#serial.run(async () => {
      if (await this.#takeDown()) this.files.deleteState();
    });
  }

  /** Leaves the underlay in place for the containers and for the next daemon. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    await this.sync();
    this.#launcher[Symbol.dispose]();
  }

  async #takeDown(): Promise<boolean> {
    const state = this.files.readState();
    if (state === undefined) return false;
    await this.#host.remove(state);
    this.#launcher[Symbol.dispose]();
    this.#launcher = new Launcher();
    clearTimeout(this.#timer);
    this.#paths = [];
    this.failure = undefined;
    return true;
  }

  async #apply(state: UnderlayState): Promise<void> {
    const traffic = await this.#host.traffic();
    const monotonicMs = performance.now();
    const keys = this.#answers.update(traffic, { monotonicMs, epochMs: Date.now() });
    const answering = new Set(
      state.peers.filter(({ publicKey }) => keys.has(publicKey)).map(({ id }) => id),
    );
    const relays = chooseRelays(state, answering);
    this.#paths = pathsOf(state, relays, answering, traffic);

    const hasChanged = await this.#host.apply(state, relays, this.files.privateKey());
    if (hasChanged) this.#changedAtMs = monotonicMs;
    await probe(state.peers.filter(({ id }) => !relays.has(id)).map(({ address }) => address));
    if (!hasChanged && monotonicMs - this.#firewallsAtMs < FIREWALLS_MS) return;
    await this.#host.openFirewalls(state);
    this.#firewallsAtMs = monotonicMs;
  }

  #failed(cause: unknown): void {
    const known = NodeError.is(cause) || NetworkError.is(cause) ? cause.hint : undefined;
    const message = `cannot set up the tunnel between the sites: ${messageOf(cause)}`;
    const hint = known ?? (/wireguard|not permitted/i.test(message) ? NEEDS_WIREGUARD : undefined);
    const error = new NodeError("failed", message, { cause, ...(hint && { hint }) });
    if (message !== this.failure?.message) this.#onFailure(error);
    this.failure = error;
  }
}

function pathsOf(
  { peers }: UnderlayState,
  relays: ReadonlyMap<string, string>,
  answering: ReadonlySet<string>,
  traffic: ReadonlyMap<string, PeerTraffic>,
): UnderlayPath[] {
  return peers.map((peer) => {
    const { id, name, address } = peer;
    const next = peers.find((each) => each.id === relays.get(id)) ?? peer;
    const endpoint = traffic.get(next.publicKey)?.endpoint;
    const state = answering.has(next.id) ? "up" : "down";
    return {
      id,
      name,
      address,
      state,
      ...(next !== peer && { via: next.name }),
      ...(endpoint && { endpoint }),
    };
  });
}

/**
 * Sends a datagram to each address. WireGuard answers data, and repeats the handshake if it gets no
 * answer. With keepalives alone, it would take two minutes to notice that a peer has rebooted.
 */
async function probe(addresses: readonly string[]): Promise<void> {
  await using socket = createSocket("udp4").on("error", () => undefined);
  const send = (address: string): Promise<unknown> =>
    new Promise((resolve) => socket.send("", PROBE_PORT, address, resolve));
  await Promise.all(addresses.map(send));
}
