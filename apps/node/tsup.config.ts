import { defineConfig } from "tsup";
import { esm } from "../../tsup.base.js";
import { bundle, childPrograms, gitProgram } from "./tsup.bundle.js";

const modules = esm({
  index: "src/index.ts",
  launch: "src/daemon/launch.ts",
  allocator: "src/daemon/allocator.ts",
  "image-service": "src/features/images/service/launch.ts",
  "acme-worker": "src/features/ingress/certificates/acme/main.ts",
  "proxy-check": "src/features/ingress/watchdog/main.ts",
  "store-proxy": "src/features/container-store/main.ts",
  "volume-digest": "src/features/volumes/digest/main.ts",
  "live-copy": "src/features/volumes/live-copy/main.ts",
  precopy: "src/features/volumes/precopy/main.ts",
  "etcd/main": "src/etcd/main.ts",
});

export default defineConfig([
  { ...modules, clean: ["!**/*.d.ts", "!*.cjs"] },
  bundle,
  childPrograms,
  gitProgram,
]);
