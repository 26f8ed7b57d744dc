import type { IngressRule } from "@flotilla/units";
import { covers, hostCovers } from "../protection.js";
import { routeName } from "../route-table.js";
import { respond } from "./forwarding.js";

// Caddy chooses a route by the decoded and cleaned path, but the backend gets the path as it was
// sent. Backends differ: some do not resolve `..`, some decode twice, Tomcat ignores `;x`, and Windows
// ignores trailing dots and reads a backslash as a slash. The patterns apply to the decoded path.
const SLASH = String.raw`(?:[/\\]|%2f|%5c)`;
const DOT = String.raw`(?:\.|%2e)`;
const IGNORED = String.raw`(?:${DOT}|[\s\x00])*(?:;[^/\\]*)?`;
const END = String.raw`(?:${SLASH}|[?#\x00]|$)`;
const DOT_SEGMENT = `${SLASH}${DOT}${IGNORED}${END}`;

/**
 * Returns routes that refuse the requests for `rule` that a backend could take for those of a
 * protected route. `guarded` has the rules of the protected routes.
 */
export function pathGuards(rule: IngressRule, guarded: readonly IngressRule[]): object[] {
  const decoded = (pattern: string): string =>
    `{http.request.uri.path}.matches(r'(?is)${pattern}')`;
  const dots = decoded(DOT_SEGMENT);
  const match = guarded.flatMap((other) => {
    const host = [other.host];
    if (covers(rule, other)) {
      return { host, expression: `${dots} || ${decoded(anySpelling(other.path))}` };
    }
    if (rule.path === "/" || routeName(rule) === routeName(other)) return [];
    if (covers(other, rule)) {
      const prefix = rule.path.replace(/[.+]/g, "\\$&");
      return { expression: `${dots} || !{http.request.uri}.matches(r'^${prefix}([/?]|$)')` };
    }
    const sharesHost = hostCovers(rule.host, other.host) || hostCovers(other.host, rule.host);
    return sharesHost ? { host, expression: dots } : [];
  });
  const handle = [respond(400, "This spelling of the path is ambiguous.\n")];
  return match.length === 0 ? [] : [{ match, handle }];
}

function anySpelling(path: string): string {
  const either = (character: string): string => {
    const cases = new Set([character.toLowerCase(), character.toUpperCase()]);
    const escaped = [...cases].map((one) => `%${one.charCodeAt(0).toString(16)}`);
    return `(?:[${character}]|${escaped.join("|")})`;
  };
  const segments = path.split("/").filter((segment) => segment !== "");
  const parts = segments.map(
    (segment) => `(?:${IGNORED}${SLASH})+${segment.replace(/./g, either)}`,
  );
  return `^${parts.join("")}${IGNORED}${END}`;
}
