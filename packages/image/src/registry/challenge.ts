/** An authentication challenge from a `WWW-Authenticate` header (RFC 9110, section 11.6.1). */
export interface Challenge {
  readonly scheme: "basic" | "bearer";
  readonly parameters: ReadonlyMap<string, string>;
}

/** Returns the best supported challenge in the header: Bearer, or else Basic. */
export function parseChallenge(header = ""): Challenge | undefined {
  const challenges = new Map<string, Map<string, string>>();
  let parameters = new Map<string, string>();
  const tokens = /([\w.-]+)(?:\s*=\s*(?:"((?:[^"\\]|\\.)*)"|([^\s,]*)))?/g;
  for (const [, name, quoted, bare] of header.matchAll(tokens)) {
    const value = quoted?.replace(/\\(.)/g, "$1") ?? bare;
    if (value === undefined) {
      parameters = new Map();
      challenges.set(name!.toLowerCase(), parameters);
    } else {
      parameters.set(name!.toLowerCase(), value);
    }
  }
  for (const scheme of ["bearer", "basic"] as const) {
    const found = challenges.get(scheme);
    if (found) return { scheme, parameters: found };
  }
  return undefined;
}
