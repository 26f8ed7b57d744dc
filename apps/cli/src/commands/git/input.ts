// Reads the files that `flotilla git` takes. Their contents are never arguments, which others could see.
import { harmless } from "@flotilla/client/internal";
import type { Context } from "../../command-context.js";
import { CliError } from "../../errors.js";
import { readValue } from "../../input/secret-value.js";
import { userText } from "../../user-text.js";

/** Reads the file of an option as text. Its errors do not repeat the name, which may be a secret given by mistake. */
export async function readText({ note }: Context, option: string, file: string): Promise<string> {
  const bytes = await readValue(file, note).catch((error: CliError) => {
    throw new CliError(`${option}: ${error.message}`, { hint: error.hint });
  });
  return userText(bytes, `the file of ${option}`);
}

/** Reads the file of `--token-file`, without the line end that an editor adds. */
export async function readToken(context: Context, file: string): Promise<string> {
  const token = (await readText(context, "--token-file", file)).trim();
  if (token !== "") return token;
  throw new CliError("--token-file: the file is empty", {
    hint: "write the token into it, as TOKEN or USER:TOKEN",
  });
}

/** Reads the file of `--env-file`, by the rules of Compose's `.env`. */
export async function readVariables(
  context: Context,
  file: string,
): Promise<Record<string, string>> {
  const text = await readText(context, "--env-file", file);
  const { ComposeError } = await import("@flotilla/compose");
  const { parseVariables } = await import("@flotilla/compose/internal");
  try {
    const { variables, warnings } = parseVariables(text, file === "-" ? "standard input" : file);
    for (const { message } of warnings) context.warn(harmless(`warning: ${message}`));
    return variables;
  } catch (error) {
    if (!ComposeError.is(error)) throw error;
    throw new CliError(error.message, { hint: error.hint, cause: error });
  }
}
