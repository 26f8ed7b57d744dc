import { startStore } from "@flotilla/kv";
import { expect, it, onTestFinished } from "vitest";
import { registryKeys } from "../../../state/keys.js";
import { ClusterView } from "../../../state/view/cluster-view.js";
import { SECRET_KINDS } from "../../secrets/records.js";
import { CertificateStore } from "../certificates/certificate-store.js";
import { INGRESS_KINDS } from "../records.js";
import { keyStamps } from "./key-stamps.js";

const keys = registryKeys("/flotilla/", { ...SECRET_KINDS, ...INGRESS_KINDS });

it("keeps the ingress CA through a rotation of the cluster key, and names the new key", async () => {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  const setKey = async (record) =>
    view.reaches(
      (await store.put(keys.of("secretKey", "current"), JSON.stringify(record))).revision,
    );
  const sealer = { seal: async (_, value) => value };
  const read = async () => Buffer.from("key");
  const certificates = new CertificateStore({ store, keys, view, sealer, read });
  const ca = async (name) =>
    (await certificates.signer("ca", async () => ({ key: "key", public: name }))).public;

  await setKey({ id: "old" });
  expect(await ca("first")).toBe("first");
  await setKey({ id: "new", retired: ["old"] });
  expect(await ca("second")).toBe("first");
  await keyStamps({ store, keys, view }).run((await store.put(keys.engine, "m1")).revision);
  expect(view.records.ingressSigner.get("ca").value.key.sealedWith).toBe("new");
});
