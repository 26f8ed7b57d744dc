import { freePorts } from "@flotilla/test-support";
import { expect, test } from "vitest";
import { connect } from "../src/client/index.js";
import { type StoreMember, startStore } from "../src/index.js";
import { RaftMeters } from "../src/server/metrics/raft-meters.js";
import { startCluster } from "./support/cluster.js";

test("metrics under etcd's names, with calls counted by how they ended", async () => {
  await using store = await startStore({ apiVersion: "3.4.23" });
  const [url = ""] = store.clientUrls;
  await using client = connect({ endpoints: [url] });
  await client.put("a", "1");
  await client.put("b", "1");
  await client.delete("b");
  await expect(client.leaseRevoke(9n)).rejects.toMatchObject({ code: "lease-not-found" });
  const ending = new AbortController();
  for await (const _ of client.watch("a", { startRevision: 1, signal: ending.signal })) {
    ending.abort();
  }
  const read = async (): Promise<string> => await (await fetch(`${url}/metrics`)).text();
  const watched =
    'grpc_server_handled_total{grpc_code="Canceled",grpc_method="Watch",' +
    'grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 1';
  await expect.poll(read).toContain(watched);
  const text = await read();
  for (const line of [
    'etcd_server_version{server_version="3.4.23"} 1',
    'etcd_cluster_version{cluster_version="3.4"} 1',
    "etcd_server_has_leader 1",
    "etcd_mvcc_put_total 2",
    "etcd_mvcc_delete_total 1",
    "etcd_debugging_mvcc_keys_total 1",
    'grpc_server_handled_total{grpc_code="OK",grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 2',
    'grpc_server_handled_total{grpc_code="NotFound",grpc_method="LeaseRevoke",grpc_service="etcdserverpb.Lease",grpc_type="unary"} 1',
    'grpc_server_handling_seconds_count{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 2',
    'grpc_server_handling_seconds_bucket{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary",le="+Inf"} 2',
    'grpc_server_started_total{grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 1',
    "etcd_server_leader_changes_seen_total 1",
    "etcd_server_proposals_pending 0",
    // Dashboards take what was handled from what was started.
    'grpc_server_handled_total{grpc_code="OK",grpc_method="Watch",grpc_service="etcdserverpb.Watch",grpc_type="bidi_stream"} 0',
    "# TYPE etcd_disk_backend_commit_duration_seconds histogram",
    "# TYPE etcd_disk_wal_fsync_duration_seconds histogram",
    "# TYPE etcd_disk_wal_write_bytes_total gauge",
    "# TYPE etcd_server_slow_apply_total counter",
  ]) {
    expect(text.split("\n")).toContain(line);
  }
  for (const name of [
    "etcd_network_client_grpc_received_bytes_total",
    "etcd_network_client_grpc_sent_bytes_total",
    "process_cpu_seconds_total",
    "process_open_fds",
    "process_max_fds",
  ]) {
    expect(Number(new RegExp(`^${name} (.*)$`, "m").exec(text)?.[1])).toBeGreaterThan(0);
  }
  expect((await client.status(url)).version).toBe("3.4.23");
  const versions = await (await fetch(`${url}/version`)).json();
  expect(versions).toEqual({ etcdserver: "3.4.23", etcdcluster: "3.4.0" });
});

test("what took more than 100 ms to apply is slow, as with etcd", () => {
  const meters = new RaftMeters();
  for (const seconds of [0.02, 0.1, 0.3]) meters.observe("apply_seconds", seconds);
  expect(meters.slowApplies).toBe(1);
});

test("metrics and health also on an address of their own, without the store", async () => {
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  await using _ = await startStore({ clientTls: "auto", listenMetricsUrls: [url] });
  expect(await (await fetch(`${url}/health`)).json()).toEqual({ health: "true" });
  expect(await (await fetch(`${url}/metrics`)).text()).toContain("etcd_server_has_leader 1");
  const range = await fetch(`${url}/v3/kv/range`, { method: "POST", body: "{}" });
  expect(range.status).toBe(405);
});

test("ranges, transactions and leases are counted, also within transactions", async () => {
  await using store = await startStore();
  const { local } = store;
  await local.put("a", "1");
  await local.get("a");
  await local.range("a", { prefix: true });
  const key = Buffer.from("a");
  const get = { type: "range", request: { key } } as const;
  await local.txn({ compare: [], success: [get], failure: [] });
  await local.txn({
    compare: [],
    success: [get, { type: "delete", request: { key } }],
    failure: [],
  });
  const lease = await local.leaseGrant(60);
  await local.leaseGrant(60);
  await local.leaseKeepAlive(lease.id);
  await local.leaseRevoke(lease.id);
  const lines = (await (await fetch(`${store.clientUrls[0]}/metrics`)).text()).split("\n");
  for (const line of [
    "etcd_mvcc_range_total 4",
    "etcd_mvcc_txn_total 1",
    "etcd_debugging_lease_granted_total 2",
    "etcd_debugging_lease_renewed_total 1",
    "etcd_debugging_lease_revoked_total 1",
  ]) {
    expect(lines).toContain(line);
  }
});

test("each member tells whom it knows, and to whom it has a connection", async () => {
  await using cluster = await startCluster(3);
  const [first, second, third] = cluster.members as [StoreMember, StoreMember, StoreMember];
  const reported = async (): Promise<readonly string[]> => {
    const text = await (await fetch(`${first.clientUrls[0]}/metrics`)).text();
    return text.split("\n").filter((line) => /^etcd_network_\w+_peers/.test(line));
  };
  const peer = (what: string, remote: StoreMember, value: number): string => {
    const [local, id] = [first, remote].map(({ memberId }) => memberId.toString(16));
    return `etcd_network_${what}_peers{Local="${local}",Remote="${id}"} ${value}`;
  };
  const known = [peer("known", second, 1), peer("known", third, 1)];
  const all = [...known, peer("active", second, 1), peer("active", third, 1)];
  await expect.poll(reported).toEqual(expect.arrayContaining(all));
  await third.stop();
  const left = [...known, peer("active", second, 1), peer("active", third, 0)];
  await expect.poll(reported).toEqual(expect.arrayContaining(left));
});
