import { deploymentClaims } from "./001-deployment-claims.js";
import { projectSettings } from "./002-project-settings.js";
import { ingressGuard } from "./003-ingress-guard.js";
import type { Migration } from "./migration.js";

/** All migrations, in order. Stores record their numbers, so only append to this list. */
export const MIGRATIONS: readonly Migration[] = [deploymentClaims, projectSettings, ingressGuard];
