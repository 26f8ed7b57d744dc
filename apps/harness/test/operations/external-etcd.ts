import { connect } from "@flotilla/kv/client";
import { DEBIAN_ETCD, EtcdCluster, FlotillaCluster } from "../../src/index.js";
import { temporaryDirectory, untilFinished } from "../support.js";
import { storeOf } from "./support.js";

export const SLEEP = "[Service]\nExecStart=/bin/sleep 1000\n";
export const web = (port: number) =>
  ({ content: `${SLEEP}[X-Flotilla]\nService=web\nPort=${port}\n`, desired: "launched" }) as const;

export async function startEtcd(flags: string[] = [], members = 1) {
  const options = { directory: temporaryDirectory(), members, flags };
  const etcd = untilFinished(await EtcdCluster.start({ ...options, command: [DEBIAN_ETCD] }));
  return { etcd, kv: untilFinished(connect({ endpoints: etcd.endpoints, timeoutMs: 60_000 })) };
}

export async function startMachine(etcd: EtcdCluster, ...flags: string[]) {
  const options = { directory: temporaryDirectory(), members: 1, store: storeOf(etcd), flags };
  return untilFinished(await FlotillaCluster.start(options)).members[0]!;
}

export const portsOf = async ({ api }) =>
  (await api.service("web")).endpoints.map(({ port }) => port);
