import { readFile, rm, writeFile } from "node:fs/promises";
import { basename } from "node:path";
import { messageOf } from "@flotilla/internal";
import { createSigningKey, UpdateError, writeRelease } from "@flotilla/update";
import { ociArchitecture } from "@flotilla/update/internal";
import { CliError } from "../../errors.js";
import { numberOption } from "../../options/number-option.js";
import type { Output } from "../../output/output.js";

/** The options of `flotilla update sign`. */
export interface SignOptions {
  readonly signingKey: string;
  readonly releaseVersion?: string;
  readonly architecture?: string;
  readonly storedFormat: string;
  readonly out?: string;
}

/** Writes NAME.key and NAME.pub. It never replaces a file. */
export async function keygen(name: string, output: Output): Promise<void> {
  const { privateKey, publicKey } = createSigningKey();
  const files = { privateKey: `${name}.key`, publicKey: `${name}.pub` };
  const create = (path: string, text: string, mode: number): Promise<void> =>
    writeFile(path, text, { flag: "wx", mode }).catch((cause: unknown) => {
      if ((cause as NodeJS.ErrnoException).code === "EEXIST") {
        throw new CliError(`cannot create ${path}: it exists`, { hint: "choose another name" });
      }
      throw new CliError(`cannot create ${path}: ${messageOf(cause)}`, { cause });
    });
  await create(files.publicKey, publicKey.pem, 0o644);
  await create(files.privateKey, privateKey, 0o600).catch(async (error: unknown) => {
    await rm(files.publicKey);
    throw error;
  });
  await output.show(
    { id: publicKey.id, ...files },
    () =>
      `Created key ${publicKey.id}. Keep ${files.privateKey} secret, and run: flotilla update trust ${files.publicKey}\n`,
  );
}

export async function sign(payload: string, options: SignOptions, output: Output): Promise<void> {
  const named = /^flotilla-(.+)-linux-(\w+)\.tar\.gz$/.exec(basename(payload));
  const version = options.releaseVersion ?? named?.[1];
  const cpu = options.architecture ?? named?.[2];
  if (version === undefined || cpu === undefined) {
    throw new CliError(`${payload} is not named flotilla-VERSION-linux-ARCH.tar.gz`, {
      hint: "use the archive that includes Node, or give --release-version and --architecture",
      exitCode: 2,
    });
  }
  const format = numberOption("--stored-format", options.storedFormat, 1);
  const file = options.out ?? `flotilla-${version}-linux-${cpu}.release`;
  try {
    const manifest = await writeRelease({
      version,
      architecture: ociArchitecture(cpu),
      kind: "directory",
      format,
      payload,
      output: file,
      privateKey: await readFile(options.signingKey, "utf8"),
    });
    await output.show({ file, ...manifest }, () => `${file}\n`);
  } catch (cause) {
    const place =
      UpdateError.is(cause) && cause.code === "invalid-key" ? `${options.signingKey}: ` : "";
    throw new CliError(`cannot sign ${payload}: ${place}${messageOf(cause)}`, { cause });
  }
}
