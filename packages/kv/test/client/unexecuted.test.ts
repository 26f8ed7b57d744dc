import { once } from "node:events";
import { constants, createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, createServer } from "node:net";
import { type CallFailure, GrpcChannel, grpcFailure } from "@flotilla/kv-client/internal";
import { status } from "@grpc/grpc-js";
import { expect, it } from "vitest";

const PUT = "/etcdserverpb.KV/Put";

async function failureAt(port: number, timeoutMs = 60_000): Promise<CallFailure> {
  // By its name, so that there is a resolution that takes time.
  const channel = new GrpcChannel(`localhost:${port}`);
  try {
    return await channel.unary(PUT, Buffer.alloc(0), { timeoutMs }).then(
      () => Promise.reject(new Error("nobody answers here")),
      (failure: CallFailure) => failure,
    );
  } finally {
    channel.close();
  }
}

it("treats a sent but unanswered call as possibly executed", async () => {
  let calls = 0;
  const server = createHttp2Server().on("stream", () => calls++);
  await once(server.listen(0, "localhost"), "listening");
  const { port } = server.address() as AddressInfo;
  // Where this process stood still it was not even sent.
  await expect
    .poll(() => failureAt(port, 500))
    .toMatchObject({ unexecuted: false, error: { code: "timeout" } });
  expect(calls).toBeGreaterThan(0);
  server.close();
});

it("treats a call refused with REFUSED_STREAM as not executed", async () => {
  const server = createHttp2Server().on("stream", (stream) => {
    stream.on("error", () => {}).close(constants.NGHTTP2_REFUSED_STREAM);
  });
  await once(server.listen(0, "localhost"), "listening");
  const { port } = server.address() as AddressInfo;
  expect(await failureAt(port)).toMatchObject({ unexecuted: true, endpointDown: true });
  server.close();
});

it("treats a call that could not connect as not executed", async () => {
  const server = createServer();
  await once(server.listen(0, "localhost"), "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  expect(await failureAt(port)).toMatchObject({ unexecuted: true, endpointDown: true });
});

it("treats a server-side deadline error as a timeout that may have been executed", () => {
  const failure = { code: status.UNKNOWN, details: "context deadline exceeded" };
  expect(grpcFailure(failure, "h:1")).toMatchObject({
    error: { code: "timeout" },
    unexecuted: false,
    endpointDown: true,
    permanent: false,
  });
});
