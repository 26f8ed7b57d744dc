import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { endianness, networkInterfaces } from "node:os";
import { expect, it, onTestFinished } from "vitest";
import { LocalCallers } from "./local-callers.js";
import { findSocket } from "./socket-table.js";

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === "::1"),
);

async function connection(listen: string, dial: string): Promise<[near: Socket, far: Socket]> {
  const server = createServer({ allowHalfOpen: true }).listen(0, listen);
  await once(server, "listening");
  const far = connect((server.address() as AddressInfo).port, dial);
  const [[near]] = await Promise.all([once(server, "connection"), once(far, "connect")]);
  onTestFinished(() => {
    near.destroy();
    far.destroy();
    server.close();
  });
  return [near, far];
}

it.for([
  ["127.0.0.1", "127.0.0.1"],
  ["127.0.0.1", "::ffff:127.0.0.1"],
  ["::ffff:127.0.0.1", "127.0.0.1"],
  ["::1", "::1"],
] as const)("trusts its own user on %s from %s", async ([listen, dial], { skip }) => {
  skip(!hasIpv6 && `${listen}${dial}`.includes(":"));
  const [near] = await connection(listen, dial);
  expect(await new LocalCallers().identify(near)).toMatchObject({ trusted: true });
});

it("does not trust a connection whose process has closed it", async () => {
  const [near, far] = await connection("127.0.0.1", "127.0.0.1");
  await once(far.destroy(), "close");
  expect(await new LocalCallers().identify(near)).toMatchObject({ trusted: false });
});

it.skipIf(endianness() !== "LE")("takes no owner from a closed socket, which shows uid 0", () => {
  const row = (uid: number, inode: number) =>
    `   1: 0100007F:C000 0100007F:094B 05 00000000:00000000 00:00000000 00000000 ${uid}        0 ${inode} 1\n`;
  const [client, server] = [0xc000, 2379].map((port) => ({ address: "127.0.0.1", port }));
  expect(findSocket(row(0, 0), client!, server!)).toBeUndefined();
  expect(findSocket(row(0, 0) + row(65534, 7), client!, server!)).toEqual({
    uid: 65534,
    inode: "7",
  });
  expect(findSocket(row(0, 7), server!, client!)).toBeUndefined();
});
