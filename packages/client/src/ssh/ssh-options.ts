import { spawnSync } from "node:child_process";

/** The SSH settings from fleetctl's global flags. An absent field is left to the SSH configuration. */
export interface SshOptions {
  readonly username?: string;
  readonly knownHostsFile?: string;
  readonly strictHostKeyChecking?: boolean;
  readonly timeoutSeconds?: number;
  /** The jump host, as `HOST[:PORT]`. */
  readonly tunnel?: string;
}

/** The user's own session, or a connection for scripts and tunnels. */
export type SshUse = "session" | "script";

/** The effective configuration for one host, as `ssh -G` prints it. */
type SshConfig = ReadonlyMap<string, string>;

const TIMEOUT_SECONDS = 10;

/**
 * The settings that would break a connection which no user watches. scp overrides most of them too.
 * Each applies only if the configuration has another value, because older clients reject newer keywords.
 */
const UNATTENDED = {
  RemoteCommand: "none",
  RequestTTY: "no",
  PermitLocalCommand: "no",
  ForwardAgent: "no",
  ForwardX11: "no",
  ForkAfterAuthentication: "no",
  StdinNull: "no",
};

/** Returns ssh's options for `HOST[:PORT]`. The host itself must follow them. */
export function sshArguments(options: SshOptions, address: string, use: SshUse): string[] {
  const { knownHostsFile, timeoutSeconds } = options;
  const given = userAndPort(options, address);
  const config = parseConfig(readConfig(given, address));
  const timeout = timeoutSeconds ?? (timeoutOf(config) ? undefined : TIMEOUT_SECONDS);
  const settings = {
    ConnectTimeout: timeout && Math.ceil(timeout),
    UserKnownHostsFile: knownHostsFile,
    ...hostKeySettings(options, config),
    ...(use === "script" && unattendedSettings(config)),
  };
  const set = Object.entries(settings).filter(([, value]) => value !== undefined);
  return [...set.flatMap(([name, value]) => setting(name, String(value))), ...given];
}

function userAndPort({ username }: SshOptions, address: string): string[] {
  return [...(username === undefined ? [] : ["-l", username]), ...sshHost(address).port];
}

function timeoutOf(config: SshConfig): number | undefined {
  return Number(config.get("connecttimeout")) || undefined;
}

/** The way in which ssh would connect to a host. */
export interface HostDescription {
  /** The output of `ssh -G`. */
  readonly configuration: string;
  /** The host name or address. Undefined if ssh uses a proxy. */
  readonly directHost: string | undefined;
  /** The socket of the user's own shared connections. */
  readonly controlPath: string | undefined;
  readonly timeoutSeconds: number;
}

/** Reads the user's configuration for `HOST[:PORT]`. */
export function describeHost(options: SshOptions, address: string): HostDescription {
  const configuration = readConfig(userAndPort(options, address), address);
  const config = parseConfig(configuration);
  const isProxied = options.tunnel ?? config.get("proxyjump") ?? config.get("proxycommand");
  return {
    configuration,
    directHost: isProxied ? undefined : config.get("hostname"),
    controlPath: config.get("controlpath"),
    timeoutSeconds: Math.ceil(options.timeoutSeconds || timeoutOf(config) || TIMEOUT_SECONDS),
  };
}

/** Returns the host name or address to which ssh connects for `HOST[:PORT]`, unless it uses a proxy. */
export function directHost(options: SshOptions, address: string): string | undefined {
  return describeHost(options, address).directHost;
}

/** The result is empty if ssh is missing or refuses its configuration. The connection then says why. */
function readConfig(given: readonly string[], address: string): string {
  const args = ["-G", ...given, "--", sshHost(address).host];
  return spawnSync("ssh", args, { encoding: "utf8", timeout: 30_000 }).stdout ?? "";
}

function parseConfig(text: string): SshConfig {
  const lines = text.matchAll(/^(\w+) (.*?)\r?$/gm);
  return new Map([...lines].map(([, name = "", value = ""]) => [name, value]));
}

function hostKeySettings(
  { strictHostKeyChecking: isStrict }: SshOptions,
  config: SshConfig,
): object {
  if (isStrict === false) {
    return { StrictHostKeyChecking: "no", UserKnownHostsFile: "/dev/null", LogLevel: "ERROR" };
  }
  const configured = config.get("stricthostkeychecking");
  // Without a terminal, nobody could answer ssh's question about a new key.
  const cannotAsk = configured === "ask" && !process.stdin.isTTY;
  const isTooLax = configured === "false" && isStrict;
  return cannotAsk || isTooLax ? { StrictHostKeyChecking: "accept-new" } : {};
}

function unattendedSettings(config: SshConfig): object {
  const differs = ([name, value]: [string, string]): boolean =>
    (config.get(name.toLowerCase()) ?? value).replace(/^false$/, "no") !== value;
  const ownSession = config.get("sessiontype") ?? "default";
  return {
    ...Object.fromEntries(Object.entries(UNATTENDED).filter(differs)),
    // Errors are read from ssh's messages.
    ...(/^(SILENT|QUIET|FATAL|DEBUG)/.test(config.get("loglevel") ?? "") && { LogLevel: "ERROR" }),
    // ssh gives up after four intervals, which is soon after the client has.
    ...(config.get("serveraliveinterval") === "0" && { ServerAliveInterval: 10 }),
    ClearAllForwardings: "yes",
    ...(ownSession !== "default" && { SessionType: "default" }),
  };
}

/**
 * Returns the arguments that route ssh through the tunnel's host. It uses ProxyCommand, because
 * `-J` would not apply the same options to the jump host.
 */
export function throughGate(options: SshOptions): string[] {
  const { tunnel } = options;
  if (tunnel === undefined) return [];
  const command = ["ssh", ...sshArguments(options, tunnel, "session")].map(quoted).join(" ");
  // ssh replaces %h and %p with the target machine.
  return setting("ProxyCommand", `${command} -W '[%h]:%p' ${quoted(sshHost(tunnel).host)}`);
}

/**
 * Quotes a word for ProxyCommand, where ssh expands % tokens and then a shell parses the result.
 */
function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''").replaceAll("%", "%%")}'`;
}

function setting(name: string, value: string): string[] {
  return ["-o", `${name}=${value}`];
}

/** Splits `HOST[:PORT]`, with IPv6 in brackets, into the host and ssh's port arguments. */
export function sshHost(address: string): { readonly host: string; readonly port: string[] } {
  const [, bracketed, plain, port] =
    /^(?:\[(.+)\]|([^:]+|.*:.*:.*?))(?::(\d+))?$/.exec(address) ?? [];
  const host = bracketed ?? plain ?? address;
  return { host, port: port === undefined ? [] : ["-p", port] };
}
