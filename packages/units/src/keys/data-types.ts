import { isEnvironmentAssignment, isEnvironmentName } from "../values/environment.js";
import { unescapeText } from "../values/words.js";
import { absolute, listOf, place, UNQUOTED, union } from "./list-types.js";
import { arePlainVariables, isPlainFileName } from "./plain-lists.js";
import type { ValueContext, ValueType } from "./value-type.js";

/** PassEnvironment=. */
export const variableNames: ValueType<readonly string[]> = listOf(
  "names of environment variables",
  (word, context, at) => {
    const name = context.expand(word, place(at));
    if (name === undefined || isEnvironmentName(name)) return name;
    const message = `${JSON.stringify(name)} is not a valid variable name.`;
    return context.report({ message, hint: "Write it as in LANG.", ...place(at) });
  },
  { words: UNQUOTED, join: union, isPlain: arePlainVariables },
);

/** UnsetEnvironment=: names, or assignments that unset a variable only if it has that value. */
export const unsetVariables: ValueType<readonly string[]> = listOf(
  "names or assignments",
  (word, context, at) => {
    const text = context.expand(word, place(at));
    if (text === undefined || isEnvironmentName(text) || isEnvironmentAssignment(text)) return text;
    const message = `${JSON.stringify(text)} is neither NAME nor NAME=value.`;
    return context.report({ message, hint: "Write it as in LANG.", ...place(at) });
  },
  { join: union, isPlain: arePlainVariables },
);

/** LogExtraFields=. */
export const logFields: ValueType<readonly string[]> = listOf(
  "FIELD=value",
  (word, context, at) => {
    const field = context.expand(word, place(at));
    if (field === undefined || /^[A-Z][A-Z0-9_]{0,63}=/.test(field)) return field;
    const message = `${JSON.stringify(field)} is not a valid journal field.`;
    const hint = "Write FIELD=value; names are A to Z, 0 to 9 and _, and begin with a letter.";
    return context.report({ message, hint, ...place(at) });
  },
);

/** True for base64, ignoring whitespace. */
function isBase64(text: string): boolean {
  const digits = text.replace(/\s+/g, "");
  return /^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/.test(digits);
}

/** StandardInputText=: a line of text with C escapes and specifiers. */
export const inputText: ValueType<readonly string[]> = {
  name: "text with escapes",
  empty: "reset",
  list: true,
  prose: true,
  read: (value, context) => {
    const text = unescapeText(value);
    if (text === undefined) {
      return context.report({ message: "Unknown escape sequence.", hint: "Write \\\\ for a \\." });
    }
    const expanded = context.expand(text);
    return expanded === undefined ? undefined : [expanded];
  },
};

/** StandardInputData=. */
export const inputData: ValueType<readonly string[]> = {
  name: "base64 data",
  empty: "reset",
  list: true,
  read: (value, context) =>
    isBase64(value) ? [value] : context.report({ message: "This is not base64 data." }),
};

/** The shortest hash that systemd accepts: half of a SHA-256. */
const ROOT_HASH_DIGITS_MIN = 32;

/** RootHash=: hexadecimal digits, or the path of a file with them. */
export const rootHash: ValueType<string> = {
  name: "hash, or its path",
  empty: "reset",
  list: false,
  read: (value, context) => {
    const digits = value.replace(/\s+/g, "");
    const isHash = /^([0-9A-Fa-f]{2})*$/.test(digits) && digits.length >= ROOT_HASH_DIGITS_MIN;
    if (value.startsWith("/") || isHash) return value;
    const message = `${JSON.stringify(value)} is not a hash.`;
    return context.report({ message, hint: "Write 32 or more hexadecimal digits, or a path." });
  },
};

/** RootHashSignature=: `base64:…`, or the path of a file. */
export const rootHashSignature: ValueType<string> = {
  name: "base64:data, or a path",
  empty: "reset",
  list: false,
  read: (value, context) => {
    if (value.startsWith("/")) return value;
    if (value.startsWith("base64:") && isBase64(value.slice(7))) return value;
    const message = `${JSON.stringify(value)} is not a signature.`;
    return context.report({ message, hint: "Write base64:… or a path." });
  },
};

/** True if the name is valid both as a file name and as a file descriptor name. */
function isCredentialName(name: string): boolean {
  return /^[\x20-\x2e\x30-\x39\x3b-\x7e]{1,255}$/.test(name) && name !== "." && name !== "..";
}

function credentialName(text: string, context: ValueContext): string | undefined {
  const name = context.expand(text);
  if (name === undefined || isCredentialName(name)) return name;
  const message = `${JSON.stringify(name)} is not a valid credential name.`;
  return context.report({ message, hint: "A credential name cannot contain a slash or colon." });
}

/** LoadCredential=: `name`, or `name:path`. */
export const loadCredential: ValueType<readonly string[]> = {
  name: "name:path of a credential",
  empty: "reset",
  list: true,
  isPlain: isPlainFileName,
  read: (value, context) => {
    const colon = value.indexOf(":");
    const name = credentialName(colon === -1 ? value : value.slice(0, colon), context);
    if (name === undefined) return undefined;
    if (colon === -1 || colon === value.length - 1) return [name];
    const source = context.expand(value.slice(colon + 1));
    if (source === undefined) return undefined;
    if (!source.startsWith("/") && isCredentialName(source)) return [`${name}:${source}`];
    const path = absolute(source, context);
    return path === undefined ? undefined : [`${name}:${path}`];
  },
};

function setCredentialOf(encrypted: boolean): ValueType<readonly string[]> {
  return {
    name: encrypted ? "name:base64 data" : "name:text",
    empty: "reset",
    list: true,
    prose: true,
    read: (value, context) => {
      const colon = value.indexOf(":");
      if (colon === -1 || colon === value.length - 1) {
        const message = `${JSON.stringify(value)} has no data after the name.`;
        return context.report({ message, hint: "Write name:data." });
      }
      const name = credentialName(value.slice(0, colon), context);
      if (name === undefined) return undefined;
      const data = value.slice(colon + 1);
      if (encrypted ? isBase64(data) : unescapeText(data, { nul: true }) !== undefined) {
        return [`${name}:${data}`];
      }
      const message = encrypted ? "This is not base64 data." : "Unknown escape sequence.";
      return context.report({ message, index: colon + 1 });
    },
  };
}

/** SetCredential=. */
export const setCredential: ValueType<readonly string[]> = setCredentialOf(false);

/** SetCredentialEncrypted=. */
export const setEncryptedCredential: ValueType<readonly string[]> = setCredentialOf(true);
