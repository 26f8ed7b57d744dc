import { defaultClientConditions, defineConfig, type Plugin } from "vite";

/**
 * The content security policy refuses `<style>` elements and `style` attributes, and xterm.js writes
 * both. These replacements set the same styles through the CSS object model, which it allows.
 */
const XTERM_STYLES = [
  // See src/ui/shell/adopted-style.ts.
  [/createElement\("style"\)/g, 'createElement("adopted-style")'],
  [/(\w+)\.setAttribute\("style",/g, 'Reflect.set($1.style,"cssText",'],
] as const;

const xtermWithoutInlineStyles: Plugin = {
  name: "xterm-without-inline-styles",
  transform(source, id) {
    if (!/@xterm\/xterm\/lib\/xterm\.m?js$/.test(id)) return undefined;
    let code = source;
    for (const [pattern, replacement] of XTERM_STYLES) {
      if (code.search(pattern) === -1) this.error(`xterm.js no longer has ${pattern}`);
      code = code.replaceAll(pattern, replacement);
    }
    return { code, map: null };
  },
};

export default defineConfig({
  root: "src/ui",
  base: "./",
  plugins: [xtermWithoutInlineStyles],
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
