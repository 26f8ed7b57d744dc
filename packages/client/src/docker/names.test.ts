import { expect, it } from "vitest";
import { dockerContainers, matchContainers } from "./index.js";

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
