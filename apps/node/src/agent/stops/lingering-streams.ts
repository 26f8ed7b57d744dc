import { messageOf, sleep } from "@flotilla/internal";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";
import type { Logger } from "pino";
import type { ClusterView } from "../../state/view/cluster-view.js";
import type { UnitFiles } from "../host/unit-files.js";
import { closeStreams } from "../traffic/close-streams.js";
import type { ServingUnits } from "../traffic/serving-units.js";
import { portsOf, type UnitPorts } from "../traffic/unit-ports.js";

/** The dependencies of {@link LingeringStreams}. */
export interface LingeringStreamsOptions {
  readonly supervisor: Pick<Supervisor, "onChange">;
  readonly view: Pick<ClusterView, "records">;
  readonly files: Pick<UnitFiles, "loaded">;
  readonly machineId: string;
  readonly serving: Pick<ServingUnits, "hasOtherReplica" | "containerAddresses">;
  readonly log: Logger;
}

/** The time for a stopping server to close its connections itself, as its protocol prescribes. */
const GOODBYE_MS = 1_000;

/**
 * Closes the streams that keep a replaced unit from stopping while new clients wait for its successor.
 * Many servers wait for all open responses, so one event stream would use the whole grace period.
 */
export class LingeringStreams implements Disposable {
  readonly #options: LingeringStreamsOptions;
  readonly #stopListening: () => void;
  /** The replaced units that are stopping. Each controller aborts when its main process has exited. */
  readonly #stopping = new Map<string, AbortController>();

  constructor(options: LingeringStreamsOptions) {
    this.#options = options;
    this.#stopListening = options.supervisor.onChange((status) => this.#follow(status));
  }

  [Symbol.dispose](): void {
    this.#stopListening();
    for (const stop of this.#stopping.values()) stop.abort();
  }

  #follow(status: UnitStatus): void {
    const { view, files, machineId } = this.#options;
    const { name, active, mainPid } = status;
    if (active !== "deactivating" || mainPid === 0) {
      this.#stopping.get(name)?.abort();
      this.#stopping.delete(name);
      return;
    }
    if (this.#stopping.has(name) || !view.records.replacement.has(`${name}/${machineId}`)) return;

    const stop = new AbortController();
    this.#stopping.set(name, stop);
    void this.#closeUntilStopped(name, portsOf(status, files), stop.signal);
  }

  async #closeUntilStopped(unit: string, ports: UnitPorts, signal: AbortSignal): Promise<void> {
    const { files, serving, log } = this.#options;
    const attached = files.loaded(unit)?.model?.container?.pod?.unit ?? unit;
    for (;;) {
      await sleep(GOODBYE_MS, signal);
      if (signal.aborted) return;

      // While another replica serves a route, no request waits, so its streams get the grace period.
      const routed = serving.hasOtherReplica(attached) ? [] : ports.routed;
      const containers = serving.containerAddresses();
      try {
        const streams = await closeStreams({ ...ports, routed }, (peer) => containers.has(peer));
        if (streams > 0) log.info({ unit, streams }, "closed the streams of a replaced unit");
      } catch (error) {
        // The unit may have exited meanwhile.
        if (!signal.aborted) log.warn({ unit, reason: messageOf(error) }, "cannot close streams");
        return;
      }
    }
  }
}
