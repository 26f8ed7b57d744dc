import type { Refusal } from "./support.js";

// For root, Podman's keep-id maps each ID to itself, and its options choose the process's user.
// Mounted files keep their owners in every container here, so only that user remains to be applied.

const SUPPORTED_MODES =
  /^(?:host|auto(?::size=\d+)?|keep-id(?::(?:uid|gid|size)=\d+(?:,(?:uid|gid|size)=\d+)*)?)$/;

/** Checks the value of UserNS=. A specifier such as %U stands for a number. */
export function checkUserNamespace(value: string): Refusal | undefined {
  if (SUPPORTED_MODES.test(value.replace(/%[UG]/g, "0"))) return undefined;
  const hint = "Use host, auto or keep-id. Mounted files keep their owners with each.";
  return ["this value is not supported", hint];
}

/** Returns the user namespace that UserNS= requires, if any. */
export function userNamespaceOf(value = ""): "auto" | "host" | undefined {
  const [mode] = value.split(":");
  return mode === "auto" || mode === "host" ? mode : undefined;
}

/** Returns `UID:GID` for a keep-id with such options. As in Podman, a missing one is root's. */
export function keptUser(value = ""): string | undefined {
  const [, uid] = /^keep-id.*[:,]uid=([^,]+)/.exec(value) ?? [];
  const [, gid] = /^keep-id.*[:,]gid=([^,]+)/.exec(value) ?? [];
  return (uid ?? gid) === undefined ? undefined : `${uid ?? 0}:${gid ?? 0}`;
}
