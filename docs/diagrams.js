// Draws the code blocks of the language `mermaid` as diagrams, as GitHub does. The library is loaded only on pages that have one.
(() => {
  const blocks = [...document.querySelectorAll('code.language-mermaid')];
  if (blocks.length === 0) return;
  const figures = blocks.map((block) => ({ source: block.textContent, element: block.parentElement }));

  async function draw() {
    const isDark = ['ayu', 'coal', 'navy'].some((theme) => document.documentElement.classList.contains(theme));
    mermaid.initialize({ startOnLoad: false, theme: isDark ? 'dark' : 'neutral', sequence: { mirrorActors: false, wrap: true } });
    for (const [index, figure] of figures.entries()) {
      const drawn = document.createElement('figure');
      drawn.className = 'diagram';
      drawn.innerHTML = (await mermaid.render(`diagram-${index}-${Date.now()}`, figure.source)).svg;
      figure.element.replaceWith(drawn);
      figure.element = drawn;
    }
  }

  const library = document.createElement('script');
  library.src = `${path_to_root}mermaid.js`;
  library.onload = () => {
    draw();
    for (const button of document.querySelectorAll('button.theme')) button.addEventListener('click', () => setTimeout(draw));
  };
  document.head.append(library);
})();
