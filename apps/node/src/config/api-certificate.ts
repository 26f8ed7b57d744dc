import { statSync } from "node:fs";
import type { Logger } from "pino";
import { backgroundTask } from "../background-task.js";
import { type ApiTls, readApiTls } from "./api-access.js";
import type { Config } from "./options.js";

/** Minimum time between two checks of the files, in milliseconds. */
const CHECK_MS = 500;

/** The API's current certificate. It is read again when its files change. */
export class ApiCertificate {
  readonly #config: Config;
  readonly #log: Logger;
  #tls: ApiTls | undefined;
  #stamp: string;
  #checkedAt = performance.now();

  /** Throws NodeError `bad-option` if the files are unusable. */
  constructor(config: Config, log: Logger) {
    this.#config = config;
    this.#log = log;
    this.#stamp = stampOf(config);
    this.#tls = readApiTls(config);
  }

  /** Undefined for plain HTTP. The same object is returned until the files change. */
  get tls(): ApiTls | undefined {
    const now = performance.now();
    if (this.#tls === undefined || now - this.#checkedAt < CHECK_MS) return this.#tls;
    this.#checkedAt = now;
    const task = backgroundTask(this.#log, "reload the API's certificate");
    try {
      const stamp = stampOf(this.#config);
      if (stamp !== this.#stamp) this.#tls = readApiTls(this.#config);
      this.#stamp = stamp;
      task.succeeded();
    } catch (error) {
      // A file may be half-written, so keep the old certificate until the next check.
      task.failed(error);
    }
    return this.#tls;
  }

  /** Replaces the certificate after a configuration reload. */
  set tls(tls: ApiTls | undefined) {
    this.#tls = tls;
  }
}

function stampOf(config: Config): string {
  const files = [config["api-cert-file"], config["api-key-file"], config["api-ca-file"]];
  return files
    .map((file) => {
      try {
        const { mtimeMs, ino, size } = statSync(file);
        return `${mtimeMs} ${ino} ${size}`;
      } catch {
        return "";
      }
    })
    .join();
}
