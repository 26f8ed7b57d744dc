import type { Options } from "tsup";

/** One wide character, as in a regular expression, would double the size of the script in memory. */
export function toAscii(source: string): string {
  const escaped = (one: string): string => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return source.replace(/[\u0080-\uffff]/g, escaped);
}

/**
 * In a bundle, esbuild wraps each module in an object whose only key is the module's path. V8 would
 * make a hidden class for each of them at every start, so this gives them all the same key.
 */
export const oneInitializerName: NonNullable<Options["plugins"]>[number] = {
  name: "one-initializer-name",
  renderChunk: (code) => ({
    code: code.replace(/((?:__esm|__commonJS)\(\s*\{\s*)"[^"]*"/g, "$1initialize"),
  }),
};

/** Inlines the programs that sources import as `./NAME.sh?raw`. Vitest does so by itself. */
export const TEXT_LOADERS = {
  ".awk": "text",
  ".bash": "text",
  ".fish": "text",
  ".pl": "text",
  ".sh": "text",
  ".zsh": "text",
} as const;

/** What every package builds: ESM for Node 26 with source maps; declarations come from tsc. */
export function esm(entry: Record<string, string>): Options {
  return {
    entry,
    format: "esm",
    target: "node26",
    platform: "node",
    outDir: "dist",
    loader: TEXT_LOADERS,
    splitting: true,
    sourcemap: true,
    // The packages contain their sources, so the maps need no second copy.
    esbuildOptions(options) {
      options.sourcesContent = false;
    },
    // Declarations are made beside it.
    clean: ["!**/*.d.ts"],
    dts: false,
    treeshake: true,
    // Writes imported constants where they are used: V8 cannot know of a bundle's variables that they stay as they are.
    minifySyntax: true,
    plugins: [{ name: "ascii", renderChunk: (code) => ({ code: toAscii(code) }) }],
  };
}
