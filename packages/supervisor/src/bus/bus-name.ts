import { existsSync } from "node:fs";
import type { Message } from "dbus-native";
import { loadDbusLibrary } from "./library.js";

const BUS = "org.freedesktop.DBus";
const DEFAULT_ADDRESS = "unix:path=/run/dbus/system_bus_socket";
const CALL_TIMEOUT_MS = 20_000;

/** A watch on the ownership of a D-Bus name. */
export interface BusName {
  close(): void;
}

/** Returns the system bus address from the standard D-Bus variable, or the default. */
export function systemBusAddress(
  environment: Readonly<Record<string, string | undefined>>,
): string {
  return environment["DBUS_SYSTEM_BUS_ADDRESS"] ?? DEFAULT_ADDRESS;
}

/**
 * Reports whether a name has an owner, initially and on each change. Rejects if there is no bus. If
 * the bus disconnects later, `onLost` is called and the last report stays in effect.
 */
export async function watchBusName(
  address: string,
  name: string,
  onOwned: (owned: boolean) => void,
  onLost: () => void,
): Promise<BusName> {
  const [, socket] = /^unix:path=([^,;]+)/.exec(address) ?? [];
  if (socket !== undefined && !existsSync(socket)) {
    throw new Error(`there is no D-Bus at ${socket}, which Type=dbus needs`);
  }
  const { createClient } = await loadDbusLibrary();
  const client = createClient({
    busAddress: address,
    plainValues: true,
    timeout: CALL_TIMEOUT_MS,
  });
  let closed = false;
  const close = (): void => {
    closed = true;
    void client.close().catch(() => {});
  };
  const lost = new Promise<never>((_, reject) => {
    client.connection.on("error", reject);
    client.connection.on("close", () => reject(new Error("the bus closed the connection")));
  });
  client.connection.on("message", ({ member, body = [] }: Message) => {
    const [changed, , owner] = body;
    if (member === "NameOwnerChanged" && changed === name && !closed) onOwned(owner !== "");
  });
  const rule = `type='signal',sender='${BUS}',member='NameOwnerChanged',arg0='${name}'`;
  const asked = client.addMatch(rule).then(() =>
    client.invoke<boolean>({
      destination: BUS,
      path: "/org/freedesktop/DBus",
      interface: BUS,
      member: "NameHasOwner",
      signature: "s",
      body: [name],
    }),
  );
  try {
    if (await Promise.race([asked, lost])) onOwned(true);
  } catch (error) {
    close();
    const why = error instanceof Error ? error.message : String(error);
    throw new Error(`cannot query D-Bus at ${address} for ${name}: ${why}`, { cause: error });
  }
  lost.catch(() => {
    if (!closed) onLost();
  });
  return { close };
}
