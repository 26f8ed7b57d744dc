import type { Capability } from "@flotilla/internal";
import type { FollowerRules } from "../api/feed/feed-records.js";
import { alertsFeature } from "../features/alerts/index.js";
import { auditFeature } from "../features/audit/index.js";
import { autoUpdatesFeature } from "../features/auto-updates/index.js";
import { backupsFeature } from "../features/backups/index.js";
import { containerStoreFeature } from "../features/container-store/index.js";
import { dashboardFeature } from "../features/dashboard/index.js";
import { dataFeature } from "../features/data/index.js";
import { deploymentsFeature } from "../features/deployments/index.js";
import { devicesFeature } from "../features/devices/index.js";
import { dockerApiFeature } from "../features/docker-api/index.js";
import type { CapabilityUsers, FeatureDefinition } from "../features/feature.js";
import { gitFeature } from "../features/git/index.js";
import { historyFeature } from "../features/history/index.js";
import { imagesFeature } from "../features/images/index.js";
import { ingressFeature } from "../features/ingress/index.js";
import { localPathsFeature } from "../features/local-paths/index.js";
import { membershipFeature } from "../features/membership/index.js";
import { MIGRATIONS, migrationsFeature, withUpgrades } from "../features/migrations/index.js";
import { namesFeature } from "../features/names/index.js";
import { networkFeature } from "../features/network/index.js";
import { operationsFeature } from "../features/operations/index.js";
import { podsFeature } from "../features/pods/index.js";
import { poolsFeature } from "../features/pools/index.js";
import { projectsFeature } from "../features/projects/index.js";
import { replacementsFeature } from "../features/replacements/index.js";
import { restartsFeature } from "../features/restarts/index.js";
import { scalingFeature } from "../features/scaling/index.js";
import { secretsFeature } from "../features/secrets/index.js";
import { spreadingFeature } from "../features/spreading/index.js";
import { standbyFeature } from "../features/standby/index.js";
import { underlayFeature } from "../features/underlay/index.js";
import { updatesFeature } from "../features/updates/index.js";
import { volumesFeature } from "../features/volumes/index.js";
import type { RecordKind } from "../state/kinds/kind.js";
import type { PlacementConstraint } from "../state/placement/placement-constraint.js";

/** All features. Their hooks and resolvers run in this order, and each sees the earlier results. */
export const FEATURES: readonly FeatureDefinition[] = [
  operationsFeature,
  membershipFeature,
  imagesFeature,
  secretsFeature,
  devicesFeature,
  volumesFeature,
  standbyFeature,
  networkFeature,
  underlayFeature,
  namesFeature,
  containerStoreFeature,
  ingressFeature,
  podsFeature,
  updatesFeature,
  poolsFeature,
  alertsFeature,
  auditFeature,
  scalingFeature,
  restartsFeature,
  spreadingFeature,
  projectsFeature,
  replacementsFeature,
  localPathsFeature,
  dataFeature,
  backupsFeature,
  deploymentsFeature,
  autoUpdatesFeature,
  gitFeature,
  historyFeature,
  dockerApiFeature,
  dashboardFeature,
  migrationsFeature,
];

/** The kinds of records that the features add. */
export const FEATURE_KINDS: Readonly<Record<string, RecordKind>> = withUpgrades(
  Object.fromEntries(FEATURES.flatMap(({ kinds = {} }) => Object.entries(kinds))),
  MIGRATIONS,
);

/** The features' additions to what workers follow. */
export const FOLLOWER_RULES: readonly FollowerRules[] = FEATURES.flatMap(
  ({ followers }) => followers ?? [],
);

/** The features' rules about where units may run. */
export const CONSTRAINTS: readonly PlacementConstraint[] = FEATURES.flatMap(
  ({ constraint }) => constraint ?? [],
);

/** The users of a capability in all features. */
export const capabilityUsers: CapabilityUsers = (capability, view) => {
  const lookups = FEATURES.flatMap(
    (feature) => feature.capabilityUsers?.[capability as Capability] ?? [],
  );
  return lookups.length > 0 ? lookups.flatMap((lookup) => lookup(view)) : undefined;
};
