import { warnOfUnknownOptions } from "@flotilla/internal/options";
import { UnitsError } from "../errors.js";
import { QUOTE_VARIABLE_OPTIONS } from "../known-options.js";
import { isEnvironmentAssignment, isEnvironmentName } from "./environment.js";
import { parseExecLine } from "./exec.js";

/** Control characters, line separators and noncharacters, which a unit file cannot contain. */
const UNSAFE = /[\p{Cc}\u2028\u2029\ufeff\p{Noncharacter_Code_Point}]/gu;

/**
 * Quotes one word of a list, such as a path of `ReadWritePaths=`. A `%` is not read as a specifier.
 *
 * @throws UnitsError "invalid-value" for a NUL or an unpaired surrogate, which no process can receive.
 *
 * @example
 * ```ts
 * quoteWord("/srv/50% off"); // '"/srv/50%% off"'
 * quoteWord("/srv/web"); // "/srv/web"
 * ```
 */
export function quoteWord(word: string): string {
  if (/[\0\p{Cs}]/u.test(word)) {
    throw new UnitsError("invalid-value", `${JSON.stringify(word)} has a NUL or invalid Unicode.`);
  }
  const literal = word.replaceAll("%", "%%");
  if (/^[\w%$@+=:,./-]+$/.test(literal)) return literal;
  return `"${literal.replace(/["\\]/g, "\\$&").replace(UNSAFE, escapeCharacter)}"`;
}

function escapeCharacter(character: string): string {
  if (character === "\n") return "\\n";
  // `\u` refuses noncharacters, so write the bytes.
  const bytes = [...new TextEncoder().encode(character)];
  return bytes.map((byte) => `\\x${byte.toString(16).padStart(2, "0")}`).join("");
}

/**
 * Like {@link quoteWord}, for a key that also expands variables: an argument in `ExecStart=`, or a word
 * of Quadlet's `Exec=`.
 *
 * @example
 * ```ts
 * quoteArgument("$HOME"); // "$$HOME"
 * ```
 */
export function quoteArgument(word: string): string {
  return quoteWord(word.replaceAll("$", "$$$$"));
}

/**
 * Returns the value of `ExecStart=` or a related key that runs a program with exactly these arguments.
 * No specifier or variable is expanded. To add a prefix such as `-`, put it before the result.
 *
 * @throws UnitsError "invalid-value" if systemd would refuse the program, or read its start as a prefix.
 *
 * @example
 * ```ts
 * quoteCommand(["/bin/echo", "a b", "5%", "$HOME"]); // '/bin/echo "a b" 5%% $$HOME'
 * ```
 */
export function quoteCommand(argv: readonly string[]): string {
  const [program = ""] = argv;
  const { commands, problems } = parseExecLine(quoteWord(program));
  if (commands.length === 0 || /^[-@:+!]/.test(program)) {
    const message = `${JSON.stringify(program)} cannot be the program of a command.`;
    const hint =
      "The first word is an absolute path or a bare file name, without quotes, backslashes or prefixes.";
    throw new UnitsError("invalid-value", message, { hint, cause: problems[0]?.message });
  }
  // systemd expands variables in argv[0] but not in the path. The prefix `:` turns expansion off.
  if (program.includes("$")) return `:${argv.map(quoteWord).join(" ")}`;
  return argv.map(quoteArgument).join(" ");
}

/**
 * Returns the value of `Environment=` that sets a variable to exactly this text. Set `quadlet` for the
 * key in `[Container]`: unlike the one in `[Service]`, it expands variables.
 *
 * @throws UnitsError "invalid-value" for an invalid name, or a control character other than tab and newline.
 *
 * @example
 * ```ts
 * quoteVariable("PRICE", "$5 or 10%"); // '"PRICE=$5 or 10%%"'
 * quoteVariable("PRICE", "$5", { quadlet: true }); // "PRICE=$$5"
 * ```
 */
export function quoteVariable(
  name: string,
  value: string,
  options: { readonly quadlet?: boolean } = {},
): string {
  warnOfUnknownOptions("quoteVariable", options, QUOTE_VARIABLE_OPTIONS);
  if (!isEnvironmentName(name)) {
    throw new UnitsError("invalid-value", `${JSON.stringify(name)} is not a variable's name.`, {
      hint: "A name has letters, digits and _, and does not start with a digit.",
    });
  }
  const assignment = `${name}=${value}`;
  if (!isEnvironmentAssignment(assignment)) {
    throw new UnitsError("invalid-value", `The value of ${name} has a control character.`, {
      hint: "Only tabs and newlines are allowed. Remove any carriage return at its end.",
    });
  }
  return options.quadlet ? quoteArgument(assignment) : quoteWord(assignment);
}
