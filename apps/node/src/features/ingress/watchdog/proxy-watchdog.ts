import { spawn } from "node:child_process";
import { mkdirSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { messageOf } from "@flotilla/internal";
import { replaceFileSync } from "@flotilla/internal/node";
import type { FeatureContext } from "../../feature.js";
import { proxyPaths } from "../proxy/caddy-unit.js";
import type { WatchdogSettings } from "./settings.js";
import WAIT from "./wait.pl?raw";

/** The most machines that a watchdog asks. */
const ASKED_MAX = 7;
const PRIVATE_FILE = { mode: 0o600, isDurable: false };

type Parts = Pick<FeatureContext, "view" | "peers" | "directory" | "machineId" | "log">;

/**
 * Keeps a process beside Caddy that outlives this daemon, and closes Caddy's listeners if its
 * backends become stale. Without another manager, nobody can change them, so none is started.
 */
export class ProxyWatchdog {
  readonly #parts: Parts;
  /** The ID of the Caddy process for which a watchdog was started. */
  #watchedPid = 0;
  #written: { readonly version: string; readonly tls: unknown } | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Watches this Caddy process with the cluster's present managers. Repeating it costs nothing. */
  watch(caddyPid: number): void {
    const { view, peers, directory, machineId } = this.#parts;
    const version = `${caddyPid} ${view.versionOf("member", "machine")}`;
    const { tls } = peers;
    if (this.#written?.version === version && this.#written.tls === tls) return;

    const managers = this.#otherManagers().flatMap((id) => peers.accessTo(id) ?? []);
    if (managers.length > 0) {
      this.#writeSettings({ machineId, caddyPid, apiSocket: directory.socket, managers });
      if (this.#watchedPid !== caddyPid) this.#start(caddyPid);
    }
    this.#written = { version, tls };
  }

  /** Includes those that are down. Without the built-in CA, any machine may be one. */
  #otherManagers(): string[] {
    const { view, machineId } = this.#parts;
    const enrolled = [...view.records.member]
      .filter(([, { value }]) => value.role === "manager" && !value.removed)
      .map(([id]) => id);
    const managers = enrolled.length > 0 ? enrolled : [...view.machines.keys()];
    return managers.filter((id) => id !== machineId).slice(0, ASKED_MAX);
  }

  #writeSettings(settings: WatchdogSettings): void {
    const { watchdog } = proxyPaths(settings.machineId);
    const root = dirname(createRequire(import.meta.url).resolve("@flotilla/node/package.json"));
    const settingsFile = join(watchdog, "settings.json");
    const command = [process.execPath, join(root, "dist/proxy-check.js"), settingsFile];
    mkdirSync(watchdog, { recursive: true, mode: 0o700 });
    replaceFileSync(settingsFile, JSON.stringify(settings), PRIVATE_FILE);
    replaceFileSync(join(watchdog, "command"), command.join("\n"), PRIVATE_FILE);
  }

  #start(caddyPid: number): void {
    const { directory, machineId, log } = this.#parts;
    const args = ["-e", WAIT, `${caddyPid}`, proxyPaths(machineId).watchdog, directory.socket];
    const env = { PATH: process.env["PATH"] };
    const child = spawn("perl", args, { detached: true, cwd: "/", env, stdio: "ignore" });
    child.on("error", (error) => {
      log.warn({ reason: messageOf(error) }, "cannot start the proxy's watchdog");
    });
    child.unref();
    this.#watchedPid = caddyPid;
  }
}
