import type { TrustChange, TrustedKey } from "@flotilla/client";
import { requested } from "@flotilla/client/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { familiar } from "../../images/image-names.js";
import { printable } from "../../output/printable.js";
import { type Columns, rowsText } from "../../output/rows.js";
import { readKeyFile } from "./key-file.js";

const UNITS_SHOWN = 20;

/** An OpenPGP key is shown by its key ID, as in gpg's output and in signature errors. */
const short = ({ type, fingerprint }: TrustedKey): string =>
  type === "openpgp" ? fingerprint.slice(-16) : fingerprint.slice(0, 16);

/** `flotilla trust add`. */
export async function addKey(context: Context, prefix: string, file: string): Promise<void> {
  const key = await readKeyFile(file);
  // The cluster would refuse it too, but it must not leave this machine.
  if (/-----BEGIN [A-Z ]*PRIVATE KEY/.test(key)) {
    throw new CliError(`cannot trust ${file}: it is a private key`, {
      hint: "give the public key, such as cosign.pub",
    });
  }
  await trustKeys(context, prefix, [key]);
}

/** Trusts one or more public keys, and reports the result. */
export async function trustKeys(
  context: Context,
  prefix: string,
  keys: readonly string[],
): Promise<void> {
  const changes: TrustChange[] = [];
  for (const key of keys) changes.push(await context.api.trust.addKey({ prefix, key }));
  const changed = changes.flatMap((change) => change.changed);
  const lines = changed.map((each) => `Trusted key ${short(each)} for ${each.prefix}`);
  await report(context, { ...changes.at(-1)!, changed }, lines);
}

/** `flotilla trust rm`. */
export async function removeKeys(
  context: Context,
  prefix: string | undefined,
  fingerprint: string | undefined,
): Promise<void> {
  const change = await context.consent.send(({ accept }) =>
    context.api.trust.removeKeys({
      ...(prefix !== undefined && { prefix }),
      ...(fingerprint !== undefined && { fingerprint }),
      ...(accept && { accept: accept.join(",") }),
    }),
  );
  const lines = change.changed.map((each) => `Removed key ${short(each)} for ${each.prefix}`);
  await report(context, change, lines);
}

/** `flotilla trust require`. */
export async function setScope(context: Context, scope: string): Promise<void> {
  const change = await context.api.trust.configure({ requireSignatures: scope === "all" });
  await report(context, change, [scopeText(change.requireSignatures)]);
}

/** `flotilla trust ls`. */
export async function listKeys({ api, output, note }: Context): Promise<void> {
  const info = await api.trust.info();
  const columns: Columns<TrustedKey> = {
    prefix: ({ prefix }) => printable(prefix),
    type: ({ type }) => printable(type),
    fingerprint: (key, full) => printable(full ? key.fingerprint : short(key)),
    added: ({ addedAt }) => new Date(addedAt).toISOString().slice(0, 10),
  };
  const keys = info.keys.toSorted(
    (a, b) => a.prefix.localeCompare(b.prefix) || a.addedAt - b.addedAt,
  );
  await output.show(info, () => rowsText(keys, columns, Object.keys(columns), output));
  if (info.requireSignatures && !output.isData) note(scopeText(true));
}

function scopeText(all: boolean): string {
  return all
    ? "All images need a signature"
    : "Only images under a trusted prefix need a signature";
}

async function report({ output, warn }: Context, change: TrustChange, lines: string[]) {
  await output.show(change, () => lines.map((line) => `${line}\n`).join(""));
  for (const { unit, image, reason } of change.unverified.slice(0, UNITS_SHOWN)) {
    const why = `image ${familiar(image)} is not trusted: ${printable(reason)}`;
    warn(requested(`warning: the next start of ${unit} will fail: ${why}`));
  }
  const more = change.unverified.length - UNITS_SHOWN;
  if (more > 0)
    warn(requested(`warning: so will that of ${more} more units; flotilla doctor lists them`));
}
