import { nextWord } from "./words.js";

/** Shell syntax found in a command line. `index` and `length` refer to the raw value. */
export interface ShellSyntax {
  readonly index: number;
  readonly length: number;
  readonly message: string;
  readonly hint: string;
}

type Finding = Pick<ShellSyntax, "message" | "hint">;

/**
 * Finds the first construct in an Exec line that needs a shell, or that systemd expands before the
 * intended shell sees it. Returns undefined if there is none. Set `hasPrefixes` to false if the
 * program cannot have systemd's prefixes, such as `-`.
 *
 * @example
 * ```ts
 * findShellSyntax("/bin/a | /bin/b")?.message; // "| is passed as an argument: systemd does not use a shell."
 * ```
 */
export function findShellSyntax(
  value: string,
  { hasPrefixes = true }: { readonly hasPrefixes?: boolean } = {},
): ShellSyntax | undefined {
  let before = ";";
  let isDated = false;
  let isGrouped = false;
  let program = NO_PROGRAM;
  for (let at = 0; ;) {
    const word = nextWord(value, at, { relaxEscapes: true, relaxQuotes: true });
    if (word === undefined || "problem" in word) return undefined;
    const raw = value.slice(word.start, word.end);
    // After a shell's `-c`, the word is a script, in which substitutions are valid.
    const isScript = before.startsWith("-") && TAKES_SCRIPT.test(before);
    const isProgram = before === ";";
    if (isProgram) program = readProgram(raw);
    if (isProgram || SPECIAL.test(raw)) {
      const { keepsVariables, takesNames, hasShell } = program;
      const isForShell = isScript || hasShell;
      const isKept = isForShell || isProgram || keepsVariables;
      const isFile = value.startsWith(" /", word.end);
      const found =
        (isProgram ? findBuiltin(word.text, hasPrefixes) : findOperator(raw, program, isFile)) ??
        (isProgram ? findQuotedLine(raw, word.text) : undefined) ??
        (isForShell ? undefined : findSubstitution(raw)) ??
        (isGrouped || hasShell ? undefined : findSemicolon(raw, value.length - word.end)) ??
        (isKept ? undefined : findBareVariable(raw, word.text)) ??
        (takesNames ? findPattern(raw) : undefined) ??
        findDate(raw, isDated) ??
        (isScript && !keepsVariables ? findLostVariable(word.text) : undefined);
      if (found !== undefined) return { index: word.start, length: raw.length, ...found };
    }
    isDated ||= raw.endsWith("date") && /\bdate$/.test(raw);
    isGrouped ||= raw === "{";
    before = raw;
    at = word.end;
  }
}

/** Characters that are special to a shell. Most arguments have none and are skipped. */
const SPECIAL = /[|&<>;$`%*]/;

/** Matches a group of single-letter shell options that includes `c`. */
const TAKES_SCRIPT = /^-[abefhiklmnpstuvx]*c[abefhiklmnpstuvx]*$/;

/** How a program treats its arguments. */
interface Program {
  /** It has the `:` prefix, so systemd expands no variables. */
  readonly keepsVariables: boolean;
  /** It takes file names and relies on the shell to expand globs. */
  readonly takesNames: boolean;
  /** It passes them to a shell, as ssh does on the remote host. */
  readonly hasShell: boolean;
  /** It has operators that look like a shell's. */
  readonly compares: boolean;
}

function readProgram(raw: string): Program {
  const name = /[^-@:+!/]*$/.exec(raw)![0];
  return {
    keepsVariables: /^[-@+!]*:/.test(raw),
    takesNames: TAKES_NAMES.test(name),
    hasShell: name === "ssh",
    compares: /^(?:expr|test|\[)$/.test(name),
  };
}

/** The initial value, before a program is read. */
const NO_PROGRAM: Program = {
  keepsVariables: false,
  takesNames: false,
  hasShell: false,
  compares: false,
};

const IN_A_SHELL = "Run the command in a shell: /bin/sh -c '…'.";

const TO_FILES = "Use StandardOutput=append:/path or a related key, or a shell: /bin/sh -c '…'.";

const LIST = /^(?:\|\|?|\|&|&&?)[\w./]*$/;
const REDIRECTION = /^(?:\d|&)?>>?(?:&\d|[/$.\w%].*)?$|^<(?:\/.*)?$/;

/** Detects a shell operator or redirection. `isFile` is true if an absolute path follows. */
function findOperator(
  raw: string,
  { hasShell, compares }: Program,
  isFile: boolean,
): Finding | undefined {
  const isRedirection = REDIRECTION.test(raw);
  if (!LIST.test(raw) && !isRedirection) return undefined;
  if (hasShell && /^(?:&&|\|\|)$/.test(raw)) return undefined;
  if (compares && raw.length === 1 && !isFile) return undefined;
  const message = `${raw} is passed as an argument: systemd does not use a shell.`;
  if (raw === "&") return { message, hint: "Remove it: services run in the background anyway." };
  const hint = isRedirection ? TO_FILES : IN_A_SHELL;
  return { message, hint: `${hint} Quote it if it is intended.` };
}

/** `$(…)` or backquotes, bare or as the whole of a word. */
function findSubstitution(raw: string): Finding | undefined {
  if (!/^[^'"\\]*(?:\$\(|`)/.test(raw) && !/^"(?:\$\(.*\)|`.*`)"$/.test(raw)) return undefined;
  const message = "Command substitution is not supported: systemd does not use a shell.";
  return { message, hint: IN_A_SHELL };
}

const TAKES_NAMES = /^(?:cat|chgrp|chmod|chown|cp|ln|ls|mkdir|mv|rm|rmdir|touch)$/;

/** Detects an unquoted glob in a path. A shell would not expand a quoted one either. */
function findPattern(raw: string): Finding | undefined {
  if (!/^\/.*\*/.test(raw)) return undefined;
  return {
    message: `The glob ${raw} is not expanded: systemd does not use a shell.`,
    hint: IN_A_SHELL,
  };
}

/**
 * Detects `a; b`: only a lone `;` separates commands. In braces, as for nft, it is the program's.
 */
function findSemicolon(raw: string, left: number): Finding | undefined {
  if (left === 0 || !/^[^\s;=,'"\\]+;$/.test(raw)) return undefined;
  const message = `The ; is part of the argument ${raw.slice(0, -1)}.`;
  return { message, hint: "Put a space before it to start another command." };
}

/** Shell builtins, each with a hint that names the equivalent setting. */
const BUILTINS: Readonly<Record<string, string>> = {
  cd: "Use WorkingDirectory=.",
  export: "Use Environment=.",
  source: "Use EnvironmentFile=, or a shell: /bin/sh -c '…'.",
  ulimit: "Use LimitNOFILE= or another Limit*= key.",
  umask: "Use UMask=.",
};

/** The names of the shell builtins that are reported when used as a program. */
export const SHELL_BUILTINS: readonly string[] = Object.keys(BUILTINS);

/** Detects a quoted command line such as `"/bin/a --b"`. Program names rarely contain options. */
function findQuotedLine(raw: string, text: string): Finding | undefined {
  if (!/["']/.test(raw) || !/\s[-/]/.test(text)) return undefined;
  const message = "The whole quoted string is treated as the program name.";
  return { message, hint: "Remove them, and quote only arguments with spaces." };
}

/** Detects a shell builtin or a variable assignment in place of the program. */
function findBuiltin(program: string, hasPrefixes: boolean): Finding | undefined {
  const name = hasPrefixes ? program.replace(/^[-@:+!]+/, "") : program;
  if (/^[A-Za-z_]\w*=/.test(name)) {
    const message = `${name} is treated as the program: systemd does not use a shell.`;
    return { message, hint: `Write Environment=${name} on a line of its own.` };
  }
  if (!Object.hasOwn(BUILTINS, name)) return undefined;
  return { message: `${name} is a shell builtin, not a program.`, hint: BUILTINS[name]! };
}

/** Matches strftime formats, as for date(1), which systemd would expand as specifiers. */
const DATE_FORMAT = /%Y[-_.]?%m|%H[-_:]?%M/;

function findDate(raw: string, isDated: boolean): Finding | undefined {
  if (!raw.includes("%")) return undefined;
  const date = raw.search(/\bdate\b/);
  const isFormat =
    (isDated && /^["']?\+["']?%[A-Za-z]/.test(raw)) ||
    (date !== -1 && /\+["']?%[A-Za-z]/.test(raw.slice(date))) ||
    DATE_FORMAT.test(raw);
  if (!isFormat) return undefined;
  const message =
    "systemd expands these % sequences as specifiers, not as date formats, before the program runs.";
  return { message, hint: "Write %% for each percent sign." };
}

/**
 * Detects `--port=$PORT` or `$HOME/a`: without braces, a variable must be a whole word. Text with
 * whitespace may be a script, and a shell would not expand after a single quote either.
 */
function findBareVariable(raw: string, text: string): Finding | undefined {
  const name = /^[^$']*\$([A-Za-z_]\w*)/.exec(raw)?.[1];
  if (name === undefined || text === `$${name}` || /\s/.test(text)) return undefined;
  if (MQTT_TOPIC.test(text)) return undefined;
  const message = `$${name} is not expanded within a word.`;
  return { message, hint: `Write \${${name}}, or $$${name} for the literal text.` };
}

const MQTT_TOPIC = /^\$(?:SYS|share|queue)\//;

/**
 * Matches variables that a script sets, except `PATH=${PATH}:/a`, which extends a unit variable.
 */
const SET_VARIABLES = /(?:^|[\s;&|(])(?:(?:for|read)\s+(\w+)|(\w+)=(?!["']?[\w/.:-]*\$\{\2\}))/g;

/** Detects a script's own variable written as `${NAME}`, which systemd expands before the shell. */
function findLostVariable(script: string): Finding | undefined {
  // Most scripts set none, and a search is cheaper than iterating over matches.
  if (!script.includes("${") || script.search(SET_VARIABLES) === -1) return undefined;
  let own: ReadonlySet<string | undefined> | undefined;
  // Skip `$$`, which reaches the shell as a literal dollar sign.
  for (const [whole, name] of script.matchAll(/\$\$|\$\{(\w+)\}/g)) {
    if (name === undefined) continue;
    own ??= new Set(Array.from(script.matchAll(SET_VARIABLES), ([, one, other]) => one ?? other));
    if (!own.has(name)) continue;
    const message = `systemd expands ${whole} before the shell sets it.`;
    return { message, hint: `Write $${whole}, or $${name}.` };
  }
  return undefined;
}
