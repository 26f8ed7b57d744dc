import { isIPv6 } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { type KeyValue as DiscoveryStore, type Registration, register } from "@flotilla/discovery";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";
import type { FlotillaSection } from "@flotilla/units";
import type { Logger } from "pino";
import { messageOf } from "../errors.js";
import { unitStatus } from "./unit-status.js";

/** Which service a unit is, and where on its machine. */
export type ServiceEndpoint = Required<Pick<FlotillaSection, "service" | "port" | "protocol">> & {
  /** The machine's address by default. */
  readonly host?: string;
  /** ServiceConfig=, in which `${HOST}` and `${PORT}` have yet to be replaced. */
  readonly config?: Readonly<Record<string, string>>;
};

export interface ServiceRegistrarOptions {
  readonly store: DiscoveryStore;
  readonly supervisor: Supervisor;
  /** Where others reach this machine's services. */
  readonly host: string;
  readonly machineId: string;
  readonly domain: string;
  readonly ttlSeconds: number;
  /** [X-Flotilla] of a loaded unit. */
  readonly endpointOf: (unit: string) => ServiceEndpoint | undefined;
  /** Whether a unit that is active can be used. */
  readonly isReady: (unit: string) => boolean;
  readonly log: Logger;
}

/** Between taking an endpoint back and stopping its unit: whoever just read it may still come; milliseconds. */
const GRACE_MS = 500;

/** Keeps the endpoints of running units in discovery: there while a unit is active, and only then. */
export class ServiceRegistrar implements AsyncDisposable {
  readonly #options: ServiceRegistrarOptions;
  readonly #stopListening: () => void;
  /** Unit → what was done last; every step of a unit waits for the one before. */
  readonly #chains = new Map<string, Promise<Registration | undefined>>();
  /** Units that are about to stop. */
  readonly #withdrawn = new Set<string>();
  #stopped = false;

  constructor(options: ServiceRegistrarOptions) {
    this.#options = options;
    this.#stopListening = options.supervisor.onChange((status) => {
      if (!this.#stopped) this.#follow(status);
    });
    for (const status of options.supervisor.list()) this.#follow(status);
  }

  /** Resolves once every step that is under way is done. */
  async settled(): Promise<void> {
    await Promise.all(this.#chains.values());
  }

  /** Stops, and leaves the endpoints in discovery under another lease. */
  async moveTo(lease: bigint): Promise<void> {
    this.#stopped = true;
    this.#stopListening();
    const { store } = this.#options;
    for (const registration of await Promise.all(this.#chains.values())) {
      if (registration === undefined) continue;
      // The shortest key with this beginning, the endpoint's own, comes first.
      const { kvs } = await store.range(registration.key, { prefix: true });
      const [found] = kvs;
      if (found !== undefined) {
        await store.put(registration.key, Buffer.from(found.value).toString("utf8"), { lease });
      }
      await registration.deregister();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopped = true;
    this.#stopListening();
    await Promise.all([...this.#chains.keys()].map((unit) => this.#enqueue(unit, false)));
  }

  /** A unit became ready, or is no longer. */
  refresh(unit: string): void {
    const status = unitStatus(this.#options.supervisor, unit);
    if (status !== undefined && !this.#stopped) this.#follow(status);
  }

  /** Takes the endpoint of a unit back that is about to stop, and waits until nobody is sent to it. */
  async withdraw(unit: string): Promise<void> {
    if (this.#stopped || !this.#chains.has(unit)) return;
    this.#withdrawn.add(unit);
    await this.#enqueue(unit, false);
    await sleep(GRACE_MS);
    this.#withdrawn.delete(unit);
  }

  #follow(status: UnitStatus): void {
    const up = status.active === "active" || status.active === "reloading";
    if (!up) this.#withdrawn.delete(status.name);
    const present = up && !this.#withdrawn.has(status.name) && this.#options.isReady(status.name);
    if (!present && !this.#chains.has(status.name)) return;
    this.#enqueue(status.name, present);
  }

  #enqueue(unit: string, present: boolean): Promise<Registration | undefined> {
    const before = this.#chains.get(unit) ?? Promise.resolve(undefined);
    const step = before.then((registration) => this.#step(unit, present, registration));
    this.#chains.set(unit, step);
    void step.then((registration) => {
      if (registration === undefined && this.#chains.get(unit) === step) this.#chains.delete(unit);
    });
    return step;
  }

  async #step(
    unit: string,
    present: boolean,
    registration: Registration | undefined,
  ): Promise<Registration | undefined> {
    const { log, endpointOf, store, host, machineId, domain, ttlSeconds } = this.#options;
    try {
      if (!present) {
        await registration?.deregister();
        return undefined;
      }
      const endpoint = endpointOf(unit);
      if (registration !== undefined || endpoint === undefined) return registration;
      const id = `${unit}@${machineId.slice(0, 8)}`;
      const made = await register(store, {
        ...located({ host, ...endpoint }),
        id,
        domain,
        ttlSeconds,
      });
      log.info({ unit, host, ...endpoint, config: undefined }, "registered in discovery");
      return made;
    } catch (error) {
      log.warn({ unit, reason: messageOf(error) }, "discovery registration failed");
      return present ? registration : undefined;
    }
  }
}

/** Fills in the endpoint's address in its configuration. An IPv6 address gets brackets, as URLs need. */
function located(endpoint: ServiceEndpoint & { readonly host: string }): typeof endpoint {
  const { config, host, port } = endpoint;
  if (config === undefined) return endpoint;
  const values = { HOST: isIPv6(host) ? `[${host}]` : host, PORT: String(port) };
  const fill = (text: string): string =>
    text.replace(/\$\{(HOST|PORT)\}/g, (_, name: keyof typeof values) => values[name]);
  const entries = Object.entries(config).map(([name, text]) => [name, fill(text)]);
  return { ...endpoint, config: Object.fromEntries(entries) };
}
