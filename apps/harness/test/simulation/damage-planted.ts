// The records that the damage step writes into the store itself, for the kinds that its cluster lacks.

/** A valid record: its kind, name and value. */
export type Dependant = readonly [kind: string, name: string, value: object];

/** An unreadable record. Its name is that of an object in the scenario, if the kind allows it. */
export interface Planted {
  readonly name: string;
  /** Records that a clean-up could take for leftovers if this one were absent. */
  readonly dependants?: readonly Dependant[];
}

/** Stands for the ID of the first machine in a name. */
export const MACHINE = "MACHINE";
const GONE = "0".repeat(32);
const RELEASE = "1".repeat(32);
const DIGEST = `sha256:${"2".repeat(64)}`;
const ADDRESS = "10.77.0.50";

const removedMember = {
  name: "pool-1",
  role: "worker",
  keyFingerprint: "",
  ip: "10.77.0.9",
  api: "",
  peerUrl: "",
  clientUrl: "",
  joinedAt: 1,
  removed: true,
  removedAt: 2,
  poolMachine: "pool-1",
};
const poolMachine = {
  pool: "pool",
  request: "1",
  generation: "1",
  token: "",
  requestedAt: 1,
  state: "ready",
  reason: "",
  since: 1,
};
const release = {
  id: RELEASE,
  version: "99.0.0",
  readsFormat: 1,
  architecture: "amd64",
  kind: "bundle",
  size: 1,
  key: "1",
  publishedAt: 1,
  origin: "upload",
};
const peer = { endpoint: "10.77.0.9", addresses: [], controlPorts: [], routes: [] };

/** By kind. For a new kind, add a step to the scenario if you can, and otherwise an entry here. */
export const PLANTED: Readonly<Record<string, Planted>> = {
  // These have dependants, which are planted too.
  member: {
    name: GONE,
    dependants: [
      ["networkPeer", GONE, peer],
      ["override", GONE, { metadata: {} }],
      ["imageCopy", `${DIGEST}/${GONE}`, {}],
      ["secretRecipient", GONE, { publicKey: "" }],
    ],
  },
  poolMachine: {
    name: "pool-1",
    dependants: [
      ["member", GONE, removedMember],
      ["override", GONE, { metadata: {} }],
    ],
  },
  pool: {
    name: "pool",
    dependants: [
      ["poolStatus", "pool", {}],
      ["poolMachine", "pool-1", poolMachine],
    ],
  },
  authority: {
    name: "current",
    dependants: [["authorityReport", GONE, { generation: 2, step: "trust" }]],
  },
  alertReceiver: { name: "ops", dependants: [["alertState", "ops", { tracked: [] }]] },
  ingressSigner: { name: "ca", dependants: [["ingressCertificate", "old.example.com", {}]] },
  trustKey: {
    name: "registry.lab/1",
    dependants: [["signature", `${DIGEST}/1`, { format: "verified" }]],
  },
  update: { name: "latest", dependants: [["release", RELEASE, release]] },

  // These are alone, or only the scenario's own objects depend on them.
  failure: { name: "yearly.service" },
  departure: { name: "sticky.service" },
  replacement: { name: `worker@1.service/${MACHINE}` },
  replacementRequest: { name: `worker@1.service/${MACHINE}` },
  extraInstance: { name: "worker@.service" },
  trial: { name: "restore" },
  volumeMove: { name: "1" },
  queued: { name: "shop/1" },
  backupOperation: { name: "restore" },
  client: { name: "1" },
  authorityReport: { name: MACHINE },
  secretRecipient: { name: GONE },
  standbyReport: { name: MACHINE },
  volumeLease: { name: `running/${MACHINE}` },
  ingressRevocation: { name: "1" },
  ingressClosure: { name: "shop-web@.service" },
  ingressCertificate: { name: "shop.example.com" },
  ingressAddress: { name: ADDRESS },
  ingressHolder: { name: `${ADDRESS}/${MACHINE}` },
  ingressCandidate: { name: MACHINE },
  registryCa: { name: "registry.lab:5000" },
  signature: { name: `${DIGEST}/1` },
  release: { name: RELEASE },
  updateReport: { name: MACHINE },
  updateChannel: { name: "stable" },
  storedFormat: { name: "latest" },
  poolStatus: { name: "pool" },
  alertState: { name: "ops" },
  networkAddress: { name: "spare/sticky.service" },
  keptIdentity: { name: "sticky.service" },
  localPaths: { name: `shop/${MACHINE}` },
  dataPlaces: { name: MACHINE },
  dockerGrant: { name: "shop/web" },
  dashboardProxy: { name: "cluster" },
  announcement: { name: "1" },
  acceptedFinding: { name: "1" },
  writtenUpload: { name: `spare/${MACHINE}` },
  backupRestores: { name: "latest" },
  restoreOutcome: { name: "1" },
  markedDown: { name: GONE },
};
