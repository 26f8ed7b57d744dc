import { recordedNetworks } from "@flotilla/client/internal/docker";
import { shellWord } from "@flotilla/internal";
import { NodeError } from "../../errors.js";
import type { ExternalNetworks, Ownership } from "../projects/index.js";
import type { PoolSource } from "./subnets/known-pools.js";
import { namedNetworks } from "./subnets/routes.js";

/** Every cluster has these. */
const PREDEFINED = ["bridge", "default", "host", "none"];

/**
 * Throws NodeError if nobody has created one of these external networks, as Docker does. It would come into
 * being without the restrictions of the project that defines it.
 */
export function requireNetworks(
  { project, names, isLimited }: ExternalNetworks,
  source: PoolSource,
  ownership: Ownership,
): void {
  if (names.length === 0) return;

  // A limited caller is refused the other networks anyway, and must not learn whether they exist.
  const isVisible = (name: string): boolean =>
    !isLimited ||
    ownership.mayUse(project, "network", name) ||
    ownership.whyNotClaim(project, "network", name) === undefined;
  const existing = [
    ...PREDEFINED,
    ...recordedNetworks([...source.view.records.config.keys()]),
    ...namedNetworks(source, ownership).map(({ name }) => name),
  ];
  const missing = names.find((name) => !existing.includes(name) && isVisible(name));
  if (missing === undefined) return;

  const message = `cannot run project ${project}: the external network ${missing} does not exist`;
  const who = isLimited ? "an admin must " : "";
  throw new NodeError("bad-request", message, {
    hint: `${who}deploy the project that defines it, or run flotilla docker network create ${shellWord(missing)}`,
  });
}
