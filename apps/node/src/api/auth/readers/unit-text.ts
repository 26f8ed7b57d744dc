import { HIDDEN, HIDDEN_SECTION } from "@flotilla/client/internal";
import { parseUnitFile, splitWords } from "@flotilla/units";
import { isShownKey } from "./shown-keys.js";

const NOTICE = `${HIDDEN_SECTION}
Reason=The role read sees no value that may be a secret. This text cannot be deployed.

`;

/** Precedes the names of the sections of a pod's containers. */
const POD_PREFIX = /^X-Pod:/;

/** The keys that are still valid with the placeholder as their value, and that a file may need. */
const TAKES_PLACEHOLDER =
  /^(?:Container\.(?:Entrypoint|Exec|HealthCmd|User)|(?:Service|Socket)\.Exec(?:Start|Stop|Reload)\w*|Mount\.What)$/;

/** The keys whose values are words of the form NAME=VALUE. */
const PAIRS = /^(?:Annotation|Environment|Label)$/;
const PAIR_NAME = /^[\w.\-/]+(?==)/;
const CREDENTIAL_NAME = /^[\w.-]+(?=:)/;

/** The options of a route that decide its address and its protection. */
const SHOWN_ROUTE_OPTION = /^(?:allow|basic-auth|cert|key|max-body|protocol|redirect|strip|tls)=/;

/**
 * Returns a unit file as the role `read` sees it. The result still loads, so that clients can describe the
 * unit. If it lacks anything, it begins with a section that keeps it from being deployed. With
 * `keepsRoutes`, its routes have all of their options.
 */
export function hideValues(
  content: string,
  { keepsRoutes = false }: { readonly keepsRoutes?: boolean } = {},
): string {
  const { text, nodes } = parseUnitFile(content);
  let shown = "";
  for (const node of nodes) {
    if (node.kind === "blank") shown += "\n";
    else if (node.kind === "section") shown += `[${node.name}]\n`;
    else if (node.kind === "assignment") {
      const { key, value } = node;
      const section = node.section.replace(POD_PREFIX, "");
      const isKept = keepsRoutes && isRoute(section, key);
      const lines = isKept ? [`${key}=${value}`] : shownLines(section, key, value);
      shown += lines.map((line) => `${line}\n`).join("");
    }
    // Comments and invalid lines are left out, because they are often earlier settings.
  }
  return shown.trimEnd() === text.trimEnd() ? content : NOTICE + shown;
}

/** Returns the lines that a reader sees in place of one assignment. */
export function shownLines(section: string, key: string, value: string): string[] {
  if (isShownKey(section, key)) return [`${key}=${value}`];
  if (TAKES_PLACEHOLDER.test(`${section}.${key}`)) {
    const isOff = value === "" || (key === "HealthCmd" && value === "none");
    return [`${key}=${isOff ? value : HIDDEN}`];
  }
  if (isRoute(section, key)) return routeLines(value);
  if (PAIRS.test(key)) return pairLines(key, value);

  const credential = key === "SetCredential" && CREDENTIAL_NAME.exec(value)?.[0];
  if (credential) return [`${key}=${credential}:${HIDDEN}`];

  // A stray line of a value, such as the end of a base64 text, can look like an assignment.
  const isSetting = /^[A-Za-z][\w-]*$/.test(key) && !/^=*$/.test(value);
  return isSetting ? [commentFor(key)] : [];
}

function isRoute(section: string, key: string): boolean {
  return section === "X-Flotilla" && key === "Ingress";
}

/** A comment is valid for any key. */
function commentFor(key: string): string {
  return `# ${key}=${HIDDEN}`;
}

function pairLines(key: string, value: string): string[] {
  if (value === "") return [`${key}=`];
  const names = wordsOf(value).flatMap((word) => PAIR_NAME.exec(word)?.[0] ?? []);
  if (names.length === 0) return [commentFor(key)];
  return [`${key}=${names.map((name) => `${name}=${HIDDEN}`).join(" ")}`];
}

function routeLines(value: string): string[] {
  if (value === "") return ["Ingress="];
  const words = wordsOf(value);
  if (words.length === 0) return [commentFor("Ingress")];

  const isShown = (word: string): boolean =>
    !/\s/.test(word) && (!word.includes("=") || SHOWN_ROUTE_OPTION.test(word));
  const others = words.filter((word) => !isShown(word));
  if (others.length === 0) return [`Ingress=${value}`];
  const options = others.map((word) => `${PAIR_NAME.exec(word)?.[0] ?? "option"}=${HIDDEN}`);
  return [`Ingress=${words.filter(isShown).join(" ")}`, `# with ${options.join(" ")}`];
}

/** Returns no word for a value with invalid quotes. */
function wordsOf(value: string): string[] {
  try {
    return splitWords(value);
  } catch {
    return [];
  }
}
