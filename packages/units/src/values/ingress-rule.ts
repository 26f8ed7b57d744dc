import {
  type IngressOptions,
  type IngressProblem,
  portOf,
  readOptions,
} from "./ingress-options.js";

/** One `Ingress=` line of [X-Flotilla]: requests for `host` below `path` go to `port` of the unit. */
export interface IngressRule extends IngressOptions {
  /** In lower case, without a trailing dot. It may start with `*.`. */
  readonly host: string;
  /** A prefix of whole path segments, without a trailing slash; `/` for the whole host. */
  readonly path: string;
  /** 0 for a redirect. */
  readonly port: number;
  /**
   * The source of the certificate. `auto` uses ACME if the cluster has a directory and the name can
   * have a public certificate, and the cluster's own CA otherwise. `off` serves plain HTTP.
   */
  readonly tls: "auto" | "acme" | "internal" | "off" | "secret";
  /** With `tls: "secret"`: the secrets that hold the certificate chain and its key, as PEM. */
  readonly secrets?: { readonly cert: string; readonly key: string };
  /** Remove `path` from the request before it is forwarded. */
  readonly strip: boolean;
  /** Other units that also set it may serve the same host and path. */
  readonly shared: boolean;
}

const FORM = "Write Ingress=HOST[/PATH] PORT, as in Ingress=shop.example.com 8080.";
const LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const PATH_MAX = 256;

/**
 * Interprets the words of an `Ingress=` line.
 *
 * @example
 * ```ts
 * readIngressRule(["shop.example.com/api", "8080", "strip=yes"]);
 * // { host: "shop.example.com", path: "/api", port: 8080, tls: "auto", strip: true, shared: false }
 * ```
 */
export function readIngressRule(words: readonly string[]): IngressRule | IngressProblem {
  const [address = "", portText] = words;
  if (address.includes("://")) {
    const hint = "Leave out the scheme. Add tls=off for plain HTTP.";
    return { message: `${JSON.stringify(address)} is a URL, not a host name.`, hint, word: 0 };
  }
  const [name = "", ...segments] = address.split("/");
  const host = name.replace(/[A-Z]/g, (letter) => letter.toLowerCase()).replace(/\.$/, "");
  if (!isHost(host)) {
    const hint = host.includes(":")
      ? FORM
      : "Use letters, digits, - and dots, or *.DOMAIN. Write international names in Punycode.";
    return { message: `${JSON.stringify(name)} is not a host name.`, hint, word: 0 };
  }
  if (segments.at(-1) === "") segments.pop();
  const path = `/${segments.join("/")}`;
  if (path.length > PATH_MAX || !segments.every((one) => /^(?!\.\.?$)[\w.~@+-]+$/.test(one))) {
    const hint = `A path is a prefix such as /api/v1: at most ${PATH_MAX} letters, digits and _.~@+-, without wildcards.`;
    return { message: `${JSON.stringify(path)} is not a path prefix.`, hint, word: 0 };
  }
  const first = portText?.includes("=") ? 1 : 2;
  const port = portOf(portText);
  if (first === 2 && portText !== undefined && port === undefined) {
    const message = `${JSON.stringify(portText)} is not a port from 1 to 65535.`;
    return { message, hint: FORM, word: 1 };
  }
  const options = readOptions(words.slice(first), first);
  if ("message" in options) return options;
  if (options.redirect !== undefined) return { host, path, port: 0, ...options };
  if (port === undefined) return { message: `${host} has no port.`, hint: FORM, word: 0 };
  return { host, path, port, ...options };
}

/** Like {@link readIngressRule}, but leaves out invalid words. Returns undefined for an invalid address. */
export function readValidIngressRule(words: readonly string[]): IngressRule | undefined {
  const rule = readIngressRule(words);
  if (!("message" in rule)) return rule;
  if (rule.word > 0) return readValidIngressRule(words.toSpliced(rule.word, 1));
  // Only the port may be missing.
  const withPort = readIngressRule([words[0] ?? "", "1"]);
  return "message" in withPort ? undefined : withPort;
}

function isHost(host: string): boolean {
  const labels = host.replace(/^\*\./, "").split(".");
  // A numeric last label is an IP address, which TLS clients do not send as a server name.
  const isAddress = /^\d+$/.test(labels.at(-1) ?? "");
  return host.length <= 253 && !isAddress && labels.every((label) => LABEL.test(label));
}
