import { execFile } from "node:child_process";
import { createPrivateKey } from "node:crypto";
import { getServers } from "node:dns";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import type { AcmeDnsSettings } from "@flotilla/client";
import { makeDirectories } from "@flotilla/internal/node";
import { parseEnvironmentFile } from "@flotilla/units";
import { findProgram } from "../../../find-program.js";
import type { AcmeServer } from "./acme/task.js";
import type { KeyPair } from "./key-pair.js";

/** One order with the DNS-01 challenge. */
export interface LegoOrder {
  readonly host: string;
  readonly server: AcmeServer;
  readonly dns: AcmeDnsSettings;
  /** The provider's variables, as `NAME=VALUE` lines. */
  readonly credentials: string;
  /** An account that the CA already knows. The key is PEM. */
  readonly account: { readonly key: string; readonly url: string };
}

/** The build that has all providers. */
export const LEGO_DOWNLOAD = "lego from https://github.com/go-acme/lego/releases";

/** lego 5 has other flags, account files and logs. */
type Version = 4 | 5;

/** Some providers need half an hour to publish a record. */
const ORDER_MS = 3_600_000;
const HELP_MS = 60_000;
/** lego names the account's folder after its e-mail address, and sends that only to register. */
const ACCOUNT = "flotilla";

/** Orders certificates with lego 4 or 5, which knows the APIs of DNS providers. */
export class Lego {
  readonly #directory: string | undefined;
  /** A name and its wildcard use the same DNS record, so their orders must not overlap. */
  readonly #running = new Map<string, Promise<unknown>>();
  #emptied: Promise<void> | undefined;

  /** `directory` is for lego's files, which include private keys. It must be on tmpfs. */
  constructor(directory: string | undefined) {
    this.#directory = directory;
  }

  async obtain(order: LegoOrder, signal: AbortSignal): Promise<KeyPair> {
    const name = order.host.replace("*.", "");
    const run = (): Promise<KeyPair> => this.#run(order, signal);
    const result = this.#running.get(name)?.then(run, run) ?? run();
    this.#running.set(name, result);
    return await result.finally(() => {
      if (this.#running.get(name) === result) this.#running.delete(name);
    });
  }

  async #run(order: LegoOrder, signal: AbortSignal): Promise<KeyPair> {
    const program = findProgram("lego", process.env["PATH"] ?? "");
    if (program === undefined) throw new Error("lego is not installed on the leading manager");
    const prefix = this.#directory;
    if (prefix === undefined) throw new Error("lego needs a tmpfs on /run or /dev/shm");
    this.#emptied ??= removeLeftovers(prefix);
    await this.#emptied;
    const path = await mkdtemp(`${prefix}-`);
    const { variables } = parseEnvironmentFile(order.credentials);
    try {
      const version = await versionOf(program, path, signal);
      const own = await prepare(path, order, version);
      const env = {
        ...proxyVariables(),
        ...variables,
        PATH: process.env["PATH"],
        HOME: path,
        ...own,
      };
      const options = { env, cwd: path, signal, timeout: ORDER_MS, killSignal: "SIGKILL" } as const;
      await promisify(execFile)(program, argumentsOf(path, order, version), options).catch(
        (error) => {
          throw new Error(`lego: ${reasonOf(error, Object.values(variables))}`);
        },
      );
      const file = join(path, "certificates", order.host.replace("*", "_"));
      const [chain, key] = [readFile(`${file}.crt`, "utf8"), readFile(`${file}.key`, "utf8")];
      return await Promise.all([chain, key]).then(([chain, key]) => ({ chain, key }));
    } finally {
      await rm(path, { recursive: true, force: true });
    }
  }
}

/** Distributions' builds report the version "dev". Only lego 5 lists `--path` under its command. */
async function versionOf(program: string, cwd: string, signal: AbortSignal): Promise<Version> {
  const options = { env: {}, cwd, signal, timeout: HELP_MS };
  const { stdout } = await promisify(execFile)(program, ["run", "--help"], options);
  return stdout.includes("--path") ? 5 : 4;
}

function proxyVariables(): NodeJS.ProcessEnv {
  const entries = Object.entries(process.env).filter(([name]) => /^(HTTPS?|NO)_PROXY$/i.test(name));
  return Object.fromEntries(entries);
}

/** A daemon that was killed during an order left its keys behind. */
async function removeLeftovers(prefix: string): Promise<void> {
  const parent = join(prefix, "..");
  const paths = (await readdir(parent)).map((name) => join(parent, name));
  const own = paths.filter((path) => path.startsWith(`${prefix}-`));
  await Promise.allSettled(own.map((path) => rm(path, { recursive: true })));
}

/** Writes the account as lego stores it, and returns the variables that lego needs. */
async function prepare(
  path: string,
  { server, account }: LegoOrder,
  version: Version,
): Promise<NodeJS.ProcessEnv> {
  const folder = join(
    path,
    "accounts",
    new URL(server.directory).host.replaceAll(":", "_"),
    ACCOUNT,
  );
  const keys = version === 4 ? join(folder, "keys") : folder;
  await makeDirectories(keys);
  const key = createPrivateKey(account.key).export({ type: "sec1", format: "pem" });
  await writeFile(join(keys, `${ACCOUNT}.key`), key);
  const registration =
    version === 4
      ? { body: { status: "valid" }, uri: account.url }
      : { status: "valid", accountURL: account.url };
  await writeFile(join(folder, "account.json"), JSON.stringify({ email: ACCOUNT, registration }));
  const log = version === 4 ? {} : { LEGO_LOG_FORMAT: "json" };
  if (server.ca === undefined) return log;
  await writeFile(join(path, "ca.pem"), server.ca);
  return { ...log, LEGO_CA_CERTIFICATES: join(path, "ca.pem") };
}

/** Always names the directory and the resolvers: lego's defaults are Let's Encrypt and Google. */
function argumentsOf(path: string, { host, server, dns }: LegoOrder, version: Version): string[] {
  const resolvers = [dns.resolvers ?? [], getServers(), ["127.0.0.1"]].find(
    (one) => one.length > 0,
  );
  const flags = [
    `--path=${path}`,
    `--server=${server.directory}`,
    `--email=${ACCOUNT}`,
    "--accept-tos",
    `--domains=${host}`,
    `--dns=${dns.provider}`,
    ...(resolvers ?? []).map((resolver) => `--dns.resolvers=${resolver}`),
  ];
  const skipsCheck = dns.propagationCheck === false;
  if (version === 4) {
    // The account is already bound. lego only checks for the flag if the CA requires a binding.
    return [...flags, "--eab", ...(skipsCheck ? ["--dns.disable-cp"] : []), "run"];
  }
  // As lego 4 does, it waits only for the zone's own name servers.
  const checks = ["rns", ...(skipsCheck ? ["ans"] : [])].sort();
  return ["run", ...flags, ...checks.map((one) => `--dns.propagation.disable-${one}`)];
}

/** Returns lego's last log entry. Every reader sees it, and providers may quote their credentials. */
function reasonOf(
  error: { stdout?: string; stderr?: string; code?: unknown },
  values: readonly string[],
): string {
  const entries = (error.stderr ?? "").split(/^\d{4}\/\d\d\/\d\d [\d:]{8} /m);
  let reason = errorIn(error.stdout ?? "") ?? entries.at(-1) ?? "";
  for (const value of values.filter(({ length }) => length >= 8)) {
    reason = reason.replaceAll(value, "***").replaceAll(encodeURIComponent(value), "***");
  }
  const text = reason.replace(/\s+/g, " ").replace(/^.*?one or more domains had a problem:/, "");
  return text.trim() || `it ended without a message (${error.code})`;
}

/** lego 5 logs JSON lines to its standard output. */
function errorIn(output: string): string | undefined {
  try {
    const { error } = JSON.parse(output.trimEnd().split("\n").at(-1) ?? "") as { error?: unknown };
    return typeof error === "string" ? error : undefined;
  } catch {
    return undefined;
  }
}
