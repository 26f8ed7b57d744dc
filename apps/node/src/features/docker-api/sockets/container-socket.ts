import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, rmSync } from "node:fs";
import type { Server } from "node:http";
import { join } from "node:path";
import { replaceFileSync } from "@flotilla/internal/node";
import { limited } from "../../../limited.js";
import { CONNECTIONS_MAX, DAEMON_SOCKET, MOUNTED_SOCKET, PIDS_FILE } from "./files.js";
import { isListening } from "./probe.js";
import RELAY from "./relay.pl?raw";

/** The time limit for the relay's start, in milliseconds. */
const START_MS = 60_000;

/** The daemon's side of one container's socket, in an existing directory. */
export class ContainerSocket {
  readonly directory: string;
  readonly #server: Server;
  /** The directory's path is too long for the address of a socket, so that goes through this. */
  readonly #descriptor: number;
  #pids = "";

  constructor(directory: string, server: Server) {
    this.directory = directory;
    this.#server = server;
    this.#descriptor = openSync(directory, "r");
  }

  /** The socket that the container mounts. */
  get source(): string {
    return join(this.directory, MOUNTED_SOCKET);
  }

  /** Takes the relay's connections, in place of an earlier daemon. */
  async listen(): Promise<void> {
    const path = this.#shortPath(DAEMON_SOCKET);
    rmSync(path, { force: true });
    await once(this.#server.listen(path), "listening");
  }

  /** Starts the relay. Resolves once the socket can be mounted. */
  async startRelay(cancel: AbortSignal): Promise<void> {
    this.keepFor(0);
    const args = [MOUNTED_SOCKET, DAEMON_SOCKET, PIDS_FILE, String(CONNECTIONS_MAX)];
    const child = spawn("perl", ["-e", RELAY, ...args], {
      detached: true,
      cwd: this.directory,
      env: { PATH: process.env["PATH"] },
      stdio: ["ignore", "pipe", "pipe"],
    });
    const settled = new AbortController();
    const signal = AbortSignal.any([limited(cancel, START_MS), settled.signal]);
    let stderr = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      stderr += text;
    });
    const exited = once(child, "close", { signal }).then(([code, name]) => {
      const reason = stderr.trim() || `it exited with ${name ?? `status ${code}`}`;
      throw new Error(`its relay failed: ${reason}`);
    });
    try {
      await Promise.race([once(child.stdout, "data", { signal }), exited]);
    } finally {
      settled.abort();
      child.stdout.destroy();
      child.stderr.destroy();
      child.unref();
    }
  }

  /** Keeps the relay alive for as long as this daemon or the container's process is. */
  keepFor(mainPid: number): void {
    const pids = `${process.pid} ${mainPid}`;
    if (pids === this.#pids) return;
    const file = join(this.directory, PIDS_FILE);
    replaceFileSync(file, pids, { mode: 0o666, isDurable: false });
    this.#pids = pids;
  }

  /** Tells whether the relay still holds the mounted socket. */
  isAlive(): Promise<boolean> {
    return isListening(this.#shortPath(MOUNTED_SOCKET));
  }

  /** Leaves the relay running. It makes new connections wait for the next daemon. */
  close(): void {
    this.#server.close();
    this.#server.closeAllConnections();
    closeSync(this.#descriptor);
  }

  #shortPath(name: string): string {
    return `/proc/self/fd/${this.#descriptor}/${name}`;
  }
}
