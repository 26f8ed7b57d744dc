import type { RegistryKeys } from "../../../state/keys.js";
import type { UnitModels } from "../../../state/units/unit-models.js";
import type { ClusterView } from "../../../state/view/cluster-view.js";

/** The cluster information that the store's access policies use. */
export interface PolicyContext {
  readonly keys: RegistryKeys;
  /** DNS domain of the cluster's services. */
  readonly domain: string;
  readonly models: UnitModels;
  /** Undefined until the cluster state has been listed. Rules that need it refuse until then. */
  readonly view: () => ClusterView | undefined;
}
