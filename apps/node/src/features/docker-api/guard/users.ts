import type { Allow } from "../../../api/router.js";
import { NodeError } from "../../../errors.js";
import type { FeatureContext } from "../../feature.js";

const NAME = "a user of Docker";

/**
 * Authorizes Flotilla's API for the users of Docker's socket. That socket amounts to root on this
 * machine, and the role deploy to root on all, so they have the role only while there is no other.
 */
export function allowDockerUsers({
  view,
  machineId,
}: Pick<FeatureContext, "view" | "machineId">): Allow {
  return (needed) => {
    // A member that is down would run their units when it returns.
    const members = [...view.records.member].filter(([, { value }]) => value.removed !== true);
    const isAlone = view.listed && [...members, ...view.machines].every(([id]) => id === machineId);
    if (!isAlone) {
      throw new NodeError("not-allowed", `${NAME} has no access to the cluster's other machines`, {
        hint: "ask an admin for a context, from flotilla context create",
      });
    }
    if (needed !== "none" && needed !== "read" && needed !== "deploy")
      throw new NodeError("not-allowed", `${NAME} has the role deploy`, { hint: "run it as root" });
    return { kind: "user", role: "deploy", name: NAME };
  };
}
