import { statSync } from "node:fs";
import type { ChannelTls } from "./grpc-channel.js";
import { checkPem, readPem } from "./pem.js";

/** Minimum interval between checks of the files for changes. */
const RELOAD_CHECK_MS = 1000;

/** Client TLS settings. Files are PEM. Changes to them apply to new connections. */
export interface ConnectionTls {
  /** CA file for verifying servers. The system's CAs by default. */
  readonly caFile?: string;
  /** Client certificate. With authentication enabled, its common name can identify the user. */
  readonly certFile?: string;
  readonly keyFile?: string;
  /** The name to expect in server certificates, instead of the endpoint's host. */
  readonly serverName?: string;
  /** Skips certificate verification. Traffic is encrypted, but the server is not authenticated. */
  readonly insecureSkipVerify?: boolean;
}

/** The current contents of the {@link ConnectionTls} files. */
export class TlsSource {
  readonly #files: ConnectionTls;
  #current: ChannelTls;
  #stamp: string;
  #checkedAt = performance.now();

  /** Throws KvError `invalid-options` when a file cannot be read. */
  constructor(files: ConnectionTls) {
    this.#files = files;
    this.#stamp = stampOf(files);
    this.#current = read(files);
  }

  /** Returns a new object after a file has changed. */
  get current(): ChannelTls {
    const now = performance.now();
    if (now - this.#checkedAt < RELOAD_CHECK_MS) return this.#current;
    this.#checkedAt = now;
    try {
      const stamp = stampOf(this.#files);
      if (stamp !== this.#stamp) {
        this.#current = read(this.#files);
        this.#stamp = stamp;
      }
    } catch {
      // A file is briefly missing or partly written. The next check retries.
    }
    return this.#current;
  }
}

function stampOf({ caFile, certFile, keyFile }: ConnectionTls): string {
  return [caFile, certFile, keyFile]
    .map((file) => {
      if (file === undefined) return "";
      const found = statSync(file, { throwIfNoEntry: false });
      return `${found?.mtimeMs} ${found?.ino} ${found?.size}`;
    })
    .join();
}

function read(files: ConnectionTls): ChannelTls {
  const { caFile, certFile, keyFile, serverName, insecureSkipVerify } = files;
  const pem = {
    ...(caFile === undefined ? {} : { ca: readPem(caFile) }),
    ...(certFile === undefined ? {} : { cert: readPem(certFile) }),
    ...(keyFile === undefined ? {} : { key: readPem(keyFile) }),
  };
  checkPem(pem, certFile);
  return {
    ...pem,
    ...(serverName === undefined ? {} : { serverName }),
    ...(insecureSkipVerify === undefined ? {} : { insecureSkipVerify }),
  };
}
