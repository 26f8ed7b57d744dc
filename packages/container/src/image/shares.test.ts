import { expect, it } from "vitest";
import { deviceOf, mountCall } from "./shares.js";

it.each([
  [":/a", "addr=nas,nfsvers=4,ro,noatime", [0x401, "nfsvers=4", "nas"]],
  [":/a", "ro,addr=[fd00::1],soft,rw", [0, "soft", "fd00::1"]],
  ["nas.lan:/a", "", [0, "", "nas.lan"]],
  ["//nas/a", "username=me,password=a,,b=c", [0, "username=me,password=a,,b=c", "nas"]],
  ["//nas/a", "ip=10.0.0.2,guest", [0, "guest", "10.0.0.2"]],
])("splits %s with %j for mount(2)", (source, options, [flags, data, server]) => {
  const share = { kind: "share", path: "/a", type: "any", source, options } as const;
  expect(mountCall(share)).toEqual({ flags, data, server });
});

it.each([
  ["cifs", "//nas/My%20Films", "guest", "//nas/My Films"],
  ["cifs", "//nas/M%C3%BCll", "", "//nas/Müll"],
  ["cifs", "//nas/100% C++", "", "//nas/100% C++"],
  ["cifs", "//10.0.0.2/My%20Films", "", "//10.0.0.2/My%20Films"],
  ["cifs", "//nas/My%20Films", "guest,addr=nas", "//nas/My%20Films"],
  ["nfs", "nas:/My%20Films", "", "nas:/My%20Films"],
])("mounts the %s share %s with %j as %s", (type, source, options, device) => {
  expect(deviceOf({ type, source, options })).toBe(device);
});
