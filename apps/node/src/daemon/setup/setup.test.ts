import { expect, it } from "vitest";
import { defaultRouteInterface } from "./network.js";
import { nameOfHost } from "./options.js";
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
  const unit = serviceUnit(["/my node", '/a"b\\$HOME %H\nUser=x'], "/bin:/50%");
  expect(unit).toContain('\nExecStart="/my node" "/a\\"b\\\\$$HOME %%H\\nUser=x"\n');
  expect(unit).toContain('\nEnvironment="PATH=/bin:/50%%"\n');
});
