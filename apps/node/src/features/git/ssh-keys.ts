import { createHash, generateKeyPairSync, randomBytes } from "node:crypto";

const TYPE = "ssh-ed25519";

/** Creates an Ed25519 key in the formats of OpenSSH (its PROTOCOL.key), which cannot read Node's. */
export function createDeployKey(comment: string): { publicKey: string; privateKey: string } {
  const { x = "", d = "" } = generateKeyPairSync("ed25519").privateKey.export({ format: "jwk" });
  const point = Buffer.from(x, "base64url");
  const publicBlob = strings(TYPE, point);

  const check = randomBytes(4);
  const pair = Buffer.concat([Buffer.from(d, "base64url"), point]);
  const secret = Buffer.concat([check, check, publicBlob, strings(pair, comment)]);
  const padding = Buffer.from([1, 2, 3, 4, 5, 6, 7].slice(0, -secret.length & 7));
  const file = Buffer.concat([
    Buffer.from("openssh-key-v1\0"),
    strings("none", "none", ""),
    uint32(1),
    strings(publicBlob, Buffer.concat([secret, padding])),
  ]);
  const text = file.toString("base64");
  return {
    publicKey: `${TYPE} ${publicBlob.toString("base64")} ${comment}`,
    privateKey: `-----BEGIN OPENSSH PRIVATE KEY-----\n${text}\n-----END OPENSSH PRIVATE KEY-----\n`,
  };
}

/** Returns the fingerprint of a key that is given as `TYPE BASE64`. */
export function fingerprintOf(key: string): string {
  const blob = Buffer.from(key.split(" ")[1] ?? "", "base64");
  return `SHA256:${createHash("sha256").update(blob).digest("base64").replace(/=+$/, "")}`;
}

function strings(...values: readonly (string | Buffer)[]): Buffer {
  return Buffer.concat(values.flatMap((one) => [uint32(Buffer.byteLength(one)), Buffer.from(one)]));
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(value);
  return bytes;
}
