import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { expect } from "vitest";
import { BUSYBOX, type NetworkCluster, startNetworkCluster } from "./cluster.js";

const REPLICAS_PER_MACHINE = 5;
const MANAGERS = 3;
const SERVER = "mkdir /www; echo hello >/www/index.html; exec httpd -f -h /www";

/** One service with five replicas for each machine, on one network, in a cluster with the default TTL. */
export class LargeService implements AsyncDisposable {
  readonly cluster: NetworkCluster;
  readonly replicas: number;

  constructor(cluster: NetworkCluster) {
    this.cluster = cluster;
    this.replicas = cluster.machines.length * REPLICAS_PER_MACHINE;
  }

  /** Sets up the cluster and the image. The workers join one by one, as a user would add them. */
  static async prepare(machines: number): Promise<LargeService> {
    const cluster = await startNetworkCluster({ machines: MANAGERS, keepsDefaultTtl: true });
    try {
      await cluster.loadBusybox();
      for (let number = MANAGERS + 1; number <= machines; number++) {
        const worker = await cluster.addMachine(`n${number}`);
        const { token } = await cluster.api.membership.createJoinToken({ role: "worker" });
        await worker.join(token);
      }
      await waitFor("all machines", async () => (await cluster.api.machines()).length === machines);
      return new LargeService(cluster);
    } catch (error) {
      await cluster[Symbol.asyncDispose]();
      throw error;
    }
  }

  /** Runs `up`, by default for the large service, and returns its output. */
  up(project = "large", replicas = this.replicas): Promise<string> {
    const web = {
      image: BUSYBOX,
      command: ["sh", "-c", SERVER],
      restart: "always",
      stop_signal: "SIGKILL",
      deploy: { replicas },
    };
    const file = join(this.cluster.root, `${project}.yaml`);
    writeFileSync(file, JSON.stringify({ name: project, services: { web } }));
    return this.cluster.ok("compose", "-f", file, "up", "-d");
  }

  /** Cuts the last machine's power, and waits until its replicas run elsewhere. */
  async failOver(): Promise<void> {
    await this.cluster.machines.at(-1).powerOff();
    const isComplete = async () => (await this.#running()).length === this.replicas;
    await waitFor("the failover", isComplete, { timeoutMs: 150_000, intervalMs: 500 });
  }

  /** Checks that the live machines have kept their leases, and have together started each replica once. */
  async expectUndisturbed(): Promise<void> {
    const logs = this.#liveMachines()
      .map(({ daemon }) => daemon.output())
      .join("");
    expect(logs.match(/.*lease expired.*/g)).toBeNull();
    expect(logs.match(/"unit":"large-web@\d+\.service","msg":"starting"/g)).toHaveLength(
      this.replicas,
    );

    const restarts = (await this.#running()).map((state) => state.restarts);
    expect(restarts).toEqual(Array(this.replicas).fill(0));
  }

  /** From a replica on the last live machine, requests the service and a replica on each machine by name. */
  async expectReachable(): Promise<void> {
    const running = await this.#running();
    const indexes = this.#liveMachines().map(({ id }) => {
      const { name } = running.find(({ machine }) => machine === id);
      return /@(\d+)/.exec(name)[1];
    });
    const names = ["web", ...indexes.map((index) => `large-web-${index}`)];
    const script = names.map((name) => `timeout 10 wget -qO- http://${name}/`).join(" && ");
    const exec = ["compose", "-p", "large", "exec", "-T", "--index", indexes.at(-1), "web"];

    // The last replicas may still be waiting for a batch.
    const answers = await waitFor("all names", () => this.cluster.ok(...exec, "sh", "-c", script));
    expect(answers).toBe("hello\n".repeat(names.length));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster[Symbol.asyncDispose]();
  }

  #liveMachines() {
    return this.cluster.machines.filter(({ isOn }) => isOn);
  }

  async #running() {
    const live = new Set(this.#liveMachines().map(({ id }) => id));
    const states = await this.cluster.api.states();
    return states.filter(
      ({ name, machine, active }) =>
        name.startsWith("large-") && live.has(machine) && active === "active",
    );
  }
}
