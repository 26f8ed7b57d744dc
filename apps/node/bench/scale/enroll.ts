import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { parseJoinToken } from "../../src/pki/join-token.js";
import { type Credentials, fetchAuthority, requestJoin } from "../../src/pki/manager-client.js";
import { clientOptions } from "./certificate.js";
import { type GroupOptions, machineIdOf } from "./protocol.js";

/** A simulated machine that has joined the cluster. */
export interface Enrolled {
  readonly index: number;
  readonly name: string;
  readonly ip: string;
  readonly credentials: Credentials;
  /** The daemon's options that reach the store. */
  readonly storeFlags: Readonly<Record<string, string>>;
}

/** Joins the machines of one process as `flotillad join` does, each with its own key. */
export async function enrollAll(options: GroupOptions): Promise<Enrolled[]> {
  const { signal } = new AbortController();
  const token = parseJoinToken(options.token);
  const manager = await fetchAuthority(token, signal);
  const enrolled: Enrolled[] = [];

  for (const index of options.indexes) {
    const { publicKey, privateKey } = generateKeyPairSync("ec", {
      namedCurve: "P-256",
      publicKeyEncoding: { type: "spki", format: "pem" },
      privateKeyEncoding: { type: "pkcs8", format: "pem" },
    });
    const name = `simulated-${index}`;
    const ip = `127.1.${index >> 8}.${index & 255}`;
    const url = `https://${ip}:${options.unusedPort}`;
    const request = {
      tokenId: token.id,
      secret: token.secret,
      machineId: machineIdOf(index),
      name,
      mayRename: false,
      publicKey,
      addresses: { ip, api: url, peerUrl: url, clientUrl: url },
      canUseEtcd: true,
    };
    const answer = await waitFor(`${name} to join`, () => requestJoin(manager, request, signal));

    const credentials = { ca: manager.ca, cert: answer.certificate, key: privateKey };
    const hosts = answer.managers.map(({ clientUrl }) => new URL(clientUrl).host);
    const storeFlags =
      options.etcdAddress === undefined
        ? {
            store: `etcds://${hosts.join()}`,
            ...saveCredentials(join(options.path, name), credentials),
          }
        : clientOptions(options.path, options.etcdAddress);
    enrolled.push({ index, name, ip, credentials, storeFlags });
  }
  return enrolled;
}

/** Writes the TLS files, and returns the options that name them. */
function saveCredentials(prefix: string, credentials: Credentials): Record<string, string> {
  const flags: Record<string, string> = {};
  for (const [part, text] of Object.entries(credentials)) {
    writeFileSync(`${prefix}.${part}`, text);
    flags[`store-${part}-file`] = `${prefix}.${part}`;
  }
  return flags;
}
