import type { SecretUse } from "../quadlet/types.js";

/** A secret or config file that a unit receives, with all defaults filled in. */
export interface SecretReference {
  readonly kind: "secret" | "config";
  readonly name: string;
  /** A value of type `variables` is a JSON object that has a string for each variable. */
  readonly type: "credential" | "mount" | "env" | "variables";
  /** The credential's name, the file's absolute path, or the variable's name. */
  readonly target: string;
  /** Owner and permissions of a mounted file. */
  readonly uid?: number;
  readonly gid?: number;
  readonly mode?: number;
}

/** The reason why a `Secret=` or `Config=` entry is invalid. */
export interface SecretProblem {
  readonly message: string;
  readonly hint: string;
}

/** The rule for names of secrets and config files, as a sentence. */
export const SECRET_NAME_RULE: string =
  'A name has 1 to 128 letters, digits, "_", "." and "-", and starts with a letter or digit.';

/**
 * Checks a name against {@link SECRET_NAME_RULE}.
 *
 * @example
 * ```ts
 * isSecretName("db-password"); // true
 * ```
 */
export function isSecretName(name: string): boolean {
  return /^[A-Za-z0-9][\w.-]{0,127}$/.test(name);
}

const OPTIONS = ["type", "target", "uid", "gid", "mode"];
const ID_MAX = 2 ** 32 - 2;

/**
 * Interprets a `Secret=` or `Config=` entry. The options are those of `podman run --secret`, plus
 * `type=credential` and `type=variables`. The default type is `mount` in a container or with an absolute target, and
 * `credential` otherwise.
 *
 * @example
 * ```ts
 * const use = { name: "db", options: {} };
 * readSecretReference("secret", use, true); // { kind: "secret", name: "db", type: "mount", target: "/run/secrets/db" }
 * ```
 */
export function readSecretReference(
  kind: SecretReference["kind"],
  { name, options }: SecretUse,
  inContainer: boolean,
): SecretReference | SecretProblem {
  if (!isSecretName(name)) {
    return { message: `${JSON.stringify(name)} is not a ${kind} name.`, hint: SECRET_NAME_RULE };
  }
  for (const [option, value] of Object.entries(options)) {
    if (!OPTIONS.includes(option)) {
      const message = `Unknown option ${JSON.stringify(option)} of ${kind} ${name}.`;
      return { message, hint: `The options are ${OPTIONS.join(", ")}.` };
    }
    if (value === true || value === "") {
      const message = `Option ${option} of ${kind} ${name} has no value.`;
      return { message, hint: `Write ${option}=VALUE.` };
    }
  }
  const { target = name, uid, gid, mode, ...rest } = options as Record<string, string | undefined>;
  const type = rest["type"] ?? (inContainer || target.startsWith("/") ? "mount" : "credential");
  const invalid = (option: string, value: string, hint: string): SecretProblem => ({
    message: `Invalid ${option} ${JSON.stringify(value)} for ${kind} ${name}.`,
    hint,
  });
  if (type === "variables") {
    if (Object.keys(options).length === 1) return { kind, name, type, target };
    const message = `type=variables of ${kind} ${name} takes no other option.`;
    return { message, hint: "The value names the variables, as a JSON object." };
  }
  if (type === "env" || type === "credential") {
    if ((uid ?? gid ?? mode) !== undefined) {
      const message = `uid, gid and mode of ${kind} ${name} apply only to type=mount.`;
      return { message, hint: "Remove them, or use type=mount." };
    }
    if (type === "env" && !/^[A-Za-z_]\w*$/.test(target)) {
      return invalid("variable name", target, "Name the variable, as in target=DB_PASSWORD.");
    }
    if (!isFileName(target)) {
      return invalid("credential name", target, "Use a file name, or type=mount for a path.");
    }
    return { kind, name, type, target };
  }
  if (type !== "mount") return invalid("type", type, "Use credential, mount, env or variables.");

  const path = target.startsWith("/") ? target : `/run/${kind}s/${target}`;
  if (!path.slice(1).split("/").every(isFileName)) {
    return invalid("target", target, 'Use the path of a file, without "." or "..".');
  }
  for (const [option, id] of Object.entries({ uid, gid })) {
    if (id === undefined || (/^\d+$/.test(id) && Number(id) <= ID_MAX)) continue;
    return invalid(option, id, "Use a numeric ID.");
  }
  if (mode !== undefined && !/^0?[0-7]{3}$/.test(mode)) {
    return invalid("mode", mode, "Use octal permissions, as in mode=0440.");
  }
  return {
    kind,
    name,
    type,
    target: path,
    ...(uid === undefined ? {} : { uid: Number(uid) }),
    ...(gid === undefined ? {} : { gid: Number(gid) }),
    ...(mode === undefined ? {} : { mode: Number.parseInt(mode, 8) }),
  };
}

function isFileName(text: string): boolean {
  return /^[^/\p{Cc}]{1,255}$/u.test(text) && text !== "." && text !== "..";
}
