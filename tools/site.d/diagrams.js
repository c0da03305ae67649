// Draws the page's Mermaid diagrams. The renderer is large, so other pages do not load it.
if (document.querySelector(".diagram")) {
    const renderer = document.createElement("script");
    renderer.src = new URL("mermaid.tiny.js", document.currentScript.src);
    renderer.onload = () => {
        mermaid.initialize({ startOnLoad: false, theme: "neutral", sequence: { mirrorActors: false } });
        mermaid.run({ querySelector: ".diagram" });
    };
    document.head.append(renderer);
}
