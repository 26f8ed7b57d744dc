import type { HistoryStep, ResolvedImage } from "../api/image.js";

/** Pairs an image's history entries with its layers, newest first. */
export function historyOf({ config, layers }: ResolvedImage): HistoryStep[] {
  const remaining = [...layers];
  const steps = (config.history ?? []).map((entry): HistoryStep => {
    const layer = entry.empty_layer ? undefined : remaining.shift();
    return { ...entry, layer, size: layer?.size ?? 0 };
  });
  return [...steps, ...remaining.map((layer) => ({ layer, size: layer.size }))].reverse();
}
