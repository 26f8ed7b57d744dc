import { isIPv6 } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { instanceKey } from "@flotilla/discovery";
import { encodeEndpoint } from "@flotilla/discovery/internal";
import type { Supervisor, UnitStatus } from "@flotilla/supervisor";
import type { FlotillaSection } from "@flotilla/units";
import type { Logger } from "pino";
import { backgroundTask } from "../../background-task.js";
import { unitStatus } from "../host/unit-status.js";
import type { MachineEndpoints } from "./machine-endpoints.js";

/** The service that a unit provides, and its port on the machine. */
export type ServiceEndpoint = Required<Pick<FlotillaSection, "service" | "port" | "protocol">> & {
  /** The machine's address by default. */
  readonly host?: string;
  /** ServiceConfig=, in which `${HOST}` and `${PORT}` have yet to be replaced. */
  readonly config?: Readonly<Record<string, string>>;
};

export interface ServiceRegistrarOptions {
  readonly endpoints: MachineEndpoints;
  readonly supervisor: Supervisor;
  /** The address at which other machines reach this machine's services. */
  readonly host: string;
  readonly machineId: string;
  readonly domain: string;
  readonly ttlSeconds: number;
  /** Returns the endpoint that a loaded unit declares in [X-Flotilla]. */
  readonly endpointOf: (unit: string) => ServiceEndpoint | undefined;
  /** Whether an active unit is ready for traffic. */
  readonly isReady: (unit: string) => boolean;
  readonly log: Logger;
}

/**
 * Milliseconds between deregistering an endpoint and stopping its unit, for clients that have just
 * resolved it.
 */
const GRACE_MS = 500;

/** Keeps each unit's endpoint registered in discovery while, and only while, the unit is active. */
export class ServiceRegistrar implements AsyncDisposable {
  readonly #options: ServiceRegistrarOptions;
  readonly #stopListening: () => void;
  /** The last queued step of each unit, which resolves to the key of its endpoint. A unit's steps run in sequence. */
  readonly #chains = new Map<string, Promise<string | undefined>>();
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

  /** Resolves once all pending steps are done. */
  async settled(): Promise<void> {
    await Promise.all(this.#chains.values());
  }

  /** Stops the registrar and reattaches its endpoints to another lease. */
  async moveTo(lease: bigint): Promise<void> {
    this.#stopped = true;
    this.#stopListening();
    await this.settled();
    await this.#options.endpoints.moveTo(lease);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stopped = true;
    this.#stopListening();
    await Promise.all([...this.#chains.keys()].map((unit) => this.#enqueue(unit, false)));
    this.#options.endpoints.close();
  }

  /** Call this when a unit's readiness changes. */
  refresh(unit: string): void {
    const status = unitStatus(this.#options.supervisor, unit);
    if (status !== undefined && !this.#stopped) this.#follow(status);
  }

  /** Deregisters the endpoint of a unit that is about to stop, and waits for the grace period. */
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

  #enqueue(unit: string, present: boolean): Promise<string | undefined> {
    const before = this.#chains.get(unit) ?? Promise.resolve(undefined);
    const step = before.then((key) => this.#step(unit, present, key));
    this.#chains.set(unit, step);
    void step.then((key) => {
      if (key === undefined && this.#chains.get(unit) === step) this.#chains.delete(unit);
    });
    return step;
  }

  async #step(
    unit: string,
    present: boolean,
    key: string | undefined,
  ): Promise<string | undefined> {
    const { log, endpointOf, endpoints, host, machineId, domain, ttlSeconds } = this.#options;
    if (!present) {
      if (key !== undefined) await endpoints.set(key, undefined);
      return undefined;
    }
    const task = backgroundTask(log, `register ${unit} in discovery`);
    try {
      const endpoint = endpointOf(unit);
      if (key !== undefined || endpoint === undefined) return key;
      const id = `${unit}@${machineId.slice(0, 8)}`;
      const record = encodeEndpoint({ ...located({ host, ...endpoint }), id, domain, ttlSeconds });
      const made = instanceKey(endpoint.service, id, domain);
      await endpoints.set(made, record);
      log.info({ unit, host, ...endpoint, config: undefined }, "registered in discovery");
      task.succeeded();
      return made;
    } catch (error) {
      task.failed(error);
      return key;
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
