/**
 * The parts that the store in `@flotilla/kv` shares with the client. This is not a public API: it
 * may change in any release, so the store depends on one exact version.
 */

// The build bundles the protobuf runtime. The store uses this copy, so a process loads only one.
export { create, fromBinary, fromJson, toBinary, toJson } from "@bufbuild/protobuf";
export { type ReflectMessage, reflect } from "@bufbuild/protobuf/reflect";
// `#gen` also resolves from the declarations in dist/, where tsc puts no generated files.
export * as authPb from "#gen/authpb/auth_pb.js";
export * as rpcPb from "#gen/etcdserverpb/rpc_pb.js";
export * as healthPb from "#gen/healthpb/health_pb.js";
export * as limitsPb from "#gen/limitspb/limits_pb.js";
export * as kvPb from "#gen/mvccpb/kv_pb.js";
export * as electionPb from "#gen/v3electionpb/v3election_pb.js";
export * as lockPb from "#gen/v3lockpb/v3lock_pb.js";
export { KV_ERRORS } from "./api/errors.js";
export { CLUSTER_ID, HAS_LEADER, TOKEN } from "./api/metadata.js";
export { TIMER_MS_MAX } from "./api/timer.js";
export type {
  AlarmAction,
  AuthAction,
  Author,
  Command,
  CommandResult,
  LeaseCheckpoint,
  PlainCommand,
  ResponseHeader,
} from "./api/types.js";
export { allowManyListeners, unlessAborted, untilAny } from "./client/abort.js";
export { type CallFailure, grpcFailure } from "./client/call-failure.js";
export { Caller } from "./client/caller.js";
export { TlsSource } from "./client/connection-tls.js";
export { type Endpoint, Endpoints } from "./client/endpoints.js";
export { type ChannelTls, GrpcChannel } from "./client/grpc-channel.js";
export { toBytes, toInterval } from "./client/keys.js";
export { Namespace } from "./client/namespace.js";
export { checkPem, readPem } from "./client/pem.js";
export * from "./client/requests.js";
export { ResponseTimes } from "./client/response-times.js";
export { WatchQueue } from "./client/watch-queue.js";
export * from "./codec/index.js";
export { readPairFields, writePairFields } from "./codec/pair.js";
export { DEPTH_MAX } from "./codec/reader.js";
export type { Writer } from "./codec/writer.js";
export {
  CALL_OPTIONS,
  DELETE_OPTIONS,
  LEASE_GRANT_OPTIONS,
  LEASE_KEEP_ALIVE_OPTIONS,
  PUT_OPTIONS,
  RANGE_OPTIONS,
  WATCH_OPTIONS,
} from "./known-options.js";
export { checkLimits } from "./limits/check-limits.js";
export { limitsOf, wireLimits } from "./limits/limits-message.js";
