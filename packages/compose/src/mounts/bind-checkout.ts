/**
 * A *checkout* is one of several directories from which a project is deployed, such as `releases/r2`. A path
 * in place without data gets a linked volume for each checkout. A switch is then a change of the unit files,
 * which rolls out and rolls back like any other.
 */
import { createHash } from "node:crypto";
import { posix } from "node:path";
import { withCheckout } from "@flotilla/internal/compose";
import { type BindFacts, type Choice, looksLikeConfiguration } from "./bind-choice.js";
import type { LocalPath } from "./local-paths.js";

/** Returns a choice with the volume of this checkout, if the path follows the checkout. */
export async function followCheckout(
  path: LocalPath,
  choice: Choice,
  given: BindFacts,
): Promise<Choice> {
  const { options, volumes } = given;
  const links = options.localMachine?.links;
  const isLink = choice.action === "pin" && choice.inPlace && choice.root === undefined;
  if (links === undefined || !isLink || path.facts === undefined) return choice;
  if (holdsWrittenData(path, given)) return choice;

  const linkTarget = await resolveCheckout(path.source, path, given);
  const linked = links.get(choice.volume);
  if (linked === undefined) return { ...choice, linkTarget };

  const before = posix.join(linked, choice.subpath ?? "");
  if ((await resolveCheckout(before, path, given)) === linkTarget) return choice;

  // The part of a directory that is no longer mounted gets a volume of its own.
  const name = choice.subpath === undefined ? choice.volume : volumes.nameOf(path.shown);
  const existing = volumes.inAllCheckouts(name).find((volume) => links.get(volume) === linkTarget);
  const digest = createHash("sha256").update(linkTarget).digest("hex");
  return {
    action: "pin",
    inPlace: true,
    reason: `it was ${before}`,
    volume: existing ?? withCheckout(name, digest),
    linkTarget,
    replaces: choice.volume,
  };
}

/** Tells whether services write data to a path or inside it, or could until now. */
function holdsWrittenData(path: LocalPath, given: BindFacts): boolean {
  const stored = given.options.knownPaths?.mounts ?? [];
  const writtenBefore = stored.filter(({ readOnly }) => !readOnly).map(({ shown }) => shown);
  const prefix = path.shown.replace(/\/?$/, "/");
  const enclosedWritten = writtenBefore.some(
    (shown) => shown !== path.shown && shown.startsWith(prefix),
  );
  if (given.enclosesWritten || enclosedWritten) return true;

  const uses = [...path.uses, ...given.unselected];
  if (uses.some(({ mount }) => !mount.readOnly)) return !looksLikeConfiguration(path, uses, given);
  if (!writtenBefore.includes(path.shown)) return false;

  const asBefore = uses.map((use) => ({ ...use, mount: { ...use.mount, readOnly: false } }));
  return !looksLikeConfiguration(path, asBefore, given);
}

/**
 * Resolves the symbolic links that lead to a checkout, such as `current`, in one of a path's places. Those
 * inside the checkout stay, because the user may point them elsewhere.
 */
async function resolveCheckout(
  place: string,
  { shown }: LocalPath,
  { options }: BindFacts,
): Promise<string> {
  const names = shown.split("/").filter((name) => !["", ".", ".."].includes(name));
  const inner = names.map((name) => `/${name}`).join("");
  if (!place.endsWith(inner)) return place;

  const checkout = place.slice(0, place.length - inner.length) || "/";
  const real = (await options.files.resolve?.(checkout)) ?? checkout;
  return posix.join(real, inner);
}
