import { existsSync, readFileSync } from "node:fs";
import { type NamedContext, readContexts } from "@flotilla/client/internal/context";
import type { Environment } from "../options/global-options.js";

/** Returns the saved context that has a certificate for the cluster with this CA. */
export function contextFor(
  environment: Environment,
  ca: string | undefined,
): { readonly name: string; readonly context: NamedContext } | undefined {
  const { current, contexts } = readContexts(environment);
  const names = Object.keys(contexts).filter((name) => {
    const { caFile, certFile } = contexts[name] ?? {};
    if (caFile === undefined || certFile === undefined || !existsSync(caFile)) return false;
    // During a rotation, either side may have two CAs.
    const saved = readFileSync(caFile, "utf8");
    return (ca?.match(/-----BEGIN[^-]+-----[^-]+/g) ?? []).some((one) => saved.includes(one));
  });
  const name = names.find((each) => each === current) ?? names[0];
  return name === undefined ? undefined : { name, context: contexts[name]! };
}
