// Draws the Mermaid blocks of a page. The library is large, so only a page with a diagram loads it.
import library from "@mermaid-js/tiny/dist/mermaid.tiny.js?url";

let loaded;

export async function drawDiagrams() {
  if (document.querySelector(".mermaid") === null) return;
  loaded ??= loadScript(library);
  await loaded;
  window.mermaid.initialize({ startOnLoad: false, theme: "neutral" });
  await window.mermaid.run();
}

function loadScript(src) {
  return new Promise((onload, onerror) => {
    document.head.append(Object.assign(document.createElement("script"), { src, onload, onerror }));
  });
}
