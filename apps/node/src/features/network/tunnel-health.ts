import { probePeer } from "@flotilla/network";
import { probePacketSize } from "@flotilla/network/internal";
import type { Logger } from "pino";
import { liveAttachments } from "./attachments.js";
import { PathMtuMonitor } from "./path-mtu.js";
import { PeerMonitor } from "./peer-monitor.js";
import type { RecordTarget } from "./record-publisher.js";

/** The collaborators of {@link TunnelHealth}. */
export interface TunnelHealthOptions extends Pick<RecordTarget, "view" | "machineId"> {
  readonly tunnelMtu: () => number | undefined;
  /** Called when `unreachable` or `pathMtus` has changed. */
  readonly onChange: () => void;
  readonly log: Logger;
}

/** How long a probe of a packet size waits. A kernel sends one answer in this time. */
const SIZE_PROBE_MS = 1_000;

/** Probes the tunnel to each other machine that runs containers. */
export class TunnelHealth implements Disposable {
  readonly #options: TunnelHealthOptions;
  readonly #peers: PeerMonitor;
  readonly #paths: PathMtuMonitor;
  /** The subnets to probe, by machine. */
  #targets = new Map<string, string>();

  constructor(options: TunnelHealthOptions) {
    const { tunnelMtu, onChange, log } = options;
    this.#options = options;
    this.#peers = new PeerMonitor({
      targets: () => this.#targets,
      probe: probePeer,
      onChange: (machine, isReachable) => {
        if (!isReachable) log.warn({ machine }, "no answer through the tunnel");
        this.#paths.refresh();
        onChange();
      },
    });
    this.#paths = new PathMtuMonitor({
      targets: () =>
        [...this.#targets].flatMap(([id, subnet]) => (this.unreachable.has(id) ? [] : subnet)),
      tunnelMtu,
      probe: (subnet, bytes) => probePacketSize(subnet, bytes, SIZE_PROBE_MS),
      onChange: (subnet, mtu) => {
        log.warn({ subnet, mtu }, "the MTU of the path to another machine has changed");
        onChange();
      },
    });
  }

  /** The machines that do not answer. */
  get unreachable(): ReadonlySet<string> {
    return this.#peers.unreachable;
  }

  /** The MTUs of the paths that carry less than the tunnel's, by subnet. */
  get pathMtus(): Map<string, number> {
    return this.#paths.limits;
  }

  /** Takes the machines to probe from the view. */
  refresh(): void {
    const { view, machineId } = this.#options;
    const others = liveAttachments(view).filter(({ machine }) => machine !== machineId);
    const subnetOf = (machine: string): string => view.records.subnet.get(machine)!.value.subnet;
    this.#targets = new Map(others.map(({ machine }) => [machine, subnetOf(machine)]));
    this.#peers.refresh();
    this.#paths.refresh();
  }

  [Symbol.dispose](): void {
    this.#peers[Symbol.dispose]();
    this.#paths[Symbol.dispose]();
  }
}
