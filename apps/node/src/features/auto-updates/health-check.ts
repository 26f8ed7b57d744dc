import type { Member } from "../deployments/index.js";
import type { Images } from "../images/index.js";
import type { Watch } from "./watches.js";

/**
 * Tells whether a health check would show if an image works for a tag's watchers. That is their own
 * check, or else the image's HEALTHCHECK. The cluster must have the image.
 */
export async function hasHealthCheck(
  { watchers }: Watch,
  digest: string,
  configOf: Images["configOf"],
  signal: AbortSignal,
): Promise<boolean> {
  if (watchers.some(hasProbes)) return true;

  // An empty command turns the image's check off.
  const commands = watchers.map(({ model }) => model.container?.health.command);
  if (commands.some((command) => command?.length)) return true;
  if (!commands.includes(undefined)) return false;

  const config = await configOf(digest, signal);
  const check = config["Healthcheck"] as { readonly Test?: unknown } | null | undefined;
  const [type] = Array.isArray(check?.Test) ? check.Test : [];
  return type === "CMD" || type === "CMD-SHELL";
}

/** Tells whether a container has a check in [X-Health]. */
function hasProbes({ facts }: Member): boolean {
  return facts.health !== undefined;
}
