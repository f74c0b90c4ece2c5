// What a page's reader who sees little or uses no mouse would trip over: texts too pale for their ground.
(() => {
  const context = document.createElement("canvas").getContext("2d", { willReadFrequently: true });
  const layered = (colours) => {
    context.clearRect(0, 0, 1, 1);
    for (const colour of colours) { context.fillStyle = colour; context.fillRect(0, 0, 1, 1); }
    return [...context.getImageData(0, 0, 1, 1).data].slice(0, 3);
  };
  const luminance = (parts) => parts.map((part) => part / 255).map((part) => (part <= 0.04045 ? part / 12.92 : ((part + 0.055) / 1.055) ** 2.4))
    .reduce((sum, part, index) => sum + part * [0.2126, 0.7152, 0.0722][index], 0);
  const grounds = (element) => (element ? [...grounds(element.parentElement), getComputedStyle(element).backgroundColor] : ["white"]);
  const pale = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    const element = texts.currentNode.parentElement, text = texts.currentNode.data.trim();
    if (!text || element.closest("script, style, .heard, :disabled, option") || !element.checkVisibility({ visibilityProperty: true, opacityProperty: true })) continue;
    const ground = grounds(element), [dark, light] = [layered([...ground, getComputedStyle(element).color]), layered(ground)].map(luminance).sort((a, b) => a - b);
    const contrast = (light + 0.05) / (dark + 0.05);
    if (contrast < 4.5) pale.push(`${text.slice(0, 40)} (${contrast.toFixed(1)})`);
  }
  return [...new Set(pale)];
})()
