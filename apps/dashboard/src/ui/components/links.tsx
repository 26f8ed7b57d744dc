import { ArrowUpRight } from "lucide";
import type { VNode } from "preact";
import { call } from "../api/http.js";
import { isSingleServer, machines } from "../state/cluster.js";
import { type Addresses, isLoopback, type Link, linksOf, type Scheme } from "../state/links.js";
import type { Unit } from "../state/model.js";
import { type Query, useQuery } from "../state/use-query.js";
import { useFirst } from "./basics.js";
import { Icon } from "./icon.js";

const LINKS_MAX = 3;

/** Loads the routes of ingress and the published ports. */
export function useAddresses(): Query<Addresses> {
  return useQuery(async (signal) => {
    const [ingress, network] = await Promise.all([
      call("GET /flotilla/v1/ingress", { signal }),
      call("GET /flotilla/v1/network", { signal }),
    ]);
    return { ingress, network, hostOf };
  });
}

/**
 * A single server's own address may be a private one, but the name in the address bar reaches it. An
 * application with TLS is not opened under that name, where it could ask for the login's cookie.
 */
function hostOf(machine: string, scheme: Scheme): string {
  const isOwnNameUsable = scheme === "http" && !isLoopback(location.hostname);
  if (isSingleServer.value && isOwnNameUsable) return location.hostname;
  const info = machines.value.find(({ id }) => id === machine);
  return info?.outsideAddress ?? info?.ip ?? location.hostname;
}

/** Opens an application in a new tab. */
export function ExternalLink({ text, href }: Link): VNode {
  if (href === undefined) return <span>{text}</span>;
  return (
    <a class="external" href={href} target="_blank" rel="noreferrer">
      <span>{text.replace(/^https:\/\//, "")}</span>
      <Icon of={ArrowUpRight} />
    </a>
  );
}

/** The addresses at which these units are served: by ingress, by another proxy, and on published ports. */
export function Links(props: {
  readonly addresses: Addresses | undefined;
  readonly units: readonly Unit[];
}): VNode {
  const links = props.addresses ? linksOf(props.units, props.addresses) : [];
  const [shown, more] = useFirst(links, LINKS_MAX);
  return (
    <div class="links">
      {shown.map((link) => (
        <ExternalLink key={link.text} {...link} />
      ))}
      {more}
    </div>
  );
}
