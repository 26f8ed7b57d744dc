import { rmSync } from "node:fs";
import { join } from "node:path";
import type { Finding } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import * as v from "valibot";
import { backgroundTask } from "../../background-task.js";
import { readJsonFile, writeJsonFile } from "../../pki/files.js";
import type { FeatureContext } from "../feature.js";
import { Outbox } from "./outbox.js";
import type { Receivers, SealedReceiver } from "./receivers.js";
import { ALERT_KINDS } from "./records.js";

/** An election is no outage, however short a receiver's delay is. */
const DELAY_MS_MIN = 10_000;

const FileSchema = v.array(
  v.object({
    name: v.string(),
    receiver: ALERT_KINDS.alertReceiver.schema,
    sealedUrl: v.string(),
    state: ALERT_KINDS.alertState.schema,
  }),
);

/** The parts of the daemon that {@link OutageWatch} uses. */
export interface OutageWatchOptions extends Pick<FeatureContext, "log"> {
  readonly directory: { readonly path: string };
  readonly receivers: Pick<Receivers, "deliver">;
  readonly signal: AbortSignal;
}

/**
 * Reports that this manager cannot reach a quorum, which no sender can do. The receivers and what they
 * were sent are in a local file, so that this works after a reboot, and a restart repeats nothing.
 */
export class OutageWatch {
  readonly #options: OutageWatchOptions;
  readonly #file: string;
  #entries: { readonly target: SealedReceiver; readonly outbox: Outbox }[] = [];
  #saved = "[]";

  constructor(options: OutageWatchOptions) {
    this.#options = options;
    this.#file = join(options.directory.path, "alerts.json");
    try {
      const stored = readJsonFile(this.#file, FileSchema) ?? [];
      this.#entries = stored.map(({ state, ...target }) => this.#open(target, state));
      this.#saved = JSON.stringify(stored);
    } catch (error) {
      options.log.warn({ reason: messageOf(error) }, "ignoring the saved receivers of alerts");
      this.#saved = "";
    }
  }

  get isIdle(): boolean {
    return this.#entries.length === 0;
  }

  setReceivers(targets: readonly SealedReceiver[]): void {
    this.#entries = targets
      .filter(({ receiver }) => receiver.type !== "heartbeat")
      .map(
        (target) =>
          this.#entries.find((entry) => entry.target.sealedUrl === target.sealedUrl) ??
          this.#open(target),
      );
    this.#save();
  }

  /** Takes the finding that describes the outage, or none while the store answers. */
  async update(findings: readonly Finding[], now: number): Promise<void> {
    await Promise.all(this.#entries.map(({ outbox }) => outbox.update(findings, now)));
    this.#save();
  }

  #open(target: SealedReceiver, state?: Outbox["state"]) {
    const { receivers, signal } = this.#options;
    const delayMs = Math.max(DELAY_MS_MIN, target.receiver.delayMs);
    const outbox = new Outbox({ ...target.receiver, delayMs }, state, (changes) =>
      receivers.deliver(target, changes, signal),
    );
    return { target, outbox };
  }

  #save(): void {
    const content = this.#entries.map(({ target, outbox }) => ({ ...target, state: outbox.state }));
    const text = JSON.stringify(content);
    if (text === this.#saved) return;
    const task = backgroundTask(this.#options.log, "save the receivers of alerts");
    try {
      if (content.length === 0) rmSync(this.#file, { force: true });
      else writeJsonFile(this.#file, content);
      this.#saved = text;
      task.succeeded();
    } catch (error) {
      // A full disk must not stop alerts. The next call tries again.
      task.failed(error);
    }
  }
}
