import { defaultClientConditions, defineConfig } from "vite";

export default defineConfig({
  root: "src/ui",
  base: "./",
  resolve: { conditions: ["@flotilla/source", ...defaultClientConditions] },
  build: {
    outDir: "../../dist/ui",
    emptyOutDir: true,
    // The content security policy allows no data: URLs.
    assetsInlineLimit: 0,
    modulePreload: false,
    license: { fileName: "licenses.txt" },
  },
});
