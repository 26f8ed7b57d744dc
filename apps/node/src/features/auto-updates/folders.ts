/** A folder selects its containers as under Podman. The schedule is always the cluster's. */
import { harmless } from "@flotilla/client/internal";
import type { UnitModel } from "@flotilla/units";
import type { ResolveRequest } from "../../state/units/unit-resolver.js";
import type { ClusterView } from "../../state/view/cluster-view.js";
import { isOfFolder, type Member } from "../deployments/index.js";
import { isRegistryTag } from "./registry-tag.js";
import { clusterSetting } from "./settings.js";

const LABEL = "io.containers.autoupdate";
/** `image` is Podman's earlier name for `registry`. */
const POLICIES = ["registry", "image"];

/** Tells whether a container has `AutoUpdate=registry`, or the label that Podman makes of it. */
export function asksForUpdates({ container }: UnitModel): boolean {
  return POLICIES.includes(container?.autoUpdate ?? container?.labels[LABEL] ?? "");
}

/** Returns why a tag's new image is only reported, if it would reach a folder's container that has not asked for it. */
export function unselectedUsersOf(users: readonly Member[]): string | undefined {
  const unselected = users.filter((member) => isOfFolder(member) && !asksForUpdates(member.model));
  if (unselected.length === 0) return undefined;
  const names = unselected.map(({ service }) => service).join(", ");
  return `${names} would get it too, without AutoUpdate=registry`;
}

/** Warns if a file that is being submitted has an `AutoUpdate=registry` without effect. */
export function warnOfIdleSelection(
  { name, model, facts, warn }: ResolveRequest,
  view: ClusterView,
): void {
  if (!asksForUpdates(model)) return;
  const { folder, composeSection } = facts;
  // In a Compose file, the label is for Podman.
  if (composeSection !== undefined) return;

  const image = model.container?.image ?? "";
  const noEffect = `${name}: warning: AutoUpdate=registry has no effect`;
  if (folder === undefined) {
    warn?.(
      harmless(
        `${noEffect} outside a folder\n  hint: flotilla deploy rolls out a tag that has moved`,
      ),
    );
  } else if (!isRegistryTag(image)) {
    warn?.(harmless(`${noEffect}: ${image} is not a tag in a registry`));
  } else if (clusterSetting(view) === undefined) {
    // The line names no unit, so that a deployment shows it once.
    warn?.(
      harmless(
        "warning: AutoUpdate=registry has no effect yet: automatic updates are off\n" +
          "  hint: flotilla image auto-update daily turns them on for all projects",
      ),
    );
  }
}
