import { createPublicKey } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { UpdateStatus } from "@flotilla/client";
import { contextsPath } from "@flotilla/client/internal/context";
import { messageOf } from "@flotilla/internal";
import { makeDirectories } from "@flotilla/internal/node";
import { createSigningKey, type PublicKey } from "@flotilla/update";
import { parsePublicKey } from "@flotilla/update/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";

/**
 * Returns a private key whose releases the cluster accepts: the given one, or this computer's. Only a
 * cluster that trusts no key is made to trust it.
 */
export async function trustedKey(
  { api, note }: Pick<Context, "api" | "note">,
  { keys, releases }: Pick<UpdateStatus, "keys" | "releases">,
  given: string | undefined,
  environment: Environment,
): Promise<string> {
  const file = given ?? join(dirname(contextsPath(environment)), "signing.key");
  const needsOther = (cause: string): CliError =>
    new CliError(
      `cannot sign the release: the cluster trusts only key ${keys.join(", ")}, ${cause}`,
      {
        hint: "give its private key with --signing-key FILE; if that is lost, run flotilla update distrust ID and repeat this command",
      },
    );
  if (given === undefined && !existsSync(file)) {
    if (keys.length > 0) throw needsOther(`and ${file} does not exist`);
    await makeDirectories(dirname(file), 0o700);
    await writeFile(file, createSigningKey().privateKey, { flag: "wx", mode: 0o600, flush: true });
  }
  const { privateKey, publicKey } = await readKey(file);
  const { id, pem } = publicKey;
  if (keys.includes(id)) return privateKey;
  if (keys.length > 0) throw needsOther(`but ${file} is key ${id}`);
  if (releases.some(({ key }) => key === id)) {
    throw new CliError(
      `cannot sign the release: the cluster no longer trusts key ${id} in ${file}`,
      {
        hint: "create another with flotilla update keygen NAME, and give it with --signing-key NAME.key",
      },
    );
  }
  await api.updates.trust(pem);
  note(`The cluster now trusts key ${id}. Later updates need it, so keep a copy of ${file}`);
  return privateKey;
}

async function readKey(
  file: string,
): Promise<{ readonly privateKey: string; readonly publicKey: PublicKey }> {
  try {
    const privateKey = await readFile(file, "utf8");
    if (!privateKey.includes("PRIVATE KEY")) throw new Error("it is not a private key");
    const pem = createPublicKey(privateKey).export({ type: "spki", format: "pem" });
    return { privateKey, publicKey: parsePublicKey(pem.toString()) };
  } catch (cause) {
    throw new CliError(`cannot read the signing key ${file}: ${messageOf(cause)}`, { cause });
  }
}
