import { isIP } from "node:net";
import { expect, it } from "vitest";
import { grpcServerName } from "./server-name.js";

const OVERRIDE = "grpc.ssl_target_name_override";
const certificateFor = (subjectaltname) => ({ subject: {}, subjectaltname });

it.each([
  ["10.0.0.1:2379", undefined, "10.0.0.1"],
  ["[fd00::1]:2379", undefined, "FD00:0:0:0:0:0:0:1"],
  ["store.example:2379", "10.0.0.2", "10.0.0.2"],
])("sends no address as the name of %s, but still verifies it", (address, name, certified) => {
  const { channel, verify } = grpcServerName(address, name);
  const sent = channel[OVERRIDE];
  const check = (names) => verify.checkServerIdentity(sent, certificateFor(names));

  expect(isIP(sent)).toBe(0);
  expect(check(`IP Address:${certified}`)).toBeUndefined();
  expect(check(`IP Address:10.0.0.9, DNS:${sent}`)?.code).toBe("ERR_TLS_CERT_ALTNAME_INVALID");
});

it("leaves host names to gRPC", () => {
  expect(grpcServerName("store.example:2379")).toEqual({ channel: {}, verify: {} });
  expect(grpcServerName("10.0.0.1:2379", "store")).toEqual({
    channel: { [OVERRIDE]: "store" },
    verify: {},
  });
});
