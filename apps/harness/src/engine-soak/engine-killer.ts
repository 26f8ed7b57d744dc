import type { Member } from "../cluster/flotilla-cluster.js";
import { type Moment, StoreProxy, type WriteWatcher } from "./store-proxy.js";

/**
 * When to kill the engine leader's machine: around its write number `step`. Write 1 is its
 * election.
 */
export interface Target {
  readonly step: number;
  readonly moment: Moment;
}

/** Proxies the machines' store connections, and kills a machine at a given write of its engine. */
export class EngineKiller implements AsyncDisposable {
  readonly #proxies: StoreProxy[][] = [];
  #watch: (machine: number) => WriteWatcher = () => () => async () => true;

  /** Starts a proxy to each store member for each of `machines` machines. */
  static async before(endpoints: readonly string[], machines: number): Promise<EngineKiller> {
    const killer = new EngineKiller();
    for (let machine = 0; machine < machines; machine++) {
      const proxies = endpoints.map((endpoint) =>
        StoreProxy.start(endpoint, (write) => killer.#watch(machine)(write)),
      );
      killer.#proxies.push(await Promise.all(proxies));
    }
    return killer;
  }

  /** The value of `--store` for each machine. */
  get stores(): string[] {
    return this.#proxies.map((proxies) => {
      return `etcd://${proxies.map(({ url }) => url.replace("http://", "")).join(",")}`;
    });
  }

  /**
   * Starts counting writes. The returned function stops counting and returns the killed member, if
   * any.
   */
  aim(members: readonly Member[], { step, moment }: Target): () => Member | undefined {
    let count = 0;
    let killed: Member | undefined;
    /** All engines campaign at once. The others are held back until the first one has won. */
    let election: Promise<void> | undefined;
    this.#watch = (machine) => (write) => {
      const stood = write === "election" ? election : undefined;
      let over = (): void => undefined;
      if (write === "election") {
        election ??= new Promise((resolve) => {
          over = resolve;
        });
      }
      const own = stood === undefined ? ++count : 0;
      return async (now) => {
        await stood;
        const dies = killed === undefined && own === step && now === moment;
        if (dies) {
          killed = members[machine];
          await killed?.kill();
        }
        if (dies || now === "after") over();
        return !dies;
      };
    };
    return () => {
      this.#watch = () => () => async () => true;
      return killed;
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#proxies.flat().map((proxy) => proxy[Symbol.asyncDispose]()));
  }
}
