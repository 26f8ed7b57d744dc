import { isDeepStrictEqual } from "node:util";
import { messageOf } from "@flotilla/internal";
import type { ChannelSource, Outcome } from "@flotilla/update/channels";
import { compareVersions, isSelected } from "@flotilla/update/internal";
import { backgroundTask } from "../../../background-task.js";
import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { limited } from "../../../limited.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import { VERSION } from "../../../version.js";
import { changeUpdate, isInProgress, start } from "../commands.js";
import { latestUpdate, type UpdateContext } from "../context.js";
import { knownMachines } from "../progress.js";
import type { ReleaseStore } from "../release-store.js";

/** The longest time for one check with its downloads, in milliseconds. */
const CHECK_MS = 1_800_000;
const WAKE_MS = 1_000;

type Channel = Records["updateChannel"];

/** The parts of the daemon that the controller uses. */
export interface ChannelControllerOptions extends UpdateContext {
  readonly releases: ReleaseStore;
  /** Connects to a channel's server. Aborting the signal closes the connection. */
  readonly connect: (name: string, channel: Channel, signal: AbortSignal) => Promise<ChannelSource>;
  readonly signal: AbortSignal;
}

/** Polls the servers that channels follow, publishes their releases, and starts the updates. */
export class ChannelController implements Controller {
  readonly #options: ChannelControllerOptions;
  /** The last attempt for each channel. It is repeated early only if the record has changed. */
  readonly #attempts = new Map<string, { readonly at: number; readonly revision: number }>();
  #isWorking = false;

  constructor(options: ChannelControllerOptions) {
    this.#options = options;
  }

  async run(leadership: number): Promise<number | undefined> {
    const { view, log } = this.#options;
    const channels = view.records.updateChannel;
    const update = latestUpdate(view);
    const mustWait = isInProgress(update) || update?.phase === "paused";
    for (const [name, { value, modRevision: revision }] of mustWait ? [] : channels) {
      const last = this.#attempts.get(name);
      const isDue = last?.revision !== revision || performance.now() - last.at > value.intervalMs;
      if (!isDue || this.#isWorking) continue;
      this.#attempts.set(name, { at: performance.now(), revision });
      // Downloads must not delay the engine.
      this.#isWorking = true;
      void backgroundTask(log, `save the channel ${name}`)
        .watch(this.#work(name, value, revision, leadership))
        .finally(() => {
          this.#isWorking = false;
        });
    }
    return channels.size === 0 ? undefined : WAKE_MS;
  }

  async #work(name: string, channel: Channel, revision: number, leadership: number): Promise<void> {
    const { keys, connect } = this.#options;
    const over = new AbortController();
    const signal = limited(AbortSignal.any([this.#options.signal, over.signal]), CHECK_MS);
    const { error: _, ...kept } = channel;
    const next = await connect(name, channel, signal)
      .then((source) => this.#advance(kept, source, signal))
      .catch((error: unknown): Channel => ({ ...kept, error: messageOf(error).slice(0, 500) }))
      .finally(() => over.abort());
    if (this.#options.signal.aborted || isDeepStrictEqual(next, channel)) return;
    const key = keys.of("updateChannel", name);
    const result = await commit(this.#options, leadership, {
      compare: [unchanged(key, revision)],
      success: [putOp(key, encodeRecord("updateChannel", next))],
    });
    // An error that differs every time must not cause a check after each of them.
    if (result.succeeded && next.error !== undefined) {
      this.#attempts.set(name, { at: performance.now(), revision: result.revision });
    }
  }

  /** Takes one step: starts a published offer, reports a finished one, or checks for a new one. */
  async #advance(channel: Channel, source: ChannelSource, signal: AbortSignal): Promise<Channel> {
    const { view, releases, log } = this.#options;
    const { offer, policy } = channel;
    const report = async (outcome: Outcome): Promise<void> => {
      await source.report?.(outcome, this.#versionOf(channel), signal).catch((error: unknown) => {
        log.warn({ reason: messageOf(error) }, "cannot report to the update server");
      });
    };
    const latest = latestUpdate(view);
    const isLatest =
      latest?.version === offer?.version && latest?.policy.channel === policy.channel;
    if (offer?.stage === "started") {
      await report(isLatest && latest?.phase === "done" && !latest.restore ? "complete" : "failed");
      return { ...channel, offer: { ...offer, stage: "over" } };
    }
    let refusal: unknown;
    if (offer?.stage === "published") {
      const request = { version: offer.version, policy, allowDowngrade: false };
      try {
        // The previous leader may have started it.
        if (!isLatest) await changeUpdate(this.#options, () => start(view, request, Date.now()));
        return { ...channel, offer: { ...offer, stage: "started" } };
      } catch (error) {
        refusal = error;
      }
    }
    const found = await source.check(this.#versionOf(channel), signal);
    if (found === undefined || found.id === offer?.id) {
      if (refusal !== undefined) throw refusal;
      return channel;
    }
    await report("downloading");
    const versions = new Set<string>();
    for (const open of found.files)
      versions.add((await releases.publish(await open(), signal)).version);
    const [version] = versions;
    if (version === undefined || versions.size > 1) {
      throw new Error("the server's release files do not have one version");
    }
    await report("downloaded");
    return { ...channel, offer: { id: found.id, version, stage: "published" } };
  }

  /** The oldest version among the channel's machines that are up. */
  #versionOf({ policy }: Channel): string {
    const versions = knownMachines(this.#options.view).flatMap(({ record, report }) =>
      record && report && isSelected(policy, record.metadata) ? [report.current.version] : [],
    );
    return versions.sort(compareVersions)[0] ?? VERSION;
  }
}
