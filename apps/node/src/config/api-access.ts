import { readFileSync } from "node:fs";
import { createSecureContext } from "node:tls";
import { messageOf } from "@flotilla/internal";
import { isLoopback, parseAddress } from "../address.js";
import { NodeError } from "../errors.js";
import type { Config } from "./options.js";

/** PEM contents: the API listener's certificate and key, and the CA of clients and other nodes. */
export interface ApiTls {
  readonly cert: string;
  readonly key: string;
  readonly ca?: string;
}

/**
 * Reads the API's certificate, or returns undefined for plain HTTP. Throws `bad-option`, naming the
 * option.
 */
export function readApiTls(config: Config): ApiTls | undefined {
  const cert = read(config, "api-cert-file");
  const key = read(config, "api-key-file");
  const ca = read(config, "api-ca-file");
  if (cert !== undefined && key !== undefined) {
    return checked({ cert, key, ...(ca === undefined ? {} : { ca }) });
  }
  if (cert === undefined && key === undefined && ca === undefined) return undefined;
  throw new NodeError("bad-option", "--api-cert-file and --api-key-file must be given together", {
    hint: "give both for HTTPS, or neither; --api-ca-file requires them",
  });
}

/** Rejects unusable TLS files early, while the error can still name the options. */
function checked(tls: ApiTls): ApiTls {
  try {
    createSecureContext(tls);
    return tls;
  } catch (error) {
    throw new NodeError("bad-option", `--api-cert-file, --api-key-file: ${messageOf(error)}`, {
      hint: "give a certificate and its private key, both in PEM format",
      cause: error,
    });
  }
}

function read(
  config: Config,
  option: "api-cert-file" | "api-key-file" | "api-ca-file",
): string | undefined {
  if (config[option] === "") return undefined;
  try {
    return readFileSync(config[option], "utf8");
  } catch (error) {
    throw new NodeError("bad-option", `--${option}: ${messageOf(error)}`, { cause: error });
  }
}

/** A listener on the network that lacks authentication or encryption, and how to fix that. */
export interface ExposedListener {
  readonly port: "listen-api" | "listen-client" | "listen-peer";
  /** It accepts callers without authentication. */
  readonly isOpen: boolean;
  readonly what: string;
  readonly hint: string;
}

/** Returns the listeners that the configuration exposes to other hosts. */
export function exposedListeners(config: Config): ExposedListener[] {
  const ofStore = config.store === "embedded" ? storeListeners(config) : [];
  const all = [...apiListeners(config), ...ofStore];
  return all.filter(({ port }) => !isLoopback(parseAddress(config[port]).host));
}

function apiListeners(config: Config): ExposedListener[] {
  if (config["api-cert-file"] !== "") return [];
  const what = "API tokens cross the network unencrypted";
  return [{ port: "listen-api", isOpen: false, what, hint: "--api-cert-file and --api-key-file" }];
}

function storeListeners(config: Config): ExposedListener[] {
  const listener = (port: ExposedListener["port"], options: string): ExposedListener => ({
    port,
    isOpen: true,
    what: `the store at ${config[port]} is open to the network without authentication`,
    hint: `set ${options}, or listen on a loopback address`,
  });
  // Without a CA of its own, --client-cert-auth accepts certificates of every public authority.
  return [
    ...(config["trusted-ca-file"] !== ""
      ? []
      : [listener("listen-client", "--cert-file, --key-file and --trusted-ca-file")]),
    ...(config["peer-cert-file"] !== ""
      ? []
      : [listener("listen-peer", "--peer-cert-file, --peer-key-file and --peer-trusted-ca-file")]),
  ];
}
