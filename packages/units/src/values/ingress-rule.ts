import { isSecretName, SECRET_NAME_RULE } from "./secret-reference.js";

/** One `Ingress=` line of [X-Flotilla]: requests for `host` below `path` go to `port` of the unit. */
export interface IngressRule {
  /** In lower case, without a trailing dot. It may start with `*.`. */
  readonly host: string;
  /** A prefix of whole path segments, without a trailing slash; `/` for the whole host. */
  readonly path: string;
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

/** The reason why a value is not a rule. `word` is the index of the offending word. */
export interface IngressProblem {
  readonly message: string;
  readonly hint: string;
  readonly word: number;
}

const FORM = "Write Ingress=HOST[/PATH] PORT, as in Ingress=shop.example.com 8080.";
const LABEL = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
const TLS_MODES = ["auto", "acme", "internal", "off"] as const;
const OPTIONS = ["tls", "cert", "key", "strip", "shared"];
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
  const [address = "", portText, ...rest] = words;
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
  if (portText === undefined) return { message: `${host} has no port.`, hint: FORM, word: 0 };
  const port = /^\d{1,5}$/.test(portText) ? Number(portText) : 0;
  if (port < 1 || port > 65_535) {
    const message = `${JSON.stringify(portText)} is not a port from 1 to 65535.`;
    return { message, hint: FORM, word: 1 };
  }
  const options = readOptions(rest);
  if ("message" in options) return options;
  if (options.tls === "acme" && host.startsWith("*.")) {
    const message = `The HTTP-01 challenge cannot validate the wildcard ${host}.`;
    return { message, hint: "Supply a certificate with cert=SECRET key=SECRET.", word: 0 };
  }
  return { host, path, port, ...options };
}

function isHost(host: string): boolean {
  const labels = host.replace(/^\*\./, "").split(".");
  // A numeric last label is an IP address, which TLS clients do not send as a server name.
  const isAddress = /^\d+$/.test(labels.at(-1) ?? "");
  return host.length <= 253 && !isAddress && labels.every((label) => LABEL.test(label));
}

function readOptions(
  words: readonly string[],
): Pick<IngressRule, "tls" | "secrets" | "strip" | "shared"> | IngressProblem {
  const given = new Map<string, string>();
  for (const [index, text] of words.entries()) {
    const [, option = text, value = ""] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
    const problem = given.has(option)
      ? { message: `The option ${option} is given twice.`, hint: "Remove one of them." }
      : checkOption(option, value);
    if (problem !== undefined) return { ...problem, word: index + 2 };
    given.set(option, value);
  }
  const isOn = (option: string): boolean => /^(yes|true)$/.test(given.get(option) ?? "");
  const flags = { strip: isOn("strip"), shared: isOn("shared") };
  const cert = given.get("cert");
  if (cert === undefined && given.has("key")) {
    return { message: "key= needs cert=.", hint: "Add cert=SECRET.", word: 2 };
  }
  if (cert === undefined) {
    return { tls: TLS_MODES.find((mode) => mode === given.get("tls")) ?? "auto", ...flags };
  }
  if (given.has("tls")) {
    return { message: "cert= cannot be combined with tls=.", hint: "Remove tls=.", word: 2 };
  }
  return { tls: "secret", secrets: { cert, key: given.get("key") ?? cert }, ...flags };
}

function checkOption(option: string, value: string): Omit<IngressProblem, "word"> | undefined {
  if (!OPTIONS.includes(option)) {
    const hint = `The options are ${OPTIONS.map((one) => `${one}=`).join(", ")}. Repeat Ingress= for another host.`;
    return { message: `Unknown option ${JSON.stringify(option)}.`, hint };
  }
  const message = `Invalid value ${JSON.stringify(value)} for ${option}=.`;
  if (option === "tls") {
    const isMode = TLS_MODES.some((mode) => mode === value);
    return isMode ? undefined : { message, hint: `Use one of ${TLS_MODES.join(", ")}.` };
  }
  if (option === "strip" || option === "shared") {
    return /^(yes|no|true|false)$/.test(value) ? undefined : { message, hint: "Use yes or no." };
  }
  return isSecretName(value) ? undefined : { message, hint: `Name a secret. ${SECRET_NAME_RULE}` };
}
