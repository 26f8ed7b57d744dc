import { statSync } from "node:fs";
import { type ApiTls, readApiTls } from "./api-access.js";
import type { Config } from "./options.js";

/** Minimum time between two checks of the files, in milliseconds. */
const CHECK_MS = 500;

/** The API's current certificate. It is read again when its files change. */
export class ApiCertificate {
  readonly #config: Config;
  #tls: ApiTls | undefined;
  #stamp: string;
  #checkedAt = performance.now();

  /** Throws NodeError `bad-option` if the files are unusable. */
  constructor(config: Config) {
    this.#config = config;
    this.#stamp = stampOf(config);
    this.#tls = readApiTls(config);
  }

  /** Undefined for plain HTTP. The same object is returned until the files change. */
  get tls(): ApiTls | undefined {
    const now = performance.now();
    if (this.#tls === undefined || now - this.#checkedAt < CHECK_MS) return this.#tls;
    this.#checkedAt = now;
    try {
      const stamp = stampOf(this.#config);
      if (stamp !== this.#stamp) this.#tls = readApiTls(this.#config);
      this.#stamp = stamp;
    } catch {
      // A half-written file: keep the old certificate until the next check.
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
