import { writeFile } from "node:fs/promises";
import { messageOf } from "@flotilla/internal";
import { replaceFile } from "@flotilla/internal/node";
import { formatUnitFile, parseUnitFile } from "@flotilla/units";
import { CliError, Exit } from "../../errors.js";
import { keptAccess, replaceablePath } from "../../local-process/replaceable-path.js";
import { isDataFormat, showData } from "../../output/output.js";
import { readSources, type Source } from "./sources.js";
import { printOut } from "./terminal.js";

export interface FormatOptions {
  readonly output: string;
  /** Lists the files that would change, without changing them. */
  readonly check?: boolean;
  /** Rewrites the files in place. */
  readonly write?: boolean;
}

/**
 * Bytes that are not UTF-8 are decoded as lone surrogates. Writing the text back would lose them.
 */
const UNDECODED = /\p{Surrogate}/u;

/** `units format`: formats unit files. With --check, it exits with 1 if a file would change. */
export async function format(paths: readonly string[], options: FormatOptions): Promise<void> {
  const sources = await readSources(paths, "stdin");
  const broken = sources.find(({ text }) => UNDECODED.test(text));
  if (broken) {
    const hint = "save it as UTF-8, which systemd requires";
    throw new CliError(`${broken.path} is not UTF-8`, { hint, exitCode: 2 });
  }
  const formatted = sources.map((source) => ({
    source,
    text: formatUnitFile(parseUnitFile(source.text, { file: source.path })),
  }));
  const changed = formatted.filter(({ source, text }) => text !== source.text);
  const checks = options.check === true;
  const writes = options.write === true && !checks;
  const asData = isDataFormat(options.output);
  for (const { source, text } of changed) {
    if (writes) await writeBack(source, text);
    if (asData || !(checks || writes)) continue;
    await printOut(writes && source.path === "-" ? text : `${source.path}\n`);
  }
  if (asData) {
    const shown = formatted.map(({ source: { path, text: before }, text }) => {
      return { path, changed: text !== before, text };
    });
    await printOut(await showData(shown, options.output));
  } else if (!checks && !writes) {
    for (const { text } of formatted) await printOut(text);
  }
  if (checks && changed.length > 0) throw new Exit(1);
}

/** Replaces a file whole, so that a full disk leaves it as it was. A symbolic link stays. */
async function writeBack({ path }: Source, text: string): Promise<void> {
  if (path === "-") return;
  try {
    const target = await replaceablePath(path);
    if (target === undefined) return await writeFile(path, text);
    const temporary = `${target}.${process.pid}.partial`;
    await replaceFile(target, text, { ...(await keptAccess(target)), temporary });
  } catch (cause) {
    throw new CliError(`cannot write ${path}: ${messageOf(cause)}`, { cause });
  }
}
