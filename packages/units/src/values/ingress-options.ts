import { closest } from "./closest.js";
import { isSecretName, SECRET_NAME_RULE } from "./secret-reference.js";

/** A service that decides whether a request may pass. */
export interface IngressForwardAuth {
  /** A service or a template, such as `sso-authelia@.service`. */
  readonly unit: string;
  readonly port: number;
  /** The path and query of the request that asks it. */
  readonly uri: string;
  /** The headers of its answer that the backend gets. */
  readonly headers: readonly string[];
  /** A path or URL to which the client is redirected if the answer is 401. */
  readonly signIn?: string;
}

/** The options of an `Ingress=` line that change how requests are handled. */
export interface IngressOptions {
  /** A URL without a trailing slash. The request's path and query are appended to it. */
  readonly redirect?: string;
  /** The secret with the htpasswd lines. */
  readonly basicAuth?: string;
  readonly forwardAuth?: IngressForwardAuth;
  /** The address ranges of the clients that may pass, in CIDR notation. */
  readonly allow?: readonly string[];
  /** Response headers, as names and values. An empty value removes the header. */
  readonly headers?: readonly (readonly [string, string])[];
  /** The largest request body, in bytes. */
  readonly maxBody?: number;
  readonly compress?: true;
  /** A cookie keeps a client on one instance. */
  readonly affinity?: true;
  /** The backend's protocol, if it is not plain HTTP/1.1. */
  readonly protocol?: "h2c" | "https";
}

/** The reason why a value is not a rule. `word` is the index of the offending word. */
export interface IngressProblem {
  readonly message: string;
  readonly hint: string;
  readonly word: number;
}

interface Certificate {
  readonly tls: "auto" | "acme" | "internal" | "off" | "secret";
  readonly secrets?: { readonly cert: string; readonly key: string };
}

type AllOptions = IngressOptions & Certificate & Record<"strip" | "shared", boolean>;

const TLS_MODES = ["auto", "acme", "internal", "off"] as const;
const SEGMENTS = String.raw`(?:/[\w.~@+-]*)*`;
const ORIGIN = String.raw`https?://[\w.-]+(?::\d{1,5})?`;
const AUTH_SERVICE = /^([\w.:-]+(?:@[\w.:-]*)?\.service):(\d{1,5})(\/[\w.~@+/%:=&,?-]*)$/;
const HEADER_NAME = /^[a-z0-9][\w-]*$/i;
/** Caddy cannot escape a backslash before a closing brace in the same way in all versions. */
const HEADER = /^([^:]*): *((?:(?!\\\})[ -~]){0,8192}?) *$/;
/** These frame the message or name its target. */
const RESERVED_HEADER = /^(connection|content-length|host|transfer-encoding|upgrade)$/i;

const isHeaderName = (name: string): boolean =>
  HEADER_NAME.test(name) && !RESERVED_HEADER.test(name);
const matches = (pattern: string) => (value: string) => new RegExp(`^(?:${pattern})$`).test(value);

type Check = readonly [isValid: (value: string) => boolean, hint: string];
const FLAG: Check = [matches("yes|no|true|false"), "Use yes or no."];
const SECRET: Check = [isSecretName, `Name a secret. ${SECRET_NAME_RULE}`];

const CHECKS: ReadonlyMap<string, Check> = new Map<string, Check>([
  ["tls", [matches(TLS_MODES.join("|")), `Use one of ${TLS_MODES.join(", ")}.`]],
  ["cert", SECRET],
  ["key", SECRET],
  ["strip", FLAG],
  ["shared", FLAG],
  [
    "redirect",
    [matches(ORIGIN + SEGMENTS), "Write a URL without a query, such as https://example.com."],
  ],
  ["basic-auth", SECRET],
  [
    "forward-auth",
    [
      (value) => portOf(AUTH_SERVICE.exec(value)?.[2]) !== undefined,
      "Name a unit, its port and a path, as in sso@.service:9091/api/authz/forward-auth.",
    ],
  ],
  [
    "auth-headers",
    [(value) => value.split(",").every(isHeaderName), "List header names, such as Remote-User."],
  ],
  [
    "sign-in",
    [
      matches(`${ORIGIN}${SEGMENTS}|/(?!/)[\\w.~@+/-]*`),
      "Write a path or URL without a query, such as /oauth2/sign_in.",
    ],
  ],
  [
    "allow",
    [
      (value) => value.split(",").every(readAddressRange),
      "List addresses or CIDR ranges, such as 10.0.0.0/8 or 2001:db8::/32.",
    ],
  ],
  [
    "header",
    [
      (value) => isHeaderName(HEADER.exec(value)?.[1] ?? ""),
      "Write NAME:VALUE in printable ASCII, without \\}. Connection, Content-Length, Host, Transfer-Encoding and Upgrade cannot be set.",
    ],
  ],
  ["max-body", [(value) => bytesOf(value) > 0, "Write a size such as 512K, 10M or 2G."]],
  ["compress", FLAG],
  ["affinity", FLAG],
  ["protocol", [matches("http|h2c|https"), "Use http, h2c or https."]],
]);

const NEEDS = [
  ["key", "cert", "Add cert=SECRET."],
  ["auth-headers", "forward-auth", "Add forward-auth=UNIT:PORT/PATH."],
  ["sign-in", "forward-auth", "Add forward-auth=UNIT:PORT/PATH."],
] as const;

const EXCLUDES = [
  ["cert", "tls"],
  ...["max-body", "compress", "affinity", "protocol"].map((one) => ["redirect", one] as const),
] as const;

/**
 * Returns an IP address or range in CIDR notation, or undefined if the text is neither.
 *
 * @example
 * ```ts
 * readAddressRange("10.0.0.0/8"); // "10.0.0.0/8"
 * readAddressRange("10.0.0.300"); // undefined
 * ```
 */
export function readAddressRange(text: string): string | undefined {
  const [, address = "", bits] = /^([\da-f:.]+)(?:\/(0|[1-9]\d{0,2}))?$/i.exec(text) ?? [];
  const isV4 = /^((25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(\.(?!$)|$)){4}$/.test(address);
  const max = isV4 ? 32 : 128;
  if (!isV4 && !URL.canParse(`http://[${address}]/`)) return undefined;
  return Number(bits ?? max) > max ? undefined : `${address.toLowerCase()}/${bits ?? max}`;
}

/** Returns a port from 1 to 65535, or undefined. */
export function portOf(text = ""): number | undefined {
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  return port >= 1 && port <= 65_535 ? port : undefined;
}

/** Reads `OPTION=VALUE` words. `first` is the index of the first one in its line. */
export function readOptions(words: readonly string[], first: number): AllOptions | IngressProblem {
  const given = new Map<string, string>();
  const headers: [string, string][] = [];
  for (const [index, text] of words.entries()) {
    const [, option = text, value = ""] = /^([^=]*)=(.*)$/s.exec(text) ?? [];
    const [, name = "", content = ""] = (option === "header" && HEADER.exec(value)) || [];
    const key = name === "" ? option : `header=${name.toLowerCase()}`;
    const problem = given.has(key)
      ? { message: `The option ${key} is given twice.`, hint: "Remove one of them." }
      : checkOption(option, value);
    if (problem !== undefined) return { ...problem, word: first + index };
    given.set(key, value);
    if (name !== "") headers.push([name, content]);
  }
  for (const [option, other, hint] of NEEDS) {
    if (!given.has(option) || given.has(other)) continue;
    return { message: `${option}= needs ${other}=.`, hint, word: first };
  }
  for (const [option, other] of EXCLUDES) {
    if (!given.has(option) || !given.has(other)) continue;
    const message = `${option}= cannot be combined with ${other}=.`;
    return { message, hint: `Remove ${other}=.`, word: first };
  }
  return { ...interpret(given), ...(headers.length > 0 && { headers }) };
}

function checkOption(option: string, value: string): Omit<IngressProblem, "word"> | undefined {
  const [isValid, hint = ""] = CHECKS.get(option) ?? [];
  if (isValid?.(value)) return undefined;
  if (isValid) return { message: `Invalid value ${JSON.stringify(value)} for ${option}=.`, hint };
  const similar = closest(option, [...CHECKS.keys()]);
  return {
    message: `Unknown option ${JSON.stringify(option)}.`,
    hint: similar
      ? `Did you mean ${similar}=?`
      : `The options are ${[...CHECKS.keys()].join("=, ")}=. Repeat Ingress= for another host.`,
  };
}

function interpret(given: ReadonlyMap<string, string>): AllOptions {
  const isOn = (option: string): boolean => /^(yes|true)$/.test(given.get(option) ?? "");
  const names = ["cert", "redirect", "basic-auth", "sign-in", "allow", "max-body", "protocol"];
  const [cert, redirect, basicAuth, signIn, allow, maxBody, protocol] = names.map((name) =>
    given.get(name),
  );
  const [, unit, port, uri = ""] = AUTH_SERVICE.exec(given.get("forward-auth") ?? "") ?? [];
  const headers = given.get("auth-headers")?.split(",") ?? [];
  return {
    tls: cert ? "secret" : (TLS_MODES.find((mode) => mode === given.get("tls")) ?? "auto"),
    ...(cert && { secrets: { cert, key: given.get("key") ?? cert } }),
    strip: isOn("strip"),
    shared: isOn("shared"),
    ...(redirect && { redirect: redirect.replace(/\/+$/, "") }),
    ...(basicAuth && { basicAuth }),
    ...(unit && {
      forwardAuth: { unit, port: Number(port), uri, headers, ...(signIn && { signIn }) },
    }),
    ...(allow && { allow: allow.split(",").flatMap((one) => readAddressRange(one) ?? []) }),
    ...(maxBody && { maxBody: bytesOf(maxBody) }),
    ...(isOn("compress") && { compress: true }),
    ...(isOn("affinity") && { affinity: true }),
    ...((protocol === "h2c" || protocol === "https") && { protocol }),
  };
}

/** Units are powers of 1024, as in systemd and Compose. Returns 0 for other text. */
function bytesOf(text: string): number {
  const [, amount, unit = ""] = /^(\d+(?:\.\d+)?) ?(?:([kmgt])i?)?b?$/i.exec(text) ?? [];
  const bytes = Math.floor(Number(amount) * 1024 ** " kmgt".indexOf(unit.toLowerCase()));
  return Number.isSafeInteger(bytes) ? bytes : 0;
}
