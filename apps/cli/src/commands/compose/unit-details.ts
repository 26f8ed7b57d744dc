import { modelOf } from "@flotilla/deploy/internal/units";
import type { ContainerSection } from "@flotilla/units";
import { mayHaveIngress } from "../../projects/endpoints.js";

/** Returns the URLs under which the ingress serves a unit. */
export function ingressUrls(unit: string, content: string): string[] {
  if (!mayHaveIngress(content)) return [];
  const rules = modelOf({ unit, content })?.flotilla.ingress ?? [];
  return rules.map(({ host, path, tls }) => `${tls === "off" ? "http" : "https"}://${host}${path}`);
}

/** Returns the [Container] section of a unit's file. */
export function containerOf(unit: string, content: string): ContainerSection | undefined {
  return modelOf({ unit, content })?.container;
}
