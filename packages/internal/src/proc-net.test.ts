import { expect, it } from "vitest";
import { neighbourOf, tcpConnections } from "./proc-net.js";

it("reads established IPv4 connections, also of dual-stack sockets", () => {
  const rest = "00000000:00000000 00:00000000 00000000     0        0";
  const mapped = "0000000000000000FFFF0000";
  const tables = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 00000000:0016 00000000:0000 0A ${rest} 11 1
   1: 0101A8C0:C001 0201A8C0:9C40 01 ${rest} 12 1
   2: 0101A8C0:9C41 0201A8C0:0016 02 ${rest} 13 1
1000: ${mapped}017100CB:0016 ${mapped}016433C6:0400 01 ${rest} 14 1
1001: B80D0120000000000000000001000000:0016 B80D0120000000000000000002000000:0400 01 ${rest} 15 1
`;
  expect(tcpConnections(tables)).toEqual([
    { local: "192.168.1.1:49153", remote: "192.168.1.2:40000", inode: "12" },
    { local: "203.0.113.1:22", remote: "198.51.100.1:1024", inode: "14" },
  ]);
});

it("finds a neighbour by its whole address", () => {
  const table = `IP address       HW type     Flags       HW address            Mask     Device
192.168.1.25     0x1         0x2         02:77:00:00:00:19     *        eth0
192.168.1.3      0x1         0x0         00:00:00:00:00:00     *        eth0
`;
  expect(neighbourOf(table, "192.168.1.25")).toBe("02:77:00:00:00:19");
  expect(neighbourOf(table, "192.168.1.3")).toBe("00:00:00:00:00:00");
  expect(neighbourOf(table, "192.168.1.2")).toBeUndefined();
});
