import type { ResourceControl } from "@flotilla/units";
import type { BindRule, BindRules } from "../runtime.js";

/** SocketBindAllow= and SocketBindDeny=; undefined where nothing is denied. */
export function bindsOf({
  socketBindAllow = [],
  socketBindDeny = [],
}: ResourceControl): BindRules | undefined {
  if (socketBindDeny.length === 0) return undefined;
  return { allowed: socketBindAllow.map(ruleOf), denied: socketBindDeny.map(ruleOf) };
}

/** Parses `ipv4:tcp:1000-2000`. Each part is optional, and `any` means any port. */
function ruleOf(text: string): BindRule {
  const family = /ipv[46]/.exec(text)?.[0] as BindRule["family"];
  const protocol = /tcp|udp/.exec(text)?.[0] as BindRule["protocol"];
  const [, first, last = first] = /(?:^|:)(\d+)(?:-(\d+))?$/.exec(text) ?? [];
  return {
    ...(family !== undefined && { family }),
    ...(protocol !== undefined && { protocol }),
    ...(first !== undefined && { ports: [Number(first), Number(last)] }),
  };
}
