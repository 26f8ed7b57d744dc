import { existsSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { REPOSITORY } from "../../src/cluster/executables.js";
import { Site } from "./machines.js";

it("joins a machine with generated user data, applied to a scratch root", async () => {
  await using site = new Site();
  const [n1, n2] = [await site.local("n1"), await site.local("n2")];
  await n1.init();
  const generated = await n1.ok("cloud-config", "generate", "--metadata=zone=a");
  const options = n2.flags
    .filter((flag) => !/^--(data-dir|name)=/.test(flag))
    .map((flag) => `    ${flag.slice(2).replace("=", ": ")}\n`);
  const [file, root] = [join(n2.home, "user-data"), join(n2.home, "root")];
  const userData = `${generated}${options.join("")}    public-ip: $private_ipv4\nhostname: cloud1\n`;
  const apply = ["cloud-config", "apply", file, `--root=${root}`, "--private-ipv4=127.0.0.1"];
  n2.env["PATH"] = `${join(REPOSITORY, "bin")}:${process.env["PATH"]}`;

  writeFileSync(file, userData.replace("machine-ttl: 30", "machine-ttl: soon"));
  expect(await n2.flotilla(...apply)).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("machine-ttl"),
  });
  expect(existsSync(join(root, "etc"))).toBe(false);

  writeFileSync(file, userData);
  expect(await n2.ok(...apply)).toBe("wrote /etc/hostname\njoined the cluster\n");
  expect(await n2.ok(...apply)).toBe("nothing to change\n");
  expect(readFileSync(join(root, "etc/hostname"), "utf8")).toBe("cloud1\n");

  symlinkSync(join(root, "var/lib/flotilla"), n2.data);
  n2.start();
  await n1.sees("voter up", "worker up");
  expect(await n1.api.machines()).toContainEqual(
    expect.objectContaining({ name: "cloud1", metadata: expect.objectContaining({ zone: "a" }) }),
  );
  // A worker that stops after its manager waits for the store.
  await n2.stop();
});
