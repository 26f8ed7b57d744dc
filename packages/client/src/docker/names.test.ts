import { createHash } from "node:crypto";
import { expect, it } from "vitest";
import { dockerContainers, matchContainers } from "./index.js";

it("finds a container by the ID that the CLI of 0.5.0 prints", () => {
  const compose = { project: "shop", service: "web" };
  const unit = { name: "shop-web@1.service", hash: "a", generation: 7, description: "", compose };
  const all = dockerContainers(unit, []);
  const released = createHash("sha256").update("shop-web@1.service a ").digest("hex");

  expect(all[0].id).not.toBe(released);
  expect(matchContainers(all, released)).toEqual(all);
  expect(matchContainers(all, released.slice(0, 12))).toEqual(all);
});

const ofFolder = (name: string, more = {}) => {
  const compose = { project: "site", service: name.replace(".service", "") };
  return { name, hash: "a", description: "", folder: "site", compose, ...more };
};

it("takes only a folder's containers for containers", () => {
  const units = [
    ...["site.target", "web.socket", "web-pod.service", "worker.service"].map((name) =>
      ofFolder(name),
    ),
    ofFolder("web@.service", { image: "web", containerName: "systemd-web" }),
    ofFolder("db.service", { image: "db", containerName: "systemd-db" }),
  ];
  expect(units.flatMap((unit) => dockerContainers(unit, []))).toMatchObject([
    { name: "systemd-db" },
  ]);
});

it("finds a folder's container by its unit, unless another has that name", () => {
  const [own] = dockerContainers(
    ofFolder("db.service", { image: "db", containerName: "systemd-db" }),
    [],
  );
  const compose = { project: "shop", service: "db" };
  const [other] = dockerContainers({ name: "shop-db@1.service", containerName: "db", compose }, []);

  expect(matchContainers([own], "db")).toEqual([own]);
  expect(matchContainers([own, other], "db")).toEqual([other]);
  expect(matchContainers([own, other], "db.service")).toEqual([own]);
});
