import { expect, it } from "vitest";
import { container, folderWith } from "../../../test/folder.js";
import { folderCluster } from "../../../test/folder-cluster.js";

it.each([
  ["backend", "postgres.service is also called db"],
  ["proxy", "app.service could reach either"],
  ["apart", undefined],
])("checks a second container called db on the network %s", async (network, message) => {
  const cluster = folderCluster();
  const shop = {
    "postgres.container": container("ContainerName=db\nNetwork=backend"),
    "app.container": container("Network=proxy\nNetwork=backend"),
  };
  await cluster.deploy(folderWith(shop, "shop"));
  const blog = { "blogdb.container": container(`ContainerName=DB\nNetwork=${network}`) };
  const deployment = cluster.deploy(folderWith(blog, "blog"));
  if (message) await expect(deployment).rejects.toThrow(message);
  else expect(await deployment).toEqual(["blogdb.service"]);
});
