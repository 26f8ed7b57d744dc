import { isIP } from "node:net";
import { hostname } from "node:os";
import { resolve } from "node:path";
import { formatAddress, isLoopback, parseAddress } from "../../address.js";
import { checkReach } from "../../config/check-reach.js";
import { environmentName, loadConfig } from "../../config/load-config.js";
import { type Config, OPTIONS } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import type { Environment, Invocation } from "../arguments.js";
import { isDerivedOption, refuseDerivedFlags } from "../enrolled/enrolled-config.js";
import { checkBindable } from "./network.js";
import { warn } from "./report.js";

const LISTENERS = ["listen-api", "listen-peer", "listen-client"] as const;

/** The options that the user gave to `flotillad init` or `join`. */
export interface GivenOptions {
  /** Options from flags and environment variables. They are saved, because a service has neither. */
  readonly options: Readonly<Record<string, string>>;
  readonly configFile: string | undefined;
  /** The configuration with these defaults for the options that were not given. */
  load(defaults?: Readonly<Record<string, string>>): Config;
}

/** Collects and validates the daemon options of a set-up command. Throws `bad-option`. */
export function givenOptions({ flags, file }: Invocation, environment: Environment): GivenOptions {
  refuseDerivedFlags(flags);
  const options: Record<string, string> = {};
  for (const name of Object.keys(OPTIONS)) {
    const value = flags[name] ?? environment[environmentName(name)];
    if (value !== undefined && name !== "data-dir" && !isDerivedOption(name)) options[name] = value;
  }
  for (const name of ["store-ca-file", "store-cert-file", "store-key-file"]) {
    // The service has another working directory.
    if (options[name]) options[name] = resolve(options[name]);
  }
  if (options["force-new-cluster"] !== undefined) {
    throw new NodeError("bad-option", "--force-new-cluster cannot be saved", {
      hint: "give it to flotillad itself, for one start",
    });
  }
  const load = (defaults = {}): Config =>
    loadConfig({ flags, environment, defaults, ...(file === undefined ? {} : { file }) });
  load();
  return { options, configFile: file, load };
}

/** Returns a valid machine name for a host name. */
export function nameOfHost(host: string): string {
  return (
    host
      .replaceAll(/[^A-Za-z0-9._-]/g, "-")
      .replace(/^[._-]+/, "")
      .slice(0, 64) || "machine"
  );
}

/** Whether the user chose the machine's name. */
export function isNameGiven(given: GivenOptions): boolean {
  return given.load({ name: "a" }).name === given.load({ name: "b" }).name;
}

/**
 * Chooses the name, address and listeners of a new machine, and checks that it can bind them. Returns
 * the options to save and the configuration that they make. An external etcd may have the store's ports.
 */
export async function chooseOptions(
  given: GivenOptions,
  detectAddress: () => Promise<string>,
  isExternal: boolean,
): Promise<{ readonly options: Record<string, string>; readonly config: Config }> {
  const unset = Object.fromEntries(LISTENERS.map((option) => [option, "unset:0"]));
  const defaults = { name: nameOfHost(hostname()), "public-ip": "0.0.0.0", network: "true" };
  const first = given.load({ ...unset, ...defaults });
  const apiHost = parseAddress(first["listen-api"]).host;
  const named = [first["public-ip"], apiHost].find(
    (host) => isIP(host) && !/^(0\.0\.0\.0|::)$/.test(host),
  );
  const ip = named ?? (await detectAddress());
  const host = await listenHost(ip);
  const options: Record<string, string> = { ...given.options, name: first.name, "public-ip": ip };
  options["network"] = String(first.network);
  for (const option of LISTENERS) {
    const usual = { host, port: parseAddress(OPTIONS[option].default).port };
    if (isExternal && option !== "listen-api") {
      options[option] = formatAddress(usual);
      continue;
    }
    const bound =
      first[option] === unset[option]
        ? await checkBindable(usual, option).catch(async () => {
            const free = await checkBindable({ host, port: 0 }, option);
            warn(`port ${usual.port} is in use, so --${option} is ${formatAddress(free)}`);
            return free;
          })
        : await checkBindable(parseAddress(first[option]), option);
    options[option] = formatAddress(bound);
  }
  const file = given.configFile === undefined ? {} : { file: given.configFile };
  const config = loadConfig({
    flags: { ...options, "data-dir": first["data-dir"] },
    environment: {},
    ...file,
  });
  checkReach(config);
  const local = LISTENERS.find((option) => isLoopback(parseAddress(config[option]).host));
  if (local !== undefined && !isLoopback(ip)) {
    throw new NodeError("bad-option", `--${local}: other machines cannot reach ${config[local]}`, {
      hint: `listen on ${ip}, or give --public-ip 127.0.0.1 for a cluster on one host`,
    });
  }
  return { options, config };
}

/**
 * Returns the host that listeners bind for a public IP. An address that no interface has is either
 * behind NAT or mistyped, so it gets a warning and the wildcard.
 */
async function listenHost(ip: string): Promise<string> {
  try {
    return (await checkBindable({ host: ip, port: 0 }, "public-ip")).host;
  } catch {
    warn(
      `no interface has the address ${ip}. Unless NAT forwards it to this machine, repeat the command with the correct --public-ip`,
    );
    return isIP(ip) === 6 ? "::" : "0.0.0.0";
  }
}

/** Returns the options that a repeated command saves. Listeners on the public IP move with it. */
export async function changedOptions(
  saved: Readonly<Record<string, string>>,
  given: Readonly<Record<string, string>>,
): Promise<Record<string, string>> {
  const options = { ...given };
  const ip = given["public-ip"];
  const newHost = ip === undefined ? undefined : await listenHost(ip);
  for (const option of LISTENERS) {
    // Port 0 was replaced by a free port the first time.
    if (options[option]?.endsWith(":0")) delete options[option];
    const { host, port } = parseAddress(saved[option] ?? "");
    if (newHost !== undefined && host === saved["public-ip"])
      options[option] ??= formatAddress({ host: newHost, port });
  }
  return options;
}
