export { freePorts, isFree, PATIENCE, type WaitOptions, waitFor } from "@flotilla/test-support";
export { EtcdCluster, type EtcdClusterOptions, type EtcdMember } from "./cluster/etcd-cluster.js";
export { DEBIAN_ETCD, ETCD, FLOTILLA, FLOTILLAD } from "./cluster/executables.js";
export {
  FlotillaCluster,
  type FlotillaClusterOptions,
  Member,
  type MemberPorts,
} from "./cluster/flotilla-cluster.js";
export { type Exit, RealProcess, type RealProcessOptions } from "./process/real-process.js";
