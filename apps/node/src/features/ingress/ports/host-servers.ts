import { readFile } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { INGRESS_UNIT } from "@flotilla/client/internal";
import { replaceFile } from "@flotilla/internal/node";
import * as v from "valibot";
import type { HostServices } from "./host-services.js";
import { bindProblem, OTHER_PORTS, type ProxyProblem, splitAddress } from "./listen-address.js";

/** A service that has been active for this long without a port no longer wants it. */
const START_MS = 30_000;
/** A port that stays in use is looked up again after this time, because its server may have changed. */
const LOOKUP_MS = 60_000;
/** A server that is shutting down, such as a removed container's relay, frees its port within this time. */
const CLOSE_MS = 500;
/** Stands for a program that is no enabled service. Release 0.7.0 takes it for a disabled one. */
const UNKNOWN = "flotilla-unknown-program.service";

/** The services by address. */
const FileSchema = v.pipe(v.string(), v.parseJson(), v.record(v.string(), v.string()));

/** Options of {@link HostServers}. */
export interface HostServersOptions {
  /** Absent on a host without systemd. */
  readonly services: HostServices | undefined;
  /** Keeps the owners across a reboot, after which Caddy may start before them. */
  readonly file: string;
  /** Returns a monotonic time in milliseconds. */
  readonly now: () => number;
}

/**
 * Remembers the programs of the host that were seen on a port of ingress, so that ingress does not take it
 * during their restart or upgrade. A service of systemd, such as nginx, owns the port while it is enabled.
 * Any other program, such as a container of Docker, owns it until {@link forgetPrograms}. Calls must not overlap.
 */
export class HostServers {
  readonly #options: HostServersOptions;
  readonly #nextLookupMs = new Map<string, number>();
  #owners: Map<string, string> | undefined;

  constructor(options: HostServersOptions) {
    this.#options = options;
  }

  /** Returns the problem of the first address, `[IP]:PORT`, that has an owner. */
  async findProblem(addresses: readonly string[]): Promise<ProxyProblem | undefined> {
    for (const address of addresses) {
      const service = await this.#ownerOf(address);
      if (service !== undefined) return serverProblem(address, service);
    }
    return undefined;
  }

  /** Makes the programs that listen on these addresses their owners. */
  async rememberPrograms(addresses: readonly string[]): Promise<void> {
    for (const address of addresses) {
      if ((await this.#load()).has(address) || !(await isInUse(address))) continue;
      await sleep(CLOSE_MS);
      if (await isInUse(address)) await this.#setOwner(address, UNKNOWN);
    }
  }

  /** Forgets the owners that are no services of systemd. */
  async forgetPrograms(): Promise<void> {
    for (const [address, owner] of await this.#load()) {
      if (owner === UNKNOWN) await this.#setOwner(address, undefined);
    }
  }

  async #ownerOf(address: string): Promise<string | undefined> {
    const known = (await this.#load()).get(address);
    const { services } = this.#options;
    if (services === undefined) return known === UNKNOWN ? known : undefined;

    const knownService = known === UNKNOWN ? undefined : known;
    const service = (await isInUse(address))
      ? await this.#serviceOfBusy(services, address, knownService)
      : await this.#serviceOfFree(services, address, knownService);
    if (service === knownService) return known;
    await this.#setOwner(address, service);
    return service;
  }

  async #serviceOfBusy(
    services: HostServices,
    address: string,
    known: string | undefined,
  ): Promise<string | undefined> {
    const { now } = this.#options;
    if (now() < (this.#nextLookupMs.get(address) ?? Number.NEGATIVE_INFINITY)) return known;
    this.#nextLookupMs.set(address, now() + LOOKUP_MS);

    const service = (await services.findListener(splitAddress(address).port)) ?? known;
    if (service === undefined) return undefined;
    return (await services.stateOf(service)).isEnabled ? service : undefined;
  }

  async #serviceOfFree(
    services: HostServices,
    address: string,
    known: string | undefined,
  ): Promise<string | undefined> {
    this.#nextLookupMs.delete(address);
    if (known === undefined) return undefined;
    const { isEnabled, activeMs } = await services.stateOf(known);
    return isEnabled && activeMs < START_MS ? known : undefined;
  }

  async #setOwner(address: string, owner: string | undefined): Promise<void> {
    const owners = await this.#load();
    if (owner === undefined) owners.delete(address);
    else owners.set(address, owner);
    await replaceFile(this.#options.file, JSON.stringify(Object.fromEntries(owners)));
  }

  async #load(): Promise<Map<string, string>> {
    this.#owners ??= await this.#read();
    return this.#owners;
  }

  /** A missing or damaged file names no owner. Each is found again while it listens. */
  async #read(): Promise<Map<string, string>> {
    const text = await readFile(this.#options.file, "utf8").catch(() => undefined);
    const parsed = v.safeParse(FileSchema, text);
    return new Map(parsed.success ? Object.entries(parsed.output) : []);
  }
}

async function isInUse(address: string): Promise<boolean> {
  return (await bindProblem([address]))?.code === "ingress-port-taken";
}

/** Limited callers see the message, but not the hint, so only that names the service. */
function serverProblem(address: string, service: string): ProxyProblem {
  if (service === UNKNOWN) {
    return {
      code: "ingress-port-taken",
      message: `ingress cannot listen on ${address}: the port belongs to another program of the host`,
      hint: `${OTHER_PORTS}; or stop that program, and run flotilla restart ${INGRESS_UNIT}`,
    };
  }
  return {
    code: "ingress-port-taken",
    message: `ingress cannot listen on ${address}: the port is in use by a service of the host`,
    hint: `${OTHER_PORTS}; or, if you no longer need that service at all, run systemctl disable --now ${service}`,
  };
}
