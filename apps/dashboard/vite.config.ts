import { defineConfig } from "vite";

export default defineConfig({
  root: "src/ui",
  base: "./",
  build: {
    outDir: "../../dist/ui",
    emptyOutDir: true,
    // The content security policy allows no data: URLs.
    assetsInlineLimit: 0,
    modulePreload: false,
    license: { fileName: "licenses.txt" },
  },
});
