import { expect, it, vi } from "vitest";
import { contextOf } from "../../../test/context.js";
import { create } from "./networks.js";

const none = async () => [];

async function created(option: string): Promise<boolean> {
  const set = vi.fn(async () => undefined);
  const { context } = contextOf({
    units: none,
    states: none,
    network: async () => ({}),
    projects: { list: none },
    secrets: { set, list: none },
  });
  const opt = [`com.docker.network.bridge.${option}`];
  await create({ context }, ["inner"], { opt }).catch((error) => {
    expect(error).toMatchObject({ consequences: [{ name: "ignored-restriction:inner" }] });
  });
  return set.mock.calls.length > 0;
}

it.each(["enable_icc=false", "enable_ip_masquerade=0", "host_binding_ipv4=127.0.0.1"])(
  "creates no network that would lack the restriction %s",
  async (option) => expect(await created(option)).toBe(false),
);

it.each(["enable_icc=true", "enable_ip_masquerade=1", "host_binding_ipv4=0.0.0.0", "name=br0"])(
  "creates a network with %s, which restricts nothing",
  async (option) => expect(await created(option)).toBe(true),
);
