import { createPrivateKey, createPublicKey, generateKeyPairSync } from "node:crypto";
import { NetworkError } from "../errors.js";
import { commandRunner, type Run, succeeds } from "./commands.js";

/** The DER encoding of an X25519 private key up to its 32 bytes. */
const PKCS8_HEADER = Buffer.from("302e020100300506032b656e04220420", "hex");

/** Returns a new private key, in base64 as `wg genkey` prints it. */
export function generateWireguardKey(): string {
  const der = generateKeyPairSync("x25519").privateKey.export({ format: "der", type: "pkcs8" });
  return der.subarray(-32).toString("base64");
}

/** Returns the public key of a private key, as `wg pubkey` does. */
export function wireguardPublicKey(privateKey: string): string {
  if (!/^[A-Za-z0-9+/]{43}=$/.test(privateKey)) {
    throw new NetworkError("invalid-argument", "a WireGuard private key is 32 bytes in base64");
  }
  const key = Buffer.concat([PKCS8_HEADER, Buffer.from(privateKey, "base64")]);
  const publicKey = createPublicKey(createPrivateKey({ key, format: "der", type: "pkcs8" }));
  return publicKey.export({ format: "der", type: "spki" }).subarray(-32).toString("base64");
}

/** Returns the shell line that creates a link. wireguard-go forks, and exits when its link is deleted. */
export function createWireguardLink(link: string): string {
  const userspace = `env -u LOG_LEVEL setsid wireguard-go ${link} >/dev/null`;
  return `ip link add name ${link} type wireguard 2>/dev/null || ${userspace}`;
}

/** Finds the host's WireGuard implementation. Both need `wg`. The trial link is in a temporary namespace. */
export async function detectWireguard(
  run: Run = commandRunner(),
): Promise<"kernel" | "wireguard-go" | undefined> {
  if (!(await succeeds(run, ["wg", "--version"]))) return undefined;
  const trial = ["unshare", "--net", "ip", "link", "add", "name", "trial", "type", "wireguard"];
  if (await succeeds(run, trial)) return "kernel";
  if (!(await succeeds(run, ["wireguard-go", "--version"]))) return undefined;
  // It needs /dev/net/tun, which a system container may lack.
  const tun = ["unshare", "--net", "ip", "tuntap", "add", "mode", "tun", "name", "trial"];
  return (await succeeds(run, tun)) ? "wireguard-go" : undefined;
}
