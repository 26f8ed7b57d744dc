import type { Buffer } from "node:buffer";
import { Server, ServerCredentials, type ServerDuplexStream } from "@grpc/grpc-js";

const identity = (bytes: Buffer): Buffer => bytes;

/** A gRPC server with a single method that says what no server of a store does. */
export async function startMalformedServer(
  path: string,
  type: "bidi" | "serverStream",
  handle: (call: ServerDuplexStream<Buffer, Buffer>) => void,
): Promise<{ readonly url: string } & AsyncDisposable> {
  const server = new Server();
  server.register(path, handle, identity, identity, type);
  const port = await new Promise<number>((resolve, reject) => {
    server.bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (error, bound) => {
      if (error === null) resolve(bound);
      else reject(error);
    });
  });
  return {
    url: `http://127.0.0.1:${port}`,
    async [Symbol.asyncDispose]() {
      server.forceShutdown();
    },
  };
}
