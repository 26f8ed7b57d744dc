// Each clean-up decides from the view, and its evidence becomes false just before its transaction.
import { pino } from "pino";
import { expect, it } from "vitest";
import { startImageState } from "../../test/support/image-state.js";
import { ClusterRoutes } from "../features/ingress/cluster-routes.js";
import { claimsController } from "../features/ingress/controller/claims-controller.js";
import { loginController } from "../features/ingress/controller/login-controller.js";
import { revocationController } from "../features/ingress/controller/revocation-controller.js";
import { NetworkController } from "../features/network/controller/network-controller.js";
import { leftoverSweeper } from "../features/pools/controller/leftovers.js";

const ADDRESSES = { ip: "", api: "", peerUrl: "", clientUrl: "" };
const MEMBER = { ...ADDRESSES, name: "m2", role: "worker", keyFingerprint: "", joinedAt: 0 };
const PEER = { endpoint: "10.0.0.1", addresses: [], controlPorts: [], routes: [] };
const ATTACHMENT = {
  address: "10.1.0.2",
  networks: [],
  names: [],
  links: [],
  ports: [],
  healthy: true,
};

const CLEAN_UPS = {
  "a login": {
    create: loginController,
    leftover: ["ingressLogin", "a", { secret: "users" }],
    owner: ["unit", "a.service"],
  },
  "a revocation": {
    create: revocationController,
    leftover: ["ingressRevocation", "a", { host: "a.test" }],
    owner: ["project", "shop"],
  },
  "the copy of a unit's claims": {
    create: claimsController,
    leftover: ["ingressClaims", "a.service", { claims: [] }],
    owner: ["unit", "a.service"],
  },
  "a pool's member": {
    create: (options) => leftoverSweeper(options, 0),
    leftover: ["member", "m2", { ...MEMBER, removedAt: 1, poolMachine: "p-1" }],
    owner: ["poolMachine", "p-1"],
  },
  "an attachment": {
    create: (options) => new NetworkController(options),
    leftover: ["attachment", "a.service/m2", ATTACHMENT],
    owner: ["machine", "m2"],
  },
};

it.each(Object.entries(CLEAN_UPS))(
  "deletes %s only if its owner is still absent in the store",
  async (_, { create, leftover: [kind, name, value], owner }) => {
    const state = await startImageState("m1");
    const { store, keys, view, models, put } = state;
    const leadership = (await store.put(keys.engine, "m1")).revision;
    await put("networkPeer", "m1", PEER);
    await put(kind, name, value);
    const options = {
      ...state,
      routes: new ClusterRoutes(view, models),
      planner: { slowMachines: () => [] },
      log: pino({ level: "silent" }),
    };
    const ownerKey = keys.of(...owner);
    const late = { txn: (request) => store.put(ownerKey, "{").then(() => store.txn(request)) };

    await create({ ...options, store: late }).run(leadership);
    expect(view.lookup(kind, name).type).toBe("present");

    await view.reaches((await store.delete(ownerKey)).revision);
    await create(options).run(leadership);
    expect(view.lookup(kind, name).type).toBe("absent");
  },
);
