import { expect, it, onTestFinished, vi } from "vitest";
import { defaultRouteInterface } from "./network.js";
import { changedOptions, nameOfHost } from "./options.js";
import { serviceUnit } from "./service.js";

it("finds the default route with the lowest metric", () => {
  const table = `Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask
docker0\t000011AC\t00000000\t0001\t0\t0\t0\t0000FFFF
tun0\t00000000\t0100080A\t0003\t0\t0\t0\t00000080
wlan0\t00000000\t0100A8C0\t0003\t0\t0\t600\t00000000
eth0\t00000000\t0100000A\t0003\t0\t0\t100\t00000000
`;
  expect([defaultRouteInterface(table), defaultRouteInterface("")]).toEqual(["eth0", undefined]);
});

it("makes a machine name of any host name", () => {
  expect(["web-1.example", "(none)", ""].map(nameOfHost)).toEqual([
    "web-1.example",
    "none-",
    "machine",
  ]);
});

it("keeps paths literal in the service unit", () => {
  const unit = serviceUnit(["/my node", '/a"b\\$HOME %H\nUser=x'], "/bin:/50%", "/a\nUser=x");
  expect(unit).not.toContain("\nUser=x");
  expect(unit).toContain('\nExecStart="/my node" "/a\\"b\\\\$$HOME %%H\\nUser=x"\n');
  expect(unit).toContain('\nEnvironment="PATH=/bin:/50%%"\n');
});

it.each([
  ["127.0.0.2", "127.0.0.2", []],
  // No interface has this documentation address, so binding it would fail at the next start.
  [
    "203.0.113.77",
    "0.0.0.0",
    [expect.stringContaining("no interface has the address 203.0.113.77")],
  ],
])("moves listeners to a host that it can bind for --public-ip %s", async (ip, host, warnings) => {
  const write = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => write.mockRestore());
  const saved = {
    "public-ip": "127.0.0.1",
    "listen-api": "127.0.0.1:49153",
    "listen-peer": "127.0.0.1:2380",
    "listen-client": "0.0.0.0:2379",
  };
  expect(await changedOptions(saved, { "public-ip": ip })).toEqual({
    "public-ip": ip,
    "listen-api": `${host}:49153`,
    "listen-peer": `${host}:2380`,
  });
  expect(write.mock.calls.map(([text]) => text)).toEqual(warnings);
});

it("does not start the service with an emptied data directory", () => {
  const unit = serviceUnit(["/node"], "/bin", "/my 50%/setup.json");
  expect(unit).toContain("\nConditionPathExists=/my 50%%/setup.json\n\n[Service]");
});
