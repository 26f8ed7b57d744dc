// The steps that change a server. Each can be repeated after an interruption.
import { INSTALL_PACKAGES_SCRIPT } from "@flotilla/cloud/host-packages";
import { RELEASE_NOTE } from "../../../distribution/archive.js";
import INSTALL from "./scripts/install.sh?raw";
import LOCK from "./scripts/lock.sh?raw";
import STOP_MACHINE from "./scripts/stop-machine.sh?raw";
import { quote, type Server } from "./server.js";

/** Installs the missing system packages. */
export async function installPackages(server: Server): Promise<void> {
  await server.run("install the packages", `${LOCK}\n${INSTALL_PACKAGES_SCRIPT}`);
}

/**
 * Installs Flotilla in /usr/local. `bin/flotillad` appears last, and marks a complete installation.
 * `release` is the version that `update apply` gives the same code, so that it skips this machine.
 */
export async function installFlotilla(
  server: Server,
  archive: Buffer,
  release: string,
): Promise<void> {
  const script = `release=${quote(release)} release_note=${quote(RELEASE_NOTE)}\n${INSTALL}`;
  await server.run("install Flotilla", script, [archive]);
}

/** The arguments of `flotillad init` or `join` for one server. */
export interface Enrolment {
  readonly flags: readonly string[];
  readonly dataDirectory: string;
  /** The machine gets another address, which its running daemon cannot take. */
  readonly moves: boolean;
}

/** Stops the machine once its options are known to be valid, and starts it again if the script fails. */
function stopScript(options: string): string {
  return `flotillad --print-config ${options} >/dev/null\n${STOP_MACHINE}`;
}

function enrolScript(command: string, { flags, dataDirectory, moves }: Enrolment): string {
  const options = flags.map(quote).join(" ");
  return `${LOCK}
data=${quote(dataDirectory)}
${moves ? stopScript(options) : ""}
flotillad ${command} ${options} 9>&-
echo "machine-id=$(cat "$data/machine-id")"`;
}

/** Runs `flotillad init`. With `certificateName`, the output also has a context bundle. */
export function runInit(
  server: Server,
  enrolment: Enrolment,
  certificateName: string | undefined,
  lifetime = "365d",
): Promise<string> {
  const issue =
    certificateName &&
    `flotilla --endpoint "unix://$data/api.sock" context create ${quote(certificateName)} --role admin --expires ${lifetime}`;
  return server.run("create the cluster", `${enrolScript("init", enrolment)}\n${issue ?? ""}`);
}

/** Runs `flotillad underlay-request`, and returns the request. */
export async function requestUnderlay(
  server: Server,
  { dataDirectory }: Enrolment,
): Promise<string> {
  const script = `${LOCK}\nflotillad underlay-request --data-dir=${quote(dataDirectory)} 9>&-`;
  return (await server.run("prepare WireGuard", script)).trim();
}

/** Runs `flotillad join`, and returns its output. With `invitation`, it joins through the underlay. */
export function runJoin(
  server: Server,
  enrolment: Enrolment,
  token: string,
  invitation: string | undefined,
): Promise<string> {
  const command = invitation ? `join - --underlay=${quote(invitation)}` : "join -";
  return server.run("join the cluster", enrolScript(command, enrolment), [Buffer.from(token)]);
}

/** Tells whether a server can connect to a TCP port. */
export async function canConnect(server: Server, ip: string, port: string): Promise<boolean> {
  const attempt = `timeout 5 bash -c ': <>"/dev/tcp/$0/$1"' ${quote(ip)} ${quote(port)} 2>/dev/null`;
  return (await server.run("test a connection", `! ${attempt} || echo yes`)).includes("yes");
}
