import { tryParseUnitName } from "../names/unit-name.js";
import { expandSpecifiers } from "../values/specifiers.js";

/** One-line descriptions of the specifiers, by letter (systemd.unit(5), "Specifiers"). */
export const SPECIFIER_DOCS: ReadonlyMap<string, string> = new Map(
  `
i The instance: the text between @ and the type suffix.
I The instance, unescaped.
f The instance, or the name before the @, as an absolute path, unescaped.
n The unit's full name.
N The unit's name without its type.
p The name before the @, or before the type.
P %p, unescaped.
j The part of %p after its last dash.
J %j, unescaped.
y The path of the unit's file.
Y The directory of the unit's file.
t The runtime directory: /run, or $XDG_RUNTIME_DIR for a user manager.
S The state directory: /var/lib, or $XDG_CONFIG_HOME for a user manager.
C The cache directory: /var/cache, or $XDG_CACHE_HOME for a user manager.
L The log directory: /var/log, or $XDG_CONFIG_HOME/log for a user manager.
E The configuration directory: /etc, or $XDG_CONFIG_HOME for a user manager.
d The directory of the unit's credentials.
T The directory for temporary files: /tmp, or $TMPDIR.
V The directory for larger temporary files: /var/tmp, or $TMPDIR.
h The home of the manager's user: /root, regardless of User=.
s The shell of the manager's user.
u The name of the manager's user: root, regardless of User=.
U The UID of the manager's user.
g The name of the manager's group.
G The GID of the manager's group.
H The machine's host name.
l The host name up to its first dot.
q The pretty host name.
m The machine's ID.
b The ID of this boot.
v The kernel's release, as printed by uname -r.
a The machine's architecture, such as x86-64.
o The system's ID in os-release, such as debian.
w The system's VERSION_ID in os-release.
B The system's BUILD_ID in os-release.
W The system's VARIANT_ID in os-release.
M The system's IMAGE_ID in os-release.
A The system's IMAGE_VERSION in os-release.
% A percent sign.
`
    .trim()
    .split("\n")
    .map((line) => [line.charAt(0), line.slice(2)]),
);

/** The specifier that an offset lies in: the offset of its `%`, and its letter. */
export function specifierAt(
  text: string,
  valueStart: number,
  offset: number,
): { readonly start: number; readonly letter: string } | undefined {
  for (let start = text.indexOf("%", valueStart); start !== -1 && start <= offset;) {
    if (offset < start + 2) return { start, letter: text.charAt(start + 1) };
    start = text.indexOf("%", start + 2);
  }
  return undefined;
}

/** Describes a specifier, with its value if the unit's name determines it. */
export function describeSpecifier(letter: string, unit: string): string | undefined {
  const about = SPECIFIER_DOCS.get(letter);
  if (about === undefined) return undefined;
  const name = tryParseUnitName(unit);
  const specifier = `%${letter}`;
  const value = name && letter !== "%" ? expandSpecifiers(specifier, name).text : specifier;
  const here = value === specifier || value === "" ? "" : ` Here \`${value}\`.`;
  return `**${specifier}** ${about}${here}`;
}
