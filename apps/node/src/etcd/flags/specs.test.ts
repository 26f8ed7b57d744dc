import { expect, test } from "vitest";
import { GATEWAY_FLAGS, parseGateway } from "../gateway.js";
import { PROXY_FLAGS, parseProxy, proxyHelp } from "../grpc-proxy.js";
import { helpText } from "./help.js";
import type { FlagSpec } from "./spec.js";
import { specOf } from "./specs.js";

/** Names of the flags that etcd 3.4, 3.5 and 3.6 define (etcdmain/config.go, embed/config.go), alphas included. */
const ETCD_FLAGS = `
advertise-client-urls auth-token auth-token-ttl auto-compaction-mode auto-compaction-retention
auto-tls backend-batch-interval backend-batch-limit backend-bbolt-freelist-type bcrypt-cost
bootstrap-defrag-threshold-megabytes cert-file cipher-suites client-cert-allowed-hostname
client-cert-auth client-cert-file client-crl-file client-key-file compact-hash-check-time
compaction-batch-limit compaction-sleep-interval config-file corrupt-check-time cors data-dir
debug discovery discovery-cacert discovery-cert discovery-dial-timeout discovery-endpoints
discovery-fallback discovery-insecure-skip-tls-verify discovery-insecure-transport
discovery-keepalive-time discovery-keepalive-timeout discovery-key discovery-password
discovery-proxy discovery-request-timeout discovery-srv discovery-srv-name discovery-token
discovery-user distributed-tracing-address distributed-tracing-instance-id
distributed-tracing-sampling-rate distributed-tracing-service-name downgrade-check-time
election-timeout enable-distributed-tracing enable-grpc-gateway enable-log-rotation enable-pprof
enable-v2 experimental-backend-bbolt-freelist-type
experimental-bootstrap-defrag-threshold-megabytes experimental-compact-hash-check-enabled
experimental-compact-hash-check-time experimental-compaction-batch-limit
experimental-compaction-sleep-interval experimental-corrupt-check-time
experimental-distributed-tracing-address experimental-distributed-tracing-instance-id
experimental-distributed-tracing-sampling-rate experimental-distributed-tracing-service-name
experimental-downgrade-check-time experimental-enable-distributed-tracing
experimental-enable-lease-checkpoint experimental-enable-lease-checkpoint-persist
experimental-enable-v2v3 experimental-initial-corrupt-check experimental-max-learners
experimental-memory-mlock experimental-peer-skip-client-san-verification
experimental-set-member-localaddr experimental-snapshot-catchup-entries
experimental-stop-grpc-service-on-defrag experimental-txn-mode-write-with-shared-buffer
experimental-wait-cluster-ready-timeout experimental-warning-apply-duration
experimental-warning-unary-request-duration experimental-watch-progress-notify-interval
feature-gates force-new-cluster grpc-keepalive-interval grpc-keepalive-min-time
grpc-keepalive-timeout heartbeat-interval host-whitelist initial-advertise-peer-urls
initial-cluster initial-cluster-state initial-cluster-token initial-election-tick-advance key-file
listen-client-http-urls listen-client-urls listen-metrics-urls listen-peer-urls log-format
log-level log-output log-outputs log-package-levels log-rotation-config-json logger
max-concurrent-streams max-learners max-request-bytes max-snapshots max-txn-ops max-wals
memory-mlock metrics name next-cluster-version-compatible peer-auto-tls peer-cert-allowed-cn
peer-cert-allowed-hostname peer-cert-file peer-client-cert-auth peer-client-cert-file
peer-client-key-file peer-crl-file peer-key-file peer-skip-client-san-verification
peer-trusted-ca-file pre-vote proxy proxy-dial-timeout proxy-failure-wait proxy-read-timeout
proxy-refresh-interval proxy-write-timeout quota-backend-bytes raft-read-timeout
raft-write-timeout self-signed-cert-validity snapshot-catchup-entries snapshot-count
socket-reuse-address socket-reuse-port strict-reconfig-check tls-max-version tls-min-version
trusted-ca-file unsafe-no-fsync v2-deprecation version wal-dir warning-apply-duration
warning-unary-request-duration watch-progress-notify-interval
`;

/** Of `etcd grpc-proxy start` (etcdmain/grpc_proxy.go). */
const ETCD_PROXY_FLAGS = `
advertise-client-url auto-tls cacert cert cert-file client-crl-file data-dir debug
dial-keepalive-time dial-keepalive-timeout discovery-srv discovery-srv-name enable-pprof endpoints
endpoints-auto-sync-interval experimental-enable-grpc-logging experimental-leasing-prefix
experimental-serializable-ordering grpc-keepalive-interval grpc-keepalive-min-time
grpc-keepalive-timeout insecure-discovery insecure-skip-tls-verify key key-file listen-addr
listen-cipher-suites max-concurrent-streams max-recv-bytes max-send-bytes metrics-addr namespace
permit-without-stream resolver-prefix resolver-ttl self-signed-cert-validity tls-max-version
tls-min-version trusted-ca-file
`;

/** Of `etcd gateway start` (etcdmain/gateway.go). */
const ETCD_GATEWAY_FLAGS = `
discovery-srv discovery-srv-name endpoints insecure-discovery listen-addr retry-delay trusted-ca-file
`;

const namesIn = (text: string): readonly string[] => text.trim().split(/\s+/);

test.each(namesIn(ETCD_FLAGS))(
  "--%s is supported, ignored or refused, and appears in the help",
  (name) => {
    const spec = specOf(name);
    expect(spec?.help).toMatch(/\S/);
    expect(helpText("etcd")).toContain(`  --${name}`);
  },
);

test("the flags of grpc-proxy and gateway are etcd's", () => {
  expect(Object.keys(PROXY_FLAGS).sort()).toEqual(namesIn(ETCD_PROXY_FLAGS));
  expect(Object.keys(GATEWAY_FLAGS).sort()).toEqual(namesIn(ETCD_GATEWAY_FLAGS));
  for (const name of namesIn(ETCD_PROXY_FLAGS)) expect(proxyHelp("etcd")).toContain(`  --${name} `);
});

test("reports their ignored flags too", () => {
  const ignoredOf = (specs: Readonly<Record<string, FlagSpec>>) =>
    Object.entries(specs).filter(([, { taken }]) => taken === "ignored");
  const given = (specs: Readonly<Record<string, FlagSpec>>): readonly string[] =>
    ignoredOf(specs).map(([name, { kind }]) => `--${name}=${kind === "duration" ? "1m" : "1"}`);
  const notes = (specs: Readonly<Record<string, FlagSpec>>): Readonly<Record<string, string>> =>
    Object.fromEntries(ignoredOf(specs).map(([name, { help }]) => [name, help]));
  expect(parseProxy(["start", ...given(PROXY_FLAGS)]).ignored).toEqual(notes(PROXY_FLAGS));
  expect(parseGateway(["start", ...given(GATEWAY_FLAGS)]).ignored).toEqual(notes(GATEWAY_FLAGS));
});
