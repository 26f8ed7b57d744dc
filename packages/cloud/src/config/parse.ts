import { LineCounter, parseDocument } from "yaml";
import type { Addresses, Diagnostic, Plan, UpdateSettings } from "../plan.js";
import { readCluster } from "./cluster.js";
import { decodeUserData } from "./decode.js";
import { Field, type Reading } from "./field.js";
import { readFiles } from "./files.js";
import { readUnits } from "./units.js";
import { readUsers } from "./users.js";

/** Host names of at most 64 characters, which is the kernel's limit. */
export const HOSTNAME: RegExp = /^(?=.{1,64}$)[a-z\d][\w-]*(\.[a-z\d][\w-]*)*$/i;

/** Addresses from the documentation ranges, for a check that is not made on the machine. */
const EXAMPLE_ADDRESSES: Addresses = {
  public_ipv4: "203.0.113.1",
  private_ipv4: "192.0.2.1",
  public_ipv6: "2001:db8::1",
  private_ipv6: "2001:db8::2",
};

/** What the cloud says about a machine. */
export interface Metadata {
  /** Applies if the cloud-config has no `hostname`. */
  readonly hostname?: string | undefined;
  /** Keys for the user `core`. */
  readonly sshKeys?: readonly string[];
  readonly addresses?: Addresses;
}

/** The result of {@link parseCloudConfig}. */
export interface ParsedCloudConfig {
  /** Undefined if any diagnostic is an error. */
  readonly plan: Plan | undefined;
  /** In the order of the text. */
  readonly diagnostics: readonly Diagnostic[];
}

/** Checks user data without a machine: every address variable counts as known. */
export function validateCloudConfig(input: string | Uint8Array): readonly Diagnostic[] {
  return parseCloudConfig(input, { addresses: EXAMPLE_ADDRESSES }).diagnostics;
}

/** Turns user data into a plan for one machine. It does no I/O, and does not throw for bad input. */
export function parseCloudConfig(
  input: string | Uint8Array,
  metadata: Metadata = {},
): ParsedCloudConfig {
  const text = decodeUserData(input);
  if (typeof text !== "string") return { plan: undefined, diagnostics: [text] };
  if (!/^#cloud-config[ \t]*(\n|$)/.test(text)) {
    const message = "the first line must be #cloud-config";
    const hint = "scripts, MIME archives and Ignition are not supported";
    return {
      plan: undefined,
      diagnostics: [{ severity: "error", line: 1, column: 1, message, hint }],
    };
  }
  const lines = new LineCounter();
  const document = parseDocument(text, {
    schema: "failsafe",
    resolveKnownTags: false,
    lineCounter: lines,
    prettyErrors: false,
  });
  // Later syntax errors mostly follow from the first.
  const diagnostics = document.errors.slice(0, 1).map(({ pos, code, message }): Diagnostic => {
    const { line, col: column } = lines.linePos(pos[0]);
    const reason = code === "MULTIPLE_DOCS" ? "there is more than one document" : message;
    const hasOddSpace = text.split("\n")[line - 1]?.includes("\u00a0");
    const cause = hasOddSpace ? "; the line contains a no-break space" : "";
    return { severity: "error", line, column, message: `invalid YAML: ${reason}${cause}` };
  });
  if (diagnostics.length > 0) return { plan: undefined, diagnostics };
  const addresses = metadata.addresses ?? {};
  const reading: Reading = { document, lines, addresses, diagnostics, aliases: 0 };
  const plan = readPlan(new Field(reading, document.contents, "", 0), metadata);
  diagnostics.sort((a, b) => a.line - b.line || a.column - b.column);
  const isValid = diagnostics.every(({ severity }) => severity !== "error");
  return { plan: isValid ? plan : undefined, diagnostics };
}

function readPlan(document: Field, metadata: Metadata): Plan {
  const top = document.keys([
    "hostname",
    "manage_etc_hosts",
    "ssh_authorized_keys",
    "users",
    "write_files",
    "coreos",
    "flotilla",
  ]);
  const coreos = top.coreos.keys(
    ["units", "update", "fleet", "etcd", "etcd2"],
    "has no effect in Flotilla",
  );
  const hostname = top.hostname.matching(HOSTNAME, "a host name of at most 64 characters");
  const update = readUpdate(coreos.update);
  const channel = update.rebootStrategy === "off" ? "off" : update.group;
  const sections = { ...coreos, flotilla: top.flotilla };
  return {
    hostname: hostname ?? metadata.hostname,
    manageEtcHosts: top.manage_etc_hosts.oneOf(["localhost"]) !== undefined,
    users: readUsers(top.users, top.ssh_authorized_keys, metadata.sshKeys ?? []),
    files: readFiles(top.write_files),
    units: readUnits(coreos.units),
    update,
    cluster: readCluster(sections, metadata.addresses?.private_ipv4, channel),
  };
}

function readUpdate(section: Field): UpdateSettings {
  const update = section.keys(["reboot_strategy", "group", "server"]);
  const strategy = update.reboot_strategy.oneOf(["etcd-lock", "reboot", "off", "best-effort"]);
  if (strategy === "best-effort") update.reboot_strategy.warn("best-effort is read as etcd-lock");
  if (update.server.isSet) {
    update.server.warn("Flotilla's update server is set per cluster", "run flotilla update follow");
  }
  return {
    rebootStrategy: strategy === "best-effort" ? "etcd-lock" : strategy,
    group: update.group.matching(/^[\w.-]+$/, "a channel name or group ID"),
    server: update.server.matching(/^https?:\/\/[^\s"'`$\\]+$/, "an HTTP or HTTPS URL"),
  };
}
