import { expect, test } from "vitest";
import type { Backend } from "../../server/backend.js";
import { encodeAttributes, publicId } from "../../server/member-record.js";
import type { ClusterService } from "../../server/services/cluster-service.js";
import { AutoPromotion } from "./auto-promotion.js";

test("a learner that is not ready does not block the promotion of others", async () => {
  const context = encodeAttributes({ name: "started", peerUrls: [], clientUrls: [] });
  const members = [1, 2, 3].map((id) => ({ id, address: "", context, learner: id > 1 }));
  const asked: bigint[] = [];
  const cluster = {
    promote: async (id: bigint) => {
      asked.push(id);
      if (id === publicId(2)) throw new Error("not in sync");
    },
  };
  const backend = { log: { isLeader: true, members: () => members } };
  const promotion = new AutoPromotion(
    backend as unknown as Backend,
    cluster as unknown as ClusterService,
  );
  promotion.stop();
  await promotion.check();
  expect(asked).toEqual([publicId(2), publicId(3)]);
});
