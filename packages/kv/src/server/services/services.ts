import type { Authorizer } from "../../access/types.js";
import type { TokenProvider } from "../../auth/token-provider.js";
import type { Backend } from "../backend.js";
import { AuthService } from "./auth-service.js";
import { ClusterService, type PromotionPort } from "./cluster-service.js";
import { KvService } from "./kv-service.js";
import type { LeaderPort } from "./lease-service.js";
import { LeaseService } from "./lease-service.js";
import { LimitService } from "./limit-service.js";
import { MaintenanceService } from "./maintenance-service.js";

/** The services of one member. */
export interface Services {
  readonly kv: KvService;
  readonly lease: LeaseService;
  readonly cluster: ClusterService;
  readonly maintenance: MaintenanceService;
  readonly auth: AuthService;
  readonly limits: LimitService;
}

/** Creates the services, which all protocol bindings and the embedding process share. */
export function createServices(
  backend: Backend,
  leader: LeaderPort & PromotionPort,
  tokens: TokenProvider,
  bcryptCost: number,
  authorizer?: Authorizer,
): Services {
  return {
    kv: new KvService(backend, authorizer),
    lease: new LeaseService(backend, leader),
    cluster: new ClusterService(backend, leader),
    maintenance: new MaintenanceService(backend),
    auth: new AuthService(backend, tokens, bcryptCost),
    limits: new LimitService(backend),
  };
}
