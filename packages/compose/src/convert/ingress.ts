import { readIngressRule } from "@flotilla/units/internal";
import type { KeyPath } from "../model/project.js";
import type { Service } from "../model/service.js";
import type { Mapping } from "../model/values.js";
import { type ServiceContext, sortedEntries } from "./context.js";
import { readMapping } from "./extension.js";
import { unitStem } from "./names.js";
import { storedName } from "./secrets.js";

/** The keys that are options of `Ingress=` as they stand. Their order is part of deployed units. */
const OPTIONS = [
  "tls",
  "cert",
  "key",
  "strip",
  "shared",
  "redirect",
  "basic-auth",
  "max-body",
  "compress",
  "affinity",
  "protocol",
];
const KEYS = ["host", "path", "port", ...OPTIONS, "allow", "headers", "forward-auth"];
const FORWARD_AUTH_KEYS = ["service", "port", "uri", "copy-headers", "sign-in"];
const BASIC_AUTH = "basic-auth=";
const TWICE_HINT =
  'remove one entry. The lists of several files are joined; write "ingress: !override" to replace the earlier ones';

/** Converts `x-flotilla.ingress`: one entry or a list, each a string or a mapping. */
export async function writeIngress(context: ServiceContext): Promise<void> {
  const { project, service, unit } = context;
  const { ingress } = context.extension;
  if (ingress === undefined || ingress === null) return;
  const routes = new Set<string>();
  for (const [index, entry] of [ingress].flat().entries()) {
    const path = ["x-flotilla", "ingress", ...(Array.isArray(ingress) ? [index] : [])];
    const words =
      typeof entry === "string" ? entry.trim().split(/\s+/) : wordsOf(context, entry, path);
    const [address = "", second] = words;
    const hasPort = second !== undefined && !second.includes("=");
    if (!hasPort && !words.some((word) => word.startsWith("redirect="))) {
      const port = onlyPort(service);
      if (port === undefined) {
        unit.refuse(path, "the port is missing", `add the container's port: ${address} 8080`);
        continue;
      }
      words.splice(1, 0, port);
    }
    const rule = readIngressRule(words);
    // The unit's own check reports an invalid rule.
    if (!("message" in rule)) {
      const route = rule.host + (rule.path === "/" ? "" : rule.path);
      if (routes.has(route)) unit.refuse(path, `${route} is declared twice`, TWICE_HINT);
      routes.add(route);
    }
    const at = words.findIndex((word) => word.startsWith(BASIC_AUTH));
    const secret = words[at]?.slice(BASIC_AUTH.length);
    if (secret !== undefined && Object.hasOwn(project.secrets, secret)) {
      words[at] = BASIC_AUTH + (await storedName(context, "secret", secret));
    }
    unit.words("X-Flotilla.Ingress", words, path);
  }
}

function wordsOf(context: ServiceContext, entry: unknown, at: KeyPath): string[] {
  const given = mapping(context, entry, KEYS, at);
  const { host, port, allow } = given;
  const path = given["path"] ?? "";
  if (host === undefined || host === null) {
    context.unit.refuse(at, "the host is missing", "add host: shop.example.com");
  }
  const headers = mapping(context, given["headers"], undefined, [...at, "headers"]);
  // A key without a value gives an empty option, which is refused. It must not drop a protection.
  const text = (value: unknown, ...key: string[]): string => {
    if (typeof value !== "object" || value === null) return `${value ?? ""}`;
    context.unit.refuse([...at, ...key], "expected a single value");
    return "";
  };
  return [
    `${host}${`${path}`.replace(/^(?=[^/])/, "/")}`,
    ...(port === undefined ? [] : [`${port}`]),
    ...OPTIONS.filter((key) => key in given).map((key) => `${key}=${text(given[key], key)}`),
    ...("allow" in given ? [`allow=${listOf(allow)}`] : []),
    ...sortedEntries(headers).map(([name, one]) => `header=${name}:${text(one, "headers", name)}`),
    ...("forward-auth" in given ? forwardAuth(context, given["forward-auth"], at) : []),
  ];
}

function forwardAuth(context: ServiceContext, value: unknown, route: KeyPath): string[] {
  const { project, unit } = context;
  const at = [...route, "forward-auth"];
  const given = mapping(context, value, FORWARD_AUTH_KEYS, at);
  const { port, uri, "copy-headers": headers = [], "sign-in": signIn } = given;
  const name = `${given["service"] ?? ""}`;
  const own = Object.hasOwn(project.services, name) || project.disabledServices.includes(name);
  if (!own && !name.endsWith(".service")) {
    const hint = "name a service of this project, or a unit such as sso-authelia@.service";
    unit.refuse(at, name ? `service ${name} does not exist` : "the service is missing", hint);
  } else if (port === undefined) {
    unit.refuse(at, "the port is missing", `add the port on which ${name} listens`);
  } else if (typeof uri !== "string" || !uri.startsWith("/")) {
    unit.refuse(at, "uri must be a path", "Authelia's is /api/authz/forward-auth");
  } else {
    return [
      `forward-auth=${own ? `${unitStem(project, name)}.service` : name}:${port}${uri}`,
      ...(listOf(headers) === "" ? [] : [`auth-headers=${listOf(headers)}`]),
      ...(signIn === undefined ? [] : [`sign-in=${signIn}`]),
    ];
  }
  return [];
}

function mapping(
  { unit }: ServiceContext,
  value: unknown,
  known: readonly string[] | undefined,
  at: KeyPath,
): Mapping<unknown> {
  return readMapping(value, known, at, (...problem) => unit.refuse(...problem));
}

/** Joins a list with commas. A string, as from a variable, may itself be a list. */
function listOf(value: unknown): string {
  return [value]
    .flat()
    .join(",")
    .replace(/^[\s,]+|[\s,]+$/g, "")
    .replace(/[\s,]+/g, ",");
}

function onlyPort({ expose = [], ports = [] }: Service): string | undefined {
  const all = [...expose, ...ports.map(({ target, protocol }) => `${target}/${protocol}`)];
  const [port, ...others] = new Set(all.flatMap((one) => /^(\d+)(\/tcp)?$/.exec(one)?.[1] ?? []));
  return others.length === 0 ? port : undefined;
}
