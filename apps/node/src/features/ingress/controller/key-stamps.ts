import { commit } from "../../../engine/commit.js";
import type { Controller } from "../../../engine/engine.js";
import { encodeRecord, type Records } from "../../../state/records.js";
import { putOp, unchanged } from "../../../state/writes/registry.js";
import type { FeatureContext } from "../../feature.js";
import { currentKeyId, retiredKeyIds } from "../../secrets/index.js";

type StoredKey = Records["ingressSigner"]["key"];

/**
 * Updates `sealedWith` after a rotation of the cluster key. Release 0a7e35ad takes any other ID than
 * the current one for a lost key, and as the leader it would replace the ingress CA.
 */
export function keyStamps(context: Pick<FeatureContext, "store" | "keys" | "view">): Controller {
  const { keys, view } = context;
  return {
    async run(leadership) {
      const retired = retiredKeyIds(view);
      if (retired.length === 0) return undefined;
      const isOld = (holder?: { readonly key: StoredKey }): boolean =>
        retired.includes(holder?.key.sealedWith ?? "");
      const stamped = <T extends { readonly key: StoredKey }>(holder: T): T =>
        isOld(holder)
          ? { ...holder, key: { ...holder.key, sealedWith: currentKeyId(view) ?? "" } }
          : holder;
      const write = async (key: string, modRevision: number, text: string): Promise<void> => {
        const request = { compare: [unchanged(key, modRevision)], success: [putOp(key, text)] };
        await commit(context, leadership, request);
      };
      for (const [name, { value, modRevision }] of [...view.records.ingressSigner]) {
        if (!isOld(value)) continue;
        const text = encodeRecord("ingressSigner", stamped(value));
        await write(keys.of("ingressSigner", name), modRevision, text);
      }
      for (const [host, { value, modRevision }] of [...view.records.ingressCertificate]) {
        const { issued, order } = value;
        if (!isOld(issued) && !isOld(order)) continue;
        const text = encodeRecord("ingressCertificate", {
          ...value,
          ...(issued && { issued: stamped(issued) }),
          ...(order && { order: stamped(order) }),
        });
        await write(keys.of("ingressCertificate", host), modRevision, text);
        // One record a pass, so that many hosts do not delay placement. The write starts the next.
        break;
      }
      return undefined;
    },
  };
}
