import { withoutCheckout } from "@flotilla/internal/compose";
import type { ProjectDatum, RevisionListing } from "../../projects/index.js";
import { timeOfId } from "../../volumes/index.js";

/**
 * Lists a project's links to other checkouts that no unit mounts and no revision needs. Removing a link
 * deletes no file.
 */
export function unusedCheckoutLinks(
  data: readonly ProjectDatum[],
  { readable: revisions, unreadable }: RevisionListing,
): string[] {
  if (unreadable.length > 0) return [];

  const paths = data.filter(({ source, isExternal }) => source.type === "local" && !isExternal);
  const declared = paths.filter(({ state }) => state === "declared").map(({ name }) => name);
  const needed = new Set([...declared, ...revisions.flatMap(({ volumes }) => volumes)]);
  const declaredPaths = new Set(declared.map(withoutCheckout));
  // A newer link may be that of a one-off container which is about to be submitted.
  const lastRevisionAt = revisions.at(-1)?.at ?? 0;

  const unused = paths.filter(({ name, volumes }) => {
    const isOfCheckout = name !== withoutCheckout(name) || declaredPaths.has(name);
    const isIdleLink = volumes.every(
      ({ path, units, id }) =>
        path !== undefined && units.length === 0 && timeOfId(id) < lastRevisionAt,
    );
    return isOfCheckout && isIdleLink && !needed.has(name);
  });
  return [...new Set(unused.map(({ name }) => name))];
}
