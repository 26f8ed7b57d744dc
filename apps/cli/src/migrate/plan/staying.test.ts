import { expect, it } from "vitest";
import { dockerContainer } from "../../../test/docker-container.js";
import { refuseCompanions, withCompanions } from "./groups.js";
import { takeInventory } from "./inventory.js";
import { stayingRows } from "./staying.js";

const State = { Running: false };
const volume = (Name, project?) => ({ Name, Labels: { "com.docker.compose.project": project } });
const Mounts = [{ Type: "volume", Name: "shop_data" }];
const web = dockerContainer("shop/web", { Mounts, networks: ["shop_default", "bridge"] });

/** Returns the rows of a move of `shop`. */
function rowsWith(others, { volumes = [], networks = [], rows = [] } = {}) {
  const holdings = {
    inventory: takeInventory([web, ...others], ["earlier"]),
    volumes: [volume("shop_data", "shop"), ...volumes],
    networks: ["bridge", "shop_default", ...networks].map((Name) => ({ Name })),
    moved: ["earlier"],
    moving: {
      projects: ["shop"],
      containers: [web],
      volumes: [{ dockerName: "shop_data" }],
      networks: ["shop_default"],
    },
  };
  return stayingRows(holdings, rows).map((row) => `${row.action} ${row.subject}: ${row.text}`);
}

it("names each container that no other row covers", () => {
  const others = [
    dockerContainer("shop/run", { State, compose: { oneoff: "True" } }),
    dockerContainer("blog/web"),
    dockerContainer("refused/web"),
    dockerContainer("earlier/web"),
    dockerContainer("ui/main", { State, Config: { Image: "louislam/dockge" } }),
  ];
  expect(rowsWith(others, { rows: [{ action: "refuse", subject: "refused" }] })).toEqual([
    "stay shop: its leftover containers stay: shop-run",
    "stay blog: it is left out, with its containers: blog-web",
    "stay ui: it has only managers or one-off containers: ui-main",
  ]);
});

it("names the volumes and networks that stay, and summarizes long lists", () => {
  const volumes = [
    volume("game_world", "game"),
    volume("earlier_data", "earlier"),
    ...[..."abcdef"].flatMap((name) => [volume(name), volume(name.repeat(64))]),
  ];
  expect(rowsWith([], { volumes, networks: ["spare"] })).toEqual([
    "stay game: it is down, and Docker keeps its volumes: game_world",
    "stay volumes: no moving container uses a, b, c, d, e and 1 more, or 6 anonymous volumes",
    "stay networks: no moving container is on spare",
  ]);
});

it("says what the move changes for a container that stays", () => {
  const others = [
    dockerContainer("dump", { State, Mounts, networks: ["shop_default"] }),
    dockerContainer("blog/web", { networks: ["bridge"] }),
  ];
  expect(rowsWith(others).filter((row) => row.startsWith("note"))).toEqual([
    "note dump: it cannot start in Docker while Flotilla has the network shop_default",
    "note dump: it will see only the data from before the move in shop_data",
    "note all: on the default bridge, shop-web will no longer be connected with blog-web",
  ]);
});

it("refuses a project whose network namespace an excepted one has joined", () => {
  const { ties } = takeInventory(
    [
      dockerContainer("vpn/main", { networks: ["bridge"] }),
      dockerContainer("app/web", {
        networks: [],
        HostConfig: { NetworkMode: "container:vpn-main" },
      }),
    ],
    [],
  );
  expect(withCompanions(["vpn"], ties, ["app"]).projects).toEqual(["vpn"]);
  expect(refuseCompanions(["vpn"], new Set(["app"]), ties)).toMatchObject([
    { subject: "vpn", text: "it shares the network of vpn-main with app, which stays" },
  ]);
});
