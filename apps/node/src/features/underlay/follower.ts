import { detectWireguard } from "@flotilla/network";
import { wireguardPublicKey } from "@flotilla/network/internal";
import { type MachineUnderlay, NEEDS_WIREGUARD } from "../../agent/underlay/machine-underlay.js";
import { NodeError } from "../../errors.js";
import { PassLoop } from "../../pass-loop.js";
import { hasUnderlay, isDistant } from "../../state/membership/distant.js";
import { encodeRecord } from "../../state/records.js";
import type { FeatureContext } from "../feature.js";
import type { Network } from "../network/index.js";
import { UNDERLAY_INPUTS, underlayStateOf, withListeners } from "./state.js";

const RETRY_MS = 5_000;

/** Publishes this machine's key, and saves the underlay that the records give it. It rests without one. */
export class UnderlayFollower implements AsyncDisposable {
  readonly #context: FeatureContext;
  readonly #underlay: MachineUnderlay;
  readonly #network: Pick<Network, "routedPorts">;
  readonly #stopWatching: () => void;
  readonly #abort = new AbortController();
  #loop: PassLoop | undefined;
  #version: string | undefined;
  /** The last state that this process saved. `flotillad join` may have replaced it with a newer one. */
  #saved: string | undefined;

  constructor(
    context: FeatureContext,
    underlay: MachineUnderlay,
    network: Pick<Network, "routedPorts">,
  ) {
    this.#network = network;
    this.#context = context;
    this.#underlay = underlay;
    this.#stopWatching = context.view.onChange(() => this.#viewChanged());
    this.#viewChanged();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopWatching();
    this.#abort.abort();
    await this.#loop?.[Symbol.asyncDispose]();
  }

  #viewChanged(): void {
    const { view, log } = this.#context;
    const version = [view.versionOf(...UNDERLAY_INPUTS), ...this.#routedHostPorts()].join();
    // Saved records may be older than the saved underlay.
    if (!view.listed || version === this.#version) return;
    const isFirst = this.#version === undefined;
    this.#version = version;
    const { paths, failure } = this.#underlay;
    if (hasUnderlay(view) || (isFirst && (paths.length > 0 || failure !== undefined))) {
      const task = "connect to the machines at other sites";
      const rest = { when: () => true, until: [] };
      this.#loop ??= new PassLoop({
        task,
        pass: () => this.#pass(),
        intervalMs: RETRY_MS,
        log,
        rest,
      });
    }
    this.#loop?.wake();
  }

  async #pass(): Promise<void> {
    const { view, config, machineId } = this.#context;
    if (!view.canReadAll(...UNDERLAY_INPUTS)) return;
    const distant = isDistant(view, machineId);
    if (!distant && hasUnderlay(view)) await this.#publishKey();

    const planned = underlayStateOf(view, machineId);
    if (planned === undefined) {
      // A distant machine has no other way to the cluster, so it keeps its tunnel until it is removed.
      if (!distant && !hasUnderlay(view)) await this.#underlay.remove();
      this.#saved = undefined;
      return;
    }

    const state = withListeners(planned, config, this.#routedHostPorts());
    const text = JSON.stringify(state);
    if (text === this.#saved) return;
    this.#underlay.files.writeState(state);
    this.#saved = text;
    await this.#underlay.sync();
  }

  #routedHostPorts(): number[] {
    return this.#network.routedPorts().flatMap(({ attachment, port }) => (attachment ? [] : port));
  }

  async #publishKey(): Promise<void> {
    const { view, store, keys, machineId } = this.#context;
    if (view.records.member.get(machineId)?.value.removed) return;
    const publicKey = wireguardPublicKey(this.#underlay.files.privateKey());
    if (view.records.underlayKey.get(machineId)?.value.publicKey === publicKey) return;
    if ((await detectWireguard()) === undefined) {
      throw new NodeError("failed", "this machine cannot use WireGuard", { hint: NEEDS_WIREGUARD });
    }
    const { signal } = this.#abort;
    const record = encodeRecord("underlayKey", { publicKey });
    const { revision } = await store.put(keys.of("underlayKey", machineId), record, { signal });
    await view.reaches(revision, signal);
  }
}
