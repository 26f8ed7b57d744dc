import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import { tenantPassword } from "@flotilla/kv";
import { STORE_PORT } from "@flotilla/network/internal";
import type { PreparationHook, Supervisor } from "@flotilla/supervisor";
import type { Logger } from "pino";
import { unitStatus } from "../../agent/host/unit-status.js";
import { NodeError } from "../../errors.js";
import { PassLoop } from "../../pass-loop.js";
import { storesPrefix } from "../../state/units/container-stores.js";
import { storeClientFiles } from "../../store/store-tls.js";
import type { FeatureContext } from "../feature.js";
import type { MachineNetwork } from "../network/index.js";
import { ProxyProcess } from "./proxy-process.js";

const PASS_MS = 2_000;

/** The fix for an endpoint that does not start. */
export const ENDPOINT_HINT: string = `check that no other program uses TCP port ${STORE_PORT}`;

/** Runs the proxy process while a container on this machine has `Store=`, and gives out credentials. */
export class MachineEndpoint {
  readonly hook: PreparationHook;
  /** The reason why the proxy is not running although it is needed. */
  problem: string | undefined;
  readonly #context: FeatureContext;
  readonly #units = new Set<string>();
  readonly #loop: PassLoop;
  #url: string | undefined;
  #secret: Promise<string> | undefined;
  #supervisor: Supervisor | undefined;
  #process: ProxyProcess | undefined;

  constructor(context: FeatureContext, network: MachineNetwork, log: Logger) {
    this.#context = context;
    this.#loop = new PassLoop({
      task: "serve the store to containers",
      pass: () => this.#update(),
      intervalMs: PASS_MS,
      log,
      rest: { when: () => this.#isUnused(), until: [] },
    });
    network.onGateway(async (gateway) => {
      const url = `http://${gateway}:${STORE_PORT}`;
      if (url === this.#url) return;
      this.#url = url;
      this.#process?.kill();
      this.#loop.wake();
    });
    this.hook = {
      name: "store",
      applies: ({ flotilla }) => flotilla.store !== undefined,
      prepare: async ({ name, model, filesOnly }) =>
        filesOnly ? undefined : await this.#prepare(name, model.flotilla.store ?? ""),
      release: async (name) => void this.#units.delete(name),
    };
  }

  /** Follows the process IDs of the containers, which keep the proxy alive without a daemon. */
  start(supervisor: Supervisor): void {
    this.#supervisor = supervisor;
    supervisor.onChange(({ name }) => this.#units.has(name) && this.#loop.wake());
  }

  async close(): Promise<void> {
    await this.#loop[Symbol.asyncDispose]();
    this.#process?.detach();
  }

  async #prepare(unit: string, store: string) {
    this.#units.add(unit);
    this.#loop.resume();
    await this.#update().catch((error: unknown) => {
      const message = `cannot start the store's endpoint: ${messageOf(error)}`;
      throw new NodeError("failed", message, { hint: ENDPOINT_HINT });
    });
    const environment = {
      FLOTILLA_STORE_URL: this.#url ?? "",
      FLOTILLA_STORE_USER: store,
      FLOTILLA_STORE_PASSWORD: tenantPassword(await this.#readSecret(), store),
    };
    return { environment };
  }

  #isUnused(): boolean {
    return this.#units.size === 0 && this.#process === undefined;
  }

  async #update(): Promise<void> {
    if (this.#isUnused()) return;
    const { config, keys, directory } = this.#context;
    try {
      const secret = await this.#readSecret();
      if (this.#url === undefined) throw new Error("the container network is not up");
      const supervisor = this.#supervisor;
      const settings = {
        listenUrl: this.#url,
        prefix: storesPrefix(keys),
        secret,
        tls: storeClientFiles(config),
        pidFile: join(directory.path, "store-proxy.pid"),
        endpoints: this.#endpoints(),
        pids: [...this.#units].flatMap(
          (unit) => (supervisor && unitStatus(supervisor, unit)?.mainPid) || [],
        ),
      };
      if (this.#process?.hasExited) this.#process = undefined;
      if (this.#units.size > 0) this.#process ??= new ProxyProcess(settings);
      this.#process?.update(settings);
      await this.#process?.started;
      this.problem = undefined;
    } catch (error) {
      this.problem = messageOf(error);
      throw error;
    }
  }

  /** On a manager these are all members, so that the proxy continues while this daemon restarts. */
  #endpoints(): string[] {
    const { kind, endpoints, members } = this.#context.member.describe();
    const all = kind === "embedded" ? members.flatMap(({ clientUrls }) => clientUrls) : [];
    return [...new Set(all.length > 0 ? all : endpoints)].sort();
  }

  /** It is kept on disk, because running containers have passwords that are derived from it. */
  #readSecret(): Promise<string> {
    const file = join(this.#context.directory.path, "store-proxy.key");
    this.#secret ??= readFile(file, "utf8")
      .catch(async (error: NodeJS.ErrnoException) => {
        if (error.code !== "ENOENT") throw error;
        const secret = randomBytes(32).toString("hex");
        await replaceFile(file, secret);
        return secret;
      })
      .catch((error: unknown) => {
        this.#secret = undefined;
        throw error;
      });
    return this.#secret;
  }
}
