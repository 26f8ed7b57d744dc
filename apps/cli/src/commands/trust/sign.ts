import { existsSync } from "node:fs";
import { rm, writeFile } from "node:fs/promises";
import { harmless } from "@flotilla/client/internal";
import {
  fingerprintOf,
  generateKeyPair,
  isEncryptedKey,
  readPrivateKey,
  readPublicKey,
  signImage,
} from "@flotilla/image/signature";
import { messageOf } from "@flotilla/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { credentialsFor } from "../../images/credentials.js";
import { familiar } from "../../images/image-names.js";
import { prompt } from "../../input/prompt.js";
import type { Environment } from "../../options/global-options.js";
import type { Output } from "../../output/output.js";
import { readKeyFile } from "./key-file.js";

/** `flotilla image sign`. */
export async function sign(
  context: Context,
  environment: Environment,
  reference: string,
  { key: file, upload }: { readonly key: string; readonly upload: boolean },
): Promise<void> {
  const { api, output, warn } = context;
  const pem = await readKeyFile(file);
  const password = isEncryptedKey(pem) ? await passwordOf(environment) : "";
  const key = await readPrivateKey(pem, password).catch((error: Error & { hint?: string }) => {
    throw new CliError(`cannot use the key ${file}: ${error.message}`, { hint: error.hint });
  });
  const credentials = await credentialsFor([reference], environment, context);
  const target = await api.trust.signingTarget({ reference, credentials });
  const { repository, digest } = target;
  const signed = signImage(repository, digest, key);
  const result = await api.trust.addSignatures({ ...target, ...signed, upload, credentials });
  const places = [result.stored && "the cluster", result.uploaded && "the registry"].filter(
    Boolean,
  );
  const name = familiar(`${repository}@${digest}`);
  await output.show(result, () => `Signed ${name} in ${places.join(" and ")}\n`);
  if (!result.trusted)
    warn(harmless(`warning: the cluster does not trust this key for ${repository}`));
}

/** `flotilla trust keygen`. It replaces no file. */
export async function keygen(
  output: Output,
  environment: Environment,
  name: string,
): Promise<void> {
  const files = { privateKey: `${name}.key`, publicKey: `${name}.pub` };
  const existing = Object.values(files).find((file) => existsSync(file));
  if (existing !== undefined) {
    throw new CliError(`cannot create ${existing}: it exists`, { hint: "choose another name" });
  }
  const pair = await generateKeyPair(await passwordOf(environment, { confirm: true }));
  await create(files.privateKey, pair.privateKey, 0o600);
  await create(files.publicKey, pair.publicKey, 0o644).catch(async (error: unknown) => {
    await rm(files.privateKey);
    throw error;
  });
  const fingerprint = fingerprintOf(readPublicKey(pair.publicKey));
  await output.show(
    { fingerprint, ...files },
    () => `Wrote ${files.privateKey} and ${files.publicKey} (key ${fingerprint.slice(0, 16)})\n`,
  );
}

function create(file: string, text: string, mode: number): Promise<void> {
  return writeFile(file, text, { flag: "wx", mode, flush: true }).catch((error: unknown) => {
    throw new CliError(`cannot create ${file}: ${messageOf(error)}`);
  });
}

async function passwordOf(environment: Environment, { confirm = false } = {}): Promise<string> {
  const given = environment["COSIGN_PASSWORD"];
  if (given !== undefined) return given;
  if (!process.stdin.isTTY) {
    throw new CliError("cannot ask for the key's password without a terminal", {
      hint: "set COSIGN_PASSWORD; it may be empty",
      exitCode: 2,
    });
  }
  const ask = (label: string) => prompt(label, { echo: false, cancelled: "cancelled" });
  const password = await ask("Password of the private key: ");
  if (!confirm || password === (await ask("Repeat the password: "))) return password;
  throw new CliError("the passwords differ");
}
