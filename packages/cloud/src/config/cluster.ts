import { createHash } from "node:crypto";
import { isIP } from "node:net";
import type { PlannedCluster } from "../plan.js";
import type { Field } from "./field.js";

const TOKEN_PREFIX = "flj1_";
const CHECKSUM_BYTES = 3;
const NO_EFFECT = "has no effect in Flotilla";
const LINE = /^\P{Cc}*$/u;

/** Flags that select a mode of flotillad and so are no settings. */
const RESERVED = /^(foreground|system-root|dev|restore|print-config|help|version|discovery)$/;

/** Whether the text is a complete join token. Only the cluster knows whether it is still valid. */
export function isJoinToken(text: string): boolean {
  if (!/^flj1_[\w-]+$/.test(text)) return false;
  const bytes = Buffer.from(text.slice(TOKEN_PREFIX.length), "base64url");
  const digest = createHash("sha256").update(bytes.subarray(0, -CHECKSUM_BYTES)).digest();
  return digest.subarray(0, CHECKSUM_BYTES).equals(bytes.subarray(-CHECKSUM_BYTES));
}

/** Whether the text is a list of machine labels, as flotillad's `--metadata` takes it. */
export function isLabelList(text: string): boolean {
  return LINE.test(text) && text.split(",").every((part) => /^([^=]+=[^=]*)?$/.test(part));
}

/** Reads the sections that configure flotillad. `privateIp` is the default for discovery. */
export function readCluster(
  sections: Readonly<Record<"flotilla" | "fleet" | "etcd" | "etcd2", Field>>,
  privateIp: string | undefined,
  updateChannel: string | undefined,
): PlannedCluster | undefined {
  const flotilla = sections.flotilla.keys(["init", "join_token", "options"]);
  const fleet = sections.fleet.keys(["metadata", "public_ip"], NO_EFFECT);
  const [etcd, etcd2] = [sections.etcd, sections.etcd2].map(
    (section) => section.keys(["discovery"], NO_EFFECT).discovery,
  ) as [Field, Field];
  const discovery = etcd2.isSet ? etcd2 : etcd;
  const metadata = fleet.metadata.matching({ test: isLabelList }, "KEY=VALUE,KEY=VALUE");
  const ip = fleet.public_ip.matching({ test: (text) => isIP(text) !== 0 }, "an IP address");
  const options: Record<string, string> = {
    ...(metadata && { metadata }),
    ...(ip && { "public-ip": ip }),
    ...readOptions(flotilla.options),
  };
  if (updateChannel !== undefined) {
    // It comes first, so that a label that is written out overrides it.
    options["metadata"] = [`update-channel=${updateChannel}`, options["metadata"] ?? []]
      .flat()
      .join();
  }
  if (flotilla.init.flag()) {
    if (flotilla.join_token.isSet) {
      const hint = "only the first machine creates the cluster; the others join it";
      return flotilla.init.error("cannot be combined with flotilla.join_token", hint);
    }
    if (discovery.isSet) discovery.warn("is ignored because flotilla.init is set");
    return { type: "init", options };
  }
  if (flotilla.join_token.isSet) {
    if (discovery.isSet) discovery.warn("is ignored because flotilla.join_token is set");
    const token = flotilla.join_token.text()?.replaceAll(/\s/g, "") ?? "";
    if (isJoinToken(token)) return { type: "token", token, options };
    const hint = "copy the word that starts with flj1_ from the output of flotilla machine token";
    return flotilla.join_token.error("is incomplete or mistyped", hint);
  }
  if (discovery.isSet) return readDiscovery(discovery, options, privateIp);
  if (sections.flotilla.isSet) {
    return flotilla.join_token.error(
      "is required",
      "on the first machine, set flotilla.init: true",
    );
  }
  if (sections.fleet.isSet)
    sections.fleet.warn("the machine joins no cluster", "add flotilla.join_token");
  return undefined;
}

function readOptions(section: Field): Record<string, string> {
  const options = new Map<string, string>();
  for (const [key, field] of section.entries()) {
    const name = key.replaceAll("_", "-");
    if (!/^[a-z][a-z\d-]*$/.test(name) || RESERVED.test(name)) {
      field.error("is not a setting of flotillad", "see flotillad --help");
    }
    if (options.has(name)) field.error("is given twice");
    const value =
      name === "data-dir"
        ? field.matching(/^\/\P{Cc}+$/u, "an absolute path")
        : field.matching(LINE, "one line");
    if (value !== undefined) options.set(name, value);
  }
  return Object.fromEntries(options);
}

function readDiscovery(
  field: Field,
  given: Readonly<Record<string, string>>,
  privateIp: string | undefined,
): PlannedCluster | undefined {
  const url = field.matching(
    /^https?:\/\/[^\s/<>]+\/[^\s/<>]+$/,
    "a discovery URL with a token, as flotilla discovery prints it",
  );
  if (url === undefined) return undefined;
  field.warn(
    "a cluster that is formed by discovery has no TLS by default",
    "use flotilla.join_token unless the network is trusted",
  );
  const ip = given["public-ip"] ?? privateIp;
  if (ip === undefined) {
    return field.error("needs this machine's address", "set coreos.fleet.public_ip");
  }
  const host = isIP(ip) === 6 ? `[${ip}]` : ip;
  const defaults = {
    "public-ip": ip,
    "listen-peer": `${host}:2380`,
    "listen-client": `${host}:2379`,
    "listen-api": `${host}:49153`,
  };
  return { type: "discovery", url, options: { ...defaults, ...given } };
}
