import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";

export default defineConfig(
  esm({
    index: "src/index.ts",
    main: "src/daemon/main.ts",
    "image-service": "src/images/service/main.ts",
    "acme-worker": "src/ingress/certificates/acme/main.ts",
    "name-server": "src/network/names/main.ts",
    "volume-digest": "src/volumes/digest/main.ts",
    "etcd/main": "src/etcd/main.ts",
  }),
);
