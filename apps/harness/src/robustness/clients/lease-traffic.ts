import { KvError } from "@flotilla/kv/client";
import { LEASED, marked } from "../check/history-checker.js";
import { Session } from "./session.js";
import { between, openClient, pause, type Traffic } from "./traffic.js";

/** A shared counter, so that lease IDs are unique within a run. */
let lastLease = 0x7000_0000n;

/** Keys that one client has with leases. */
const KEYS = 4;

/** Leases that are granted, given keys, kept alive a while, and then revoked or left to expire. */
export async function leaseTraffic(traffic: Traffic, name: string, member?: number): Promise<void> {
  await using client = openClient(traffic, member);
  const session = new Session(traffic, name, client);
  while (!traffic.signal.aborted) await new LeaseScenario(traffic, session).live();
}

/** One lease from its grant to its end. */
class LeaseScenario {
  readonly #traffic: Traffic;
  readonly #session: Session;
  readonly #id = ++lastLease;

  constructor(traffic: Traffic, session: Session) {
    this.#traffic = traffic;
    this.#session = session;
  }

  async live(): Promise<void> {
    const { random, signal } = this.#traffic;
    if (!(await this.#grant(between(random, 2, 4)))) {
      await pause(200, signal);
      return;
    }
    await this.#attach(between(random, 1, KEYS));
    const renewals = between(random, 0, 12);
    for (let i = 0; i < renewals && !signal.aborted; i++) {
      await pause(between(random, 200, 1_200), signal);
      if (!(await this.#renew())) return;
      if (random() < 0.3) await this.#attach(1);
    }
    if (random() < 0.2) await this.#detach();
    if (random() < 0.5) await this.#revoke();
  }

  async #grant(seconds: number): Promise<boolean> {
    const { leases } = this.#traffic.checker;
    return await this.#call("grant", async (calledAt) => {
      const { ttl } = await this.#session.client.leaseGrant(seconds, { id: this.#id });
      leases.granted(String(this.#id), ttl, calledAt);
    });
  }

  async #renew(): Promise<boolean> {
    const { leases } = this.#traffic.checker;
    return await this.#call("keep-alive", async (calledAt) => {
      const ttl = await this.#session.client.leaseKeepAlive(this.#id);
      leases.renewed(String(this.#id), ttl, calledAt);
    });
  }

  async #revoke(): Promise<boolean> {
    const { checker, now } = this.#traffic;
    return await this.#call("revoke", async (calledAt) => {
      checker.leases.revoking(String(this.#id), calledAt);
      await this.#session.client.leaseRevoke(this.#id);
      checker.leases.revoked(String(this.#id), now());
    });
  }

  /** Returns false only if the lease is known to have ended or never to have existed. */
  async #call(what: string, work: (calledAt: number) => Promise<void>): Promise<boolean> {
    const { checker, recorder, now } = this.#traffic;
    const calledAt = now();
    const name = `${calledAt.toFixed(1)} ${this.#session.name} ${what} of lease ${this.#id}`;
    try {
      await work(calledAt);
      recorder.note(`${name}: ok`);
      return true;
    } catch (error) {
      const code = KvError.is(error) ? error.code : "internal";
      recorder.note(`${name}: ${code}`);
      if (code === "lease-not-found") checker.leases.absent(String(this.#id), now());
      await pause(100, this.#traffic.signal);
      return what !== "grant" && code !== "lease-not-found";
    }
  }

  async #attach(keys: number): Promise<void> {
    const { checker, now } = this.#traffic;
    for (let i = 0; i < keys; i++) {
      const key = this.#key(i);
      const lease = String(this.#id);
      const call = await this.#session.run((id) => ({
        type: "put",
        key,
        value: marked(id, lease),
        lease,
      }));
      if (call.outcome === "ok") checker.leases.used(lease, call.calledAt);
      else if (call.error.startsWith("lease-not-found")) checker.leases.absent(lease, now());
    }
  }

  async #detach(): Promise<void> {
    const key = this.#key(0);
    await this.#session.run((id) => ({ type: "put", key, value: marked(id, "free") }));
  }

  #key(i: number): string {
    return `${LEASED}${this.#session.name}/${i}`;
  }
}
