import { nextWord } from "./words.js";

/** What somebody meant for a shell; `index` and `length` count in the raw value. */
export interface ShellSyntax {
  readonly index: number;
  readonly length: number;
  readonly message: string;
  readonly hint: string;
}

type Finding = Pick<ShellSyntax, "message" | "hint">;

/**
 * The first thing in an Exec line that a shell would understand and systemd does not, or that systemd takes from
 * the shell that it is meant for. Undefined for none. `hasPrefixes` is false where a program has none of systemd's,
 * such as `-`, in front.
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
  for (let at = 0; ; ) {
    const word = nextWord(value, at, { relaxEscapes: true, relaxQuotes: true });
    if (word === undefined || "problem" in word) return undefined;
    const raw = value.slice(word.start, word.end);
    // Where a shell takes the next word as its script, substitutions are its own.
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

/** Most arguments have none of these, and so nothing that means something to a shell. */
const SPECIAL = /[|&<>;$`%*]/;

/** A shell's options of one letter, with that for a script among them. */
const TAKES_SCRIPT = /^-[abefhiklmnpstuvx]*c[abefhiklmnpstuvx]*$/;

/** What a program makes of its arguments. */
interface Program {
  /** `:` in front: systemd replaces no variables. */
  readonly keepsVariables: boolean;
  /** It takes files by their names, and leaves patterns to the shell. */
  readonly takesNames: boolean;
  /** It gives them to a shell of its own, as ssh to one elsewhere. */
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

/** Before the first is read. */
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

/** An argument that is no argument to a shell; `isFile`: a file comes next. */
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

/** In quotes a shell would not look for files either. */
function findPattern(raw: string): Finding | undefined {
  if (!/^\/.*\*/.test(raw)) return undefined;
  return {
    message: `The glob ${raw} is not expanded: systemd does not use a shell.`,
    hint: IN_A_SHELL,
  };
}

/** `a; b`, where only a lone `;` parts commands. In braces, as nft has them, it is the program's own. */
function findSemicolon(raw: string, left: number): Finding | undefined {
  if (left === 0 || !/^[^\s;=,'"\\]+;$/.test(raw)) return undefined;
  const message = `The ; is part of the argument ${raw.slice(0, -1)}.`;
  return { message, hint: "Put a space before it to start another command." };
}

/** What shells do themselves, and the setting that does it here. */
const BUILTINS: Readonly<Record<string, string>> = {
  cd: "Use WorkingDirectory=.",
  export: "Use Environment=.",
  source: "Use EnvironmentFile=, or a shell: /bin/sh -c '…'.",
  ulimit: "Use LimitNOFILE= or another Limit*= key.",
  umask: "Use UMask=.",
};

/** The names of those that are no programs. */
export const SHELL_BUILTINS: readonly string[] = Object.keys(BUILTINS);

/** `"/bin/a --b"`: a program's name hardly has an option or a path in it. */
function findQuotedLine(raw: string, text: string): Finding | undefined {
  if (!/["']/.test(raw) || !/\s[-/]/.test(text)) return undefined;
  const message = "The whole quoted string is treated as the program name.";
  return { message, hint: "Remove them, and quote only arguments with spaces." };
}

/** A command that only a shell has. */
function findBuiltin(program: string, hasPrefixes: boolean): Finding | undefined {
  const name = hasPrefixes ? program.replace(/^[-@:+!]+/, "") : program;
  if (/^[A-Za-z_]\w*=/.test(name)) {
    const message = `${name} is treated as the program: systemd does not use a shell.`;
    return { message, hint: `Write Environment=${name} on a line of its own.` };
  }
  if (!Object.hasOwn(BUILTINS, name)) return undefined;
  return { message: `${name} is a shell builtin, not a program.`, hint: BUILTINS[name]! };
}

/** A format of date(1), or of its like, whose letters systemd has a meaning of its own for. */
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
 * `--port=$PORT`, or `$HOME/a`: only a whole word can be a variable without braces. Text with blanks may be a script,
 * and behind an apostrophe a shell would replace nothing either.
 */
function findBareVariable(raw: string, text: string): Finding | undefined {
  const name = /^[^$']*\$([A-Za-z_]\w*)/.exec(raw)?.[1];
  if (name === undefined || text === `$${name}` || /\s/.test(text)) return undefined;
  if (MQTT_TOPIC.test(text)) return undefined;
  const message = `$${name} is not expanded within a word.`;
  return { message, hint: `Write \${${name}}, or $$${name} for the literal text.` };
}

const MQTT_TOPIC = /^\$(?:SYS|share|queue)\//;

/** Not `PATH=${PATH}:/a`, which adds to one of the unit's. */
const SET_VARIABLES = /(?:^|[\s;&|(])(?:(?:for|read)\s+(\w+)|(\w+)=(?!["']?[\w/.:-]*\$\{\2\}))/g;

/** A shell's own variable in its script, written so that systemd looks for it among the unit's. */
function findLostVariable(script: string): Finding | undefined {
  // Most set none, and to go through matches takes longer than to look for one.
  if (!script.includes("${") || script.search(SET_VARIABLES) === -1) return undefined;
  let own: ReadonlySet<string | undefined> | undefined;
  // $$ is a dollar sign for the shell.
  for (const [whole, name] of script.matchAll(/\$\$|\$\{(\w+)\}/g)) {
    if (name === undefined) continue;
    own ??= new Set(Array.from(script.matchAll(SET_VARIABLES), ([, one, other]) => one ?? other));
    if (!own.has(name)) continue;
    const message = `systemd expands ${whole} before the shell sets it.`;
    return { message, hint: `Write $${whole}, or $${name}.` };
  }
  return undefined;
}
