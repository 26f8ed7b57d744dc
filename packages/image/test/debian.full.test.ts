import { existsSync, mkdirSync } from "node:fs";
import { DOCKER_ROOT, dockerUnavailable } from "@flotilla/test-support";
import { expect, it } from "vitest";
import { run } from "./support/host.js";
import { useScratch } from "./support/stores.js";
import { expectSameAsUmoci } from "./support/umoci.js";

const scratch = useScratch();

const canRun = !dockerUnavailable() && existsSync("/usr/bin/umoci");
/** The largest programs of the Debian tree that scripts/unpack-docker.sh makes. */
const OMITTED = ["docker*", "containerd*", "ctr", "etcd*"].map((name) => `--exclude=${name}`);

it.runIf(canRun)("unpacks and repacks Debian as umoci does", { timeout: 1_800_000 }, async () => {
  const work = scratch.path();
  const rootfs = `${work}/debian`;
  mkdirSync(rootfs, { recursive: true });
  const copy = 'tar --one-file-system --numeric-owner -c "$@" . | tar --numeric-owner -xp -C "$0"';
  await run("sh", ["-ec", copy, rootfs, ...OMITTED], DOCKER_ROOT);
  // A minimal Debian has no extended attributes, so the second layer adds some.
  const script = `
    umoci init --layout layout; umoci new --image layout:latest
    tar -C "$0" --xattrs --format=pax --numeric-owner -cf base.tar .
    umoci raw add-layer --image layout:latest base.tar
    umoci unpack --image layout:latest bundle
    rm -r bundle/rootfs/usr/share/doc bundle/rootfs/etc/motd
    setfattr -n security.capability -v 0x01000002c0200000000000000000000000000000 bundle/rootfs/bin/ls
    setfattr -n user.note -v 0xff00 bundle/rootfs/etc
    umoci repack --image layout:latest bundle
    tar -C layout -cf image.tar .`;
  await run("sh", ["-ec", script, rootfs], work);

  const store = await scratch.open();
  await store.load(`${work}/image.tar`);
  const { entries, xattrs } = await expectSameAsUmoci(store, "latest", scratch.path());
  expect(entries).toBeGreaterThan(5_000);
  expect(xattrs).toHaveLength(2);

  const repacked = await store.createImage({
    layers: [await store.diff({ upperDirectory: rootfs })],
  });
  const again = await expectSameAsUmoci(store, repacked.digest, scratch.path());
  expect(again.entries).toBeGreaterThan(entries);
});
