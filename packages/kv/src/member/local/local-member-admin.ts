import type { ClusterService } from "../../server/services/cluster-service.js";
import type { MemberAdmin } from "../member-admin.js";

/** Exposes a member's Cluster service to its own process. */
export function localMemberAdmin(service: ClusterService): MemberAdmin {
  return {
    list: async (options) => ({
      members: await service.list(options?.serializable !== true, options),
    }),
    add: async (peerUrls, options) =>
      (await service.add(peerUrls, options?.learner === true, options)).member,
    promote: async (id, options) => void (await service.promote(id, options)),
    remove: async (id, options) => void (await service.remove(id, options)),
    update: async (id, peerUrls, options) => void (await service.update(id, peerUrls, options)),
  };
}
