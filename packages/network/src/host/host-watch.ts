import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import WATCH_SCRIPT from "./host-watch.pl?raw";

/** Changes that raise no event, such as of WireGuard's peers, are assumed this often. */
const ASSUMED_MS = 300_000;

/** A program that turns forwarding on, as Docker does, has changed its firewall after this time. */
const SETTLING_MS = 2_000;

/** Tells, without running a program, whether a host's network needs to be looked at again. */
export class HostWatch implements Disposable {
  readonly #prefix: readonly string[];
  #onForwarding: (() => void) | undefined;
  #settling: NodeJS.Timeout | undefined;
  #watcher: ChildProcess | undefined;
  #hasEvent = false;
  /** The transactions of nftables since the last call, and the caller's count of its own at that call. */
  #transactions = 0;
  #ownTransactions = 0;
  #changedAtMs = 0;

  /** `prefix`, such as an `nsenter` command, goes before the command that watches. */
  constructor(prefix: readonly string[] = []) {
    this.#prefix = prefix;
  }

  /**
   * Returns whether links, routes or firewalls may have changed since the last call, by any program.
   * The first call starts the watch. While that does not work, the result is always true.
   *
   * Pass `HostNetwork.transactions` to leave out that network's own updates of its firewall.
   */
  takeChange(ownTransactions = 0): boolean {
    if (this.#transactions !== ownTransactions - this.#ownTransactions) this.#hasEvent = true;
    this.#transactions = 0;
    this.#ownTransactions = ownTransactions;

    const isOverdue = performance.now() - this.#changedAtMs > ASSUMED_MS;
    const hasChanged = this.#hasEvent || isOverdue || !this.#watcher || usesLegacyIptables();
    this.#watcher ??= this.#start();
    this.#hasEvent = false;
    if (hasChanged) this.#changedAtMs = performance.now();
    return hasChanged;
  }

  /**
   * Starts the watch, and calls back as soon as another program has turned IP forwarding on or off, and
   * again 2 s later. Until a repair, the host drops either that program's packets or the containers'.
   */
  onForwardingChange(listener: () => void): void {
    this.#onForwarding = listener;
    this.#watcher ??= this.#start();
  }

  [Symbol.dispose](): void {
    this.#onForwarding = undefined;
    clearTimeout(this.#settling);
    this.#watcher?.kill();
  }

  #start(): ChildProcess {
    const [file = "", ...args] = [...this.#prefix, "perl", "-e", WATCH_SCRIPT];
    const watcher = spawn(file, args, { stdio: ["pipe", "pipe", "ignore"] });
    const forget = (): void => {
      if (this.#watcher === watcher) this.#watcher = undefined;
    };
    watcher.on("error", forget).on("close", forget);
    watcher.stdout?.setEncoding("latin1").on("data", (events: string) => {
      for (const event of events) {
        if (event === "t") this.#transactions++;
        else this.#hasEvent = true;
      }
      if (events.includes("f")) this.#reportForwarding();
    });
    return watcher;
  }

  #reportForwarding(): void {
    if (this.#onForwarding === undefined) return;
    this.#onForwarding();
    clearTimeout(this.#settling);
    this.#settling = setTimeout(this.#onForwarding, SETTLING_MS);
  }
}

/** Its rules change without an event. */
function usesLegacyIptables(): boolean {
  try {
    return /^filter$/m.test(readFileSync("/proc/net/ip_tables_names", "latin1"));
  } catch {
    return false;
  }
}
