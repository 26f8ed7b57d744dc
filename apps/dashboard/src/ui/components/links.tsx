import type { IngressInfo } from "@flotilla/client";
import type { VNode } from "preact";
import { call } from "../api/http.js";
import { type Link, linkOf, routesOf } from "../state/links.js";
import type { Unit } from "../state/model.js";
import { useQuery } from "../state/use-query.js";
import { Few } from "./basics.js";

/** Undefined while it loads, and on a machine of an earlier release. */
export function useIngress(): IngressInfo | undefined {
  return useQuery((signal) => call("GET /flotilla/v1/ingress", { signal })).data;
}

export function ExternalLink({ text, href }: Link): VNode {
  if (href === undefined) return <>{text}</>;
  return (
    <a href={href} target="_blank" rel="noreferrer">
      {text}
    </a>
  );
}

/** The addresses at which ingress serves these units. */
export function Links(props: {
  readonly ingress: IngressInfo | undefined;
  readonly units: readonly Unit[];
}): VNode {
  const { ingress, units } = props;
  const links = ingress ? routesOf(ingress, units).map((route) => linkOf(route, ingress)) : [];
  return <Few items={links.map((link) => <ExternalLink key={link.text} {...link} />)} />;
}
