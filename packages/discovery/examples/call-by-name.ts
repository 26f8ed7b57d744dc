import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { register } from "@flotilla/discovery";
import { createServiceDispatcher } from "@flotilla/discovery/undici";
import { connect } from "@flotilla/kv-client";

const store = connect({ endpoints: process.argv.slice(2) }); // such as http://10.0.0.1:2379

// The service:
const server = createServer((_, response) => response.end("no orders")).listen(0, "127.0.0.1");
await once(server, "listening");
const { port } = server.address() as AddressInfo;
const web = await register(store, { service: "web", id: "n1", host: "127.0.0.1", port });

// Its caller, usually in another process:
const dispatcher = createServiceDispatcher(store);
const response = await fetch("http://web.flotilla.internal/orders", { dispatcher });
console.log(await response.text());

await dispatcher.close();
await web.deregister();
await store.close();
server.close();
