import { messageOf, sleep } from "@flotilla/internal";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";
import type { Logger } from "pino";
import { switchOn } from "../../state/rollouts/replacements.js";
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
  readonly serving: Pick<
    ServingUnits,
    "hasOtherReplica" | "areRoutesTakenOver" | "arePortsTakenOver" | "containerAddresses"
  >;
  readonly log: Logger;
}

/** The time after the stop signal for a server to close its connections itself, as its protocol prescribes. */
const GOODBYE_MS = 1_000;

/**
 * Closes the streams that keep a replaced unit from stopping while new clients wait for its successor.
 * Many servers wait for all open responses, so one event stream would use the whole grace period.
 */
export class LingeringStreams implements Disposable {
  readonly #options: LingeringStreamsOptions;
  readonly #stopListening: () => void;
  /** The replaced units that have got their stop signal. Each controller aborts when its main process has exited. */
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
    const { name, sub, mainPid } = status;
    // `pre_stop` and ExecStop= run earlier, in the state `stop`, and may drain clients themselves.
    if (sub !== "stop-sigterm" || mainPid === 0) {
      this.#stopping.get(name)?.abort();
      this.#stopping.delete(name);
      return;
    }
    if (this.#stopping.has(name) || !switchOn(view, name, machineId)) return;

    const stop = new AbortController();
    this.#stopping.set(name, stop);
    void this.#closeUntilStopped(name, portsOf(status, files), stop.signal);
  }

  async #closeUntilStopped(unit: string, ports: UnitPorts, signal: AbortSignal): Promise<void> {
    const { serving, log } = this.#options;
    for (;;) {
      await sleep(GOODBYE_MS, signal);
      if (signal.aborted) return;

      const awaited = this.#awaitedPorts(unit, ports);
      const containers = serving.containerAddresses();
      try {
        const streams = await closeStreams(awaited, (peer) => containers.has(peer));
        if (streams > 0) log.info({ unit, streams }, "closed the streams of a replaced unit");
      } catch (error) {
        // The unit may have exited meanwhile.
        if (!signal.aborted) log.warn({ unit, reason: messageOf(error) }, "cannot close streams");
        return;
      }
    }
  }

  /** Leaves out the ports at which no client waits, so that their streams get the grace period. */
  #awaitedPorts(unit: string, ports: UnitPorts): UnitPorts {
    const { files, serving } = this.#options;
    const attached = files.loaded(unit)?.model?.container?.pod?.unit ?? unit;
    // A worker without ingress knows its networks' containers, but not the backends on other machines.
    const areRoutesServed = serving.areRoutesTakenOver(unit) || serving.hasOtherReplica(attached);
    return {
      ...ports,
      routed: areRoutesServed ? [] : ports.routed,
      published: serving.arePortsTakenOver(attached) ? [] : ports.published,
    };
  }
}
